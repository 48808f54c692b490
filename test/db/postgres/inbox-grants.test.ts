// Operators and the monitor can read an inbox in the outbox's schema regardless of how either was installed. MySQL
// doesn't need a grant.
import pg from 'pg'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { createInbox } from '../../../src/client/drivers/pg.js'
import { readInbox } from '../../../src/store/list/inbox-records.js'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { migratorRig } from '../../support/database/migrator-rig.js'

const { api, emptySchema, installed, within } = await migratorRig()
const { query } = api.db

const consumer = `consumer_${api.database}`
const owner = `owner_${api.database}`
await installed()
await query(`CREATE ROLE ${consumer} LOGIN; CREATE ROLE ${owner} LOGIN CREATEROLE;
  GRANT CREATE ON DATABASE ${api.database} TO ${owner}`)
afterAll(() => query(`DROP OWNED BY ${consumer}, ${owner} CASCADE; DROP ROLE ${consumer}, ${owner}`))

const runAs = async (user: string | undefined, script: string) => (await api.db.connect(user)).query(script)
const installers = {
  'the migration': {
    outbox: (schema: string, user?: string) => migrate(api.databaseAs(user), within(schema)),
    inbox: (schema: string, user?: string) => migrateInbox(api.databaseAs(user), within(schema)),
  },
  'the printed script': {
    outbox: (schema: string, user?: string) => runAs(user, schemaSql({ schema })),
    inbox: (schema: string, user?: string) => runAs(user, inboxSql({ schema })),
  },
}

/** Lists the privileges on the inbox, excluding the owner's. */
async function listPrivileges(schema: string): Promise<string[]> {
  const rows = await query<{ held: string }>(
    `SELECT concat_ws(' ', pg_get_userbyid(g.grantee), g.privilege_type, c.relname) AS held
     FROM pg_class c, aclexplode(c.relacl) g
     WHERE c.relnamespace = to_regnamespace($1) AND c.relname LIKE 'inbox%' AND g.grantee <> c.relowner`,
    [schema],
  )
  return rows.map(({ held }) => held).sort()
}
const getOperatorRole = (schema: string) => `outbox_operator.${api.database}.${schema}`

/** Each operator role can read both tables, and the matching monitor role can read only the named consumers' table. */
const buildReadGrants = (...roles: string[]) =>
  roles
    .flatMap((role) => [
      `${role} SELECT inbox`,
      `${role} SELECT inbox_events`,
      `${role.replace('operator', 'monitor')} SELECT inbox_events`,
    ])
    .sort()

describe.each(Object.entries(installers))('installing an inbox using %s', (_, install) => {
  test.each([
    ['inbox', 'outbox'],
    ['outbox', 'inbox'],
  ] as const)('grants operators read access if the %s is installed before the %s', async (first, second) => {
    const schema = emptySchema()
    await install[first](schema)
    expect(await listPrivileges(schema)).toEqual([])

    await install[second](schema)
    expect(await listPrivileges(schema)).toEqual(buildReadGrants('outbox_operator', getOperatorRole(schema)))
  })

  test('grants read access only to the outbox-specific operator role if shared roles are disabled', async () => {
    const schema = await installed()
    await install.inbox(schema)
    await query(`UPDATE ${schema}.meta SET shared_roles = FALSE`)
    await migrate(api.databaseAs(), within(schema))
    expect(await listPrivileges(schema)).toEqual(buildReadGrants(getOperatorRole(schema)))

    await query(`DROP TABLE ${schema}.inbox, ${schema}.inbox_events`)
    await install.inbox(schema)
    expect(await listPrivileges(schema)).toEqual(buildReadGrants(getOperatorRole(schema)))
  })

  test("requires a second run to grant operators and the outbox's owner access if another user installs the outbox later", async () => {
    const schema = emptySchema()
    await runAs(owner, `CREATE SCHEMA ${schema}; GRANT USAGE, CREATE ON SCHEMA ${schema} TO ${consumer}`)
    await query(`GRANT CREATE ON DATABASE ${api.database} TO ${consumer}`)
    await install.inbox(schema, consumer)
    await install.outbox(schema, owner)

    expect(await listPrivileges(schema)).toEqual([])
    expect(await readInbox(api.databaseAs(owner), schema, 'any')).toMatchObject({ access: 'denied' })

    await install.inbox(schema, consumer)
    expect(await listPrivileges(schema)).toEqual([
      ...buildReadGrants('outbox_operator', getOperatorRole(schema)),
      ...['DELETE', 'INSERT', 'SELECT'].map((privilege) => `${owner} ${privilege} inbox_events`),
    ])
  })
})

