import { afterAll, describe, expect, test } from 'vitest'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { installServiceUser } from '../../../src/operations/install/service-user.js'
import { migrationContext } from '../../support/database/migrator-rig.js'
import { freshDatabase } from '../../support/database/postgres.js'

// Use a separate server because roles are global, and every superuser counts as a member of rds_iam.
const server = await startPostgres({ binDirectory: process.env.OUTBOX_POSTGRES_BIN })
afterAll(() => server.stop())
const database = await freshDatabase('iam_role', server.url())
await database.query('CREATE ROLE rds_iam; CREATE ROLE iam_users IN ROLE rds_iam')

function deployUser(role: string, timeoutSeconds = 30): Promise<unknown> {
  const login = { role, name: `${role}_user`, password: 'any', hasInbox: false, timeoutSeconds }
  return installServiceUser(migrationContext(database.url(), 'outbox'), login)
}

describe("a service's user whose role has rds_iam", () => {
  test.each(['rds_iam', 'iam_users'])("isn't created if the role is a member of %s", async (group) => {
    const role = `in_${group}`
    await database.query(`CREATE ROLE ${role} IN ROLE ${group}`)

    await expect(deployUser(role)).rejects.toThrow(`the role "${role}" is a member of rds_iam`)

    expect(await database.query(`SELECT 1 FROM pg_roles WHERE rolname = '${role}_user'`)).toEqual([])
  })

  test('still gets a new statement timeout if the user existed before rds_iam was granted', async () => {
    await deployUser('billing')
    await database.query('GRANT rds_iam TO billing')

    await deployUser('billing', 45)

    const [user] = await database.query("SELECT rolconfig FROM pg_roles WHERE rolname = 'billing_user'")
    expect(user?.['rolconfig']).toContain('statement_timeout=45s')
  })
})
