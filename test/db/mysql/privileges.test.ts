import { randomUUID } from 'node:crypto'
import { afterAll, expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { checkUser, makeUsers } from '../../../src/store/migrate/users.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { documentSql } from '../../support/database/outbox-sql.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const schema = `rights_${randomUUID().slice(0, 8)}`
const api = await startMysqlDataApi([schema])
const migrator = `migrator_${randomUUID().slice(0, 8)}`
const relay = `relay_${randomUUID().slice(0, 8)}`
afterAll(() => api.query(`DROP USER IF EXISTS ${migrator}, ${relay}`))

it("a user with the documented privileges can run the migration and create the relay's database user", async () => {
  await api.query(`CREATE USER ${migrator} IDENTIFIED BY 'any'`)
  const grants = documentSql('docs/reference/security.md', '### Use a dedicated migration user on MySQL', schema)

  expect(grants).toContain('migrator')
  const grantScript = grants.replaceAll('migrator', migrator).replaceAll('shop.', `${api.database}.`)
  await api.query(`CREATE TABLE ${api.database}.outbox (id int PRIMARY KEY)`)
  for (const [grant] of grantScript.matchAll(/^GRANT [^;]+/gm)) {
    await api.query(grant)
  }

  const outbox = api.databaseAs(migrator)
  const context = { database: outbox, schema, clock: systemClock, deadline: deadlineAfter(systemClock, 50_000) }
  await migrate(outbox, context)
  const user = { role: 'relay', name: relay, password: 'any' } as const
  await makeUsers(context, [user])
  await checkUser(context, user)

  // The Data API connects to the service's database, but the relay must not read its tables.
  const asRelay = api.databaseAs(relay)

  expect(await createOutboxStore(asRelay, { schema }).meta()).toMatchObject({ installation: null })
  await expect(asRelay.execute({ sql: 'SELECT * FROM orders', repeatable: true })).rejects.toThrow('denied')
  // This function reads data that only its owner can access.
  expect(
    (await outbox.execute({ sql: `SELECT ${schema}.${mysqlRoutines.table_health}() AS health`, repeatable: true }))
      .rows,
  ).toHaveLength(1)

  // The advice for a dropped definer is to create it again.
  const write = () =>
    api
      .databaseAs()
      .execute({ sql: `INSERT INTO ${schema}.events (event_type, payload) VALUES ('A', '{}')`, repeatable: false })

  await api.query(`DROP USER ${migrator}`)
  await expect(write()).rejects.toThrow(/definer .* does not exist; recreate that user and its privileges/)

  await api.query(`CREATE USER ${migrator} IDENTIFIED BY 'any' ACCOUNT LOCK`)
  for (const [grant] of grantScript.matchAll(/^GRANT [^;]+/gm)) {
    await api.query(grant)
  }
  expect(await write()).toMatchObject({ updatedRows: 1 })
})