test("the outbox's upgrade script lets operators read an inbox that an earlier release has installed", async () => {
  const schema = await installed()
  await query(inboxSql({ schema }))
  await query(
    `REVOKE ALL ON ${schema}.inbox, ${schema}.inbox_events FROM outbox_operator, outbox_monitor, "${getOperatorRole(schema)}"`,
  )
  await runAs(undefined, schemaSql({ schema, from: 23 }))

  expect(await listPrivileges(schema)).toEqual(buildReadGrants('outbox_operator', getOperatorRole(schema)))
})

test("no privileges are granted on an inbox in a consumer's schema that has an unrelated receipts table", async () => {
  const schema = emptySchema()
  await query(
    `CREATE SCHEMA ${schema}; CREATE TABLE ${schema}.receipts (); GRANT SELECT ON ${schema}.receipts TO PUBLIC`,
  )
  await migrateInbox(api.databaseAs(), within(schema))

  expect(await listPrivileges(schema)).toEqual([])
})

test("no privileges are granted on an unrelated table named inbox in the outbox's schema", async () => {
  const schema = await installed()
  await query(`CREATE TABLE ${schema}.inbox (event_id text PRIMARY KEY, body text)`)
  await migrate(api.databaseAs(), within(schema))

  expect(await listPrivileges(schema)).toEqual([])
})

describe('a user without USAGE on the schema', () => {
  test.each([
    ['install the inbox', (schema: string) => inboxSql({ schema })],
    ['upgrade the inbox', (schema: string) => inboxSql({ schema, from: 1 })],
    ['install the outbox', (schema: string) => schemaSql({ schema })],
  ])("can't %s using the printed script", async (_, print) => {
    const schema = emptySchema()
    await query(`CREATE SCHEMA ${schema}`)

    await expect(runAs(owner, print(schema))).rejects.toThrow(`permission denied for schema ${schema}`)
  })

  test("can't install the inbox in public using the printed script", async () => {
    await query('REVOKE USAGE ON SCHEMA public FROM PUBLIC')
    onTestFinished(async () => {
      await query('GRANT USAGE ON SCHEMA public TO PUBLIC')
    })

    await expect(runAs(owner, inboxSql({ schema: 'public' }))).rejects.toThrow('permission denied for schema public')
  })

  test("can consume events after following the inbox's error", async () => {
    const schema = emptySchema()
    const pool = new pg.Pool({ connectionString: api.db.url(consumer) })
    onTestFinished(() => pool.end())
    const handle = () => createInbox({ consumer: 'stock', database: pool, schema }).handle('a', () => Promise.resolve())
    const advice = `grant SELECT and INSERT on it and, on PostgreSQL, USAGE ON SCHEMA ${schema}`

    await expect(handle()).rejects.toThrow(advice)
    await query(inboxSql({ schema }))
    await expect(handle()).rejects.toThrow(advice)

    await query(`GRANT SELECT, INSERT ON ${schema}.inbox_events TO ${consumer}`)
    await query(`GRANT USAGE ON SCHEMA ${schema} TO ${consumer}`)
    expect(await handle()).toMatchObject({ handled: true })
  })
})
