import { randomUUID } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { connect } from '../support/database/adoption-rig.js'
import { startDriftRig } from '../support/database/drift-rig.js'
import { isMysql } from '../support/database/engine.js'

const [postgresGrants = '', mysqlGrants = ''] = blocksBelow(
  'docs/operate/upgrade.md',
  "### Update a backup user's grants",
  'sql',
)

const rig = await startDriftRig()
const { admin, api } = rig

/** Creates a user whose grants predate every object except `events`. */
async function createBackupUser(schema: string): Promise<string> {
  const user = `backup_${randomUUID().slice(0, 8)}`
  const setup = isMysql
    ? [`CREATE USER ${user} IDENTIFIED BY 'any'`, `GRANT SHOW VIEW ON ${api.database}.* TO ${user}`]
    : [`CREATE ROLE ${user} LOGIN PASSWORD 'any'`, `GRANT USAGE ON SCHEMA ${schema} TO ${user}`]
  for (const sql of [...setup, `GRANT SELECT ON ${schema}.events TO ${user}`]) {
    await admin.query(sql)
  }

  onTestFinished(async () => {
    await admin.script(isMysql ? `DROP USER ${user};` : `DROP OWNED BY ${user}; DROP ROLE ${user};`)
  })
  return user
}

/** Returns the tables and sequences that a dump reads but the user can't. */
async function listUnreadable(schema: string, user: string): Promise<string[]> {
  const objects = await admin.query(
    isMysql
      ? `SELECT table_name AS name FROM information_schema.tables WHERE table_schema = '${schema}' AND table_type = 'BASE TABLE'`
      : `SELECT relname AS name FROM pg_class WHERE relnamespace = '${schema}'::regnamespace AND relkind IN ('r', 'S')`,
  )

  const session = await connect(rig.url(user))
  const unreadable: string[] = []
  for (const name of objects.map((row) => String(row['name']))) {
    await session.query(`SELECT * FROM ${schema}.${name}`).catch(() => unreadable.push(name))
  }
  await session.end()
  return unreadable
}

test("the upgrade page's grants let a backup user read the tables and sequences that a release added", async () => {
  const schema = await rig.install()
  const user = await createBackupUser(schema)
  const addedObjects = isMysql ? ['consumer_failures'] : ['consumer_failures', 'writer_lastval']
  expect(await listUnreadable(schema, user)).toEqual(expect.arrayContaining(addedObjects))

  const grants = isMysql ? mysqlGrants : postgresGrants
  await admin.script(grants.replaceAll('outbox', schema).replaceAll('backup', user))

  expect(await listUnreadable(schema, user)).toEqual([])
})
