import { execFileSync, spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { migrate } from '../../src/store/migrate/migrator.js'
import { schemaSql } from '../../src/store/migrate/schema-sql.js'
import { startPostgresRig } from './support/convergence-rig.js'
import { testConvergence } from './support/convergence.js'
import { interruptAtEachStatement } from './support/interruptions.js'
import { defineLaterRelease } from './support/later-release.js'
import { loadRelease, released } from './support/released.js'
import { testRollback } from './support/rollback.js'
import { testInterruptedUpgrade } from './support/stored-data.js'

const rig = await startPostgresRig()
const { api, session, database, query, context, install, newSchema, converge, doctor, write, memberOf, runScript } = rig

testConvergence(rig)
testRollback(rig)
testInterruptedUpgrade(rig)

test('the migrator keeps a view column and a function overload added by a future release', async () => {
  const schema = await install()
  const definition = defineLaterRelease(
    'postgres',
    { sql: '', effects: [] },
    {
      'functions/status.sql': (text) =>
        text.replace(/(VIEW status AS)([^]*);/, '$1 SELECT s.*, 1 AS later FROM ($2\n) s;'),
      'functions/table_health.sql': (text) =>
        text + text.slice(0, text.indexOf('GRANT')).replace('table_health()', 'table_health(p_later integer)'),
    },
    { 'functions/table_health.sql': [{ kind: 'routine', name: 'table_health' }] },
  )

  await migrate(database, { ...context(schema), definition })
  expect((await converge(schema)).applied).toEqual([])

  const operator = await memberOf('outbox_operator')
  await write(schema)
  const sql = `SELECT s.later FROM ${schema}.status s, ${schema}.table_health() a, ${schema}.table_health(1) b`
  expect(await query(sql, operator)).toEqual([{ later: 1 }])
})

test('an upgrade drops the retired functions, and stops a release that calls them with a clear error', async () => {
  const schema = newSchema()
  await released.migrate(database, context(schema))
  const retiredFunctions = `SELECT proname FROM pg_proc
    WHERE pronamespace = to_regnamespace('${schema}') AND proname IN ('cleanup', 'doctor')`
  expect(await query(retiredFunctions)).toHaveLength(2)

  await converge(schema)

  expect(await query(retiredFunctions)).toEqual([])
  await expect(released.migrate(database, context(schema))).rejects.toThrow('0.5.0 or later')
})

test('the migrator restores revoked grants and keeps grants to other roles', async () => {
  const schema = await install()
  await query(`REVOKE ALL ON ALL TABLES IN SCHEMA ${schema} FROM outbox_writer`)
  await query(`GRANT SELECT ON ${schema}.routes TO PUBLIC`)

  expect((await converge(schema)).applied).toEqual(['rights.sql'])
  const writer = await memberOf('outbox_writer')
  await write(schema, writer)
  expect(await query(`SELECT place FROM ${schema}.routes`, writer)).toEqual([])
})

test('an upgrade does not wait for an open REPEATABLE READ transaction that never touched the outbox', async () => {
  const schema = newSchema()
  await runScript(released.schemaSql({ schema }))
  const report = await api.db.connect()
  await report.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_class')

  expect(await converge(schema).finally(() => report.query('COMMIT'))).toMatchObject({ problems: undefined })
})

test('an upgrade indexes a large queue concurrently before replacing the claim function', async () => {
  const schema = newSchema()
  await (await loadRelease('095ff58')).migrate(database, context(schema))
  await query(`INSERT INTO ${schema}.queue (event_id, destination, seq, due_at, skips, bytes, last_error)
    SELECT gen_random_uuid(), 'a', n, now(), false, 1, repeat('x', 1900) FROM generate_series(1, 10000) n`)

  const steps: string[] = []
  const record = (step: string) => Promise.resolve(void steps.push(step))
  const watched = /^CREATE (INDEX.* queue_priority|OR REPLACE FUNCTION claim\()/
  await interruptAtEachStatement(database, (through) => migrate(through, context(schema)), record, watched)

  expect(steps).toEqual([
    expect.stringContaining('CREATE INDEX CONCURRENTLY'),
    expect.stringContaining('FUNCTION claim('),
  ])
})

const hasPgDump = /\) (1[7-9]|2\d)/.test(String(spawnSync('pg_dump', ['--version']).stdout))

test.runIf(hasPgDump).each([['--no-acl'], ['--schema-only'], ['--exclude-table=*.migrations']])(
  'the migrator repairs an outbox restored from pg_dump %s',
  async (option) => {
    const schema = await install()
    await write(schema)

    const input = execFileSync('pg_dump', ['--format=custom', `--schema=${schema}`, option, api.db.url()])
    await query(`DROP SCHEMA ${schema} CASCADE`)
    execFileSync('pg_restore', ['--dbname', api.db.url()], { input })

    expect((await converge(schema)).applied).toContain('rights.sql')
    const writer = await memberOf('outbox_writer')
    await write(schema, writer)
    await expect(query(`SELECT * FROM ${schema}.backlog()`, writer)).rejects.toThrow(/denied/)
    expect(await doctor(schema)).toMatchObject({ ok: true })
  },
)

test('the migrator advances stale sequences so that new events cannot overtake older events', async () => {
  const schema = await install()
  const audit = `INSERT INTO ${schema}.audit (actor, action, reason, filter, request, event_ids) VALUES ('a', 'send', 'r', '{}', gen_random_uuid(), '{}')`
  await Promise.all([write(schema), write(schema), query(audit)])
  for (const name of ['queue_seq', 'audit_id_seq']) {
    await query(`ALTER SEQUENCE ${schema}.${name} RESTART`)
  }
  expect((await doctor(schema, await memberOf('outbox_operator'))).text).toContain('sequence queue_seq')

  await converge(schema)
  await write(schema)

  expect((await query(`SELECT seq FROM ${schema}.queue ORDER BY seq`)).map(({ seq }) => seq)).toEqual([1n, 2n, 3n])
  await query(audit)
})

async function editEnqueueFunction(schema: string, code: string, replacement: string): Promise<void> {
  const [row] = await query(`SELECT pg_get_functiondef(to_regproc('${schema}.enqueue')) AS definition`)
  const definition = String(row?.['definition'])
  expect(definition).toContain(code)

  await session.query(definition.replace(code, replacement))
}

test('doctor and the migrator accept an installed function whose comments differ', async () => {
  const schema = await install()

  await editEnqueueFunction(schema, '\nBEGIN\n', '\nBEGIN\n\n  -- A comment from another release.\r\n')

  expect(await doctor(schema)).toMatchObject({ ok: true })
  expect((await converge(schema)).applied).toEqual([])
})

test.each([
  ['a commented-out statement', '-- '],
  ['code that follows a carriage return in a comment', '-- A comment.\rRETURN NULL;\n    '],
])('doctor reports %s, and the migrator restores the function', async (_, prefix) => {
  const schema = await install()

  await editEnqueueFunction(schema, 'PERFORM lock_ordering_keys', `${prefix}PERFORM lock_ordering_keys`)

  expect(await doctor(schema)).toMatchObject({ ok: false, text: 'routine enqueue differs from this release' })
  expect((await converge(schema)).applied).toEqual(['functions/enqueue.sql'])
  expect(await doctor(schema)).toMatchObject({ ok: true })
})

test('the migrator restores an edited function even if duplicates block a unique index rebuild', async () => {
  const schema = await install()
  await query(
    `CREATE OR REPLACE FUNCTION ${schema}.put_off(p_crashes integer) RETURNS interval LANGUAGE sql AS 'SELECT now() - now()'`,
  )
  await query(`DROP INDEX ${schema}.events_idempotency_key`)
  await query(
    `INSERT INTO ${schema}.events (event_type, payload, idempotency_key) VALUES ('A', '{}', 'k'), ('B', '{}', 'k')`,
  )

  const { applied, problems } = await converge(schema)
  expect(applied).toEqual(['functions/put_off.sql'])
  expect(problems?.[0]?.problem).toMatch(/^index events_idempotency_key could not be built/)

  await query(`DELETE FROM ${schema}.events WHERE event_type = 'B'`)
  expect(await converge(schema)).toMatchObject({ restored: ['index events_idempotency_key'], problems: undefined })
})

test.each(['CREATE', 'DROP'])(
  'the migrator repairs an invalid index despite lock timeouts on %s INDEX',
  async (command) => {
    const schema = await install()
    await query(`UPDATE pg_index SET indisvalid = false WHERE indexrelid = to_regclass('${schema}.receipts_error')`)
    const message = 'ERROR: canceling statement due to lock timeout; SQLState: 55P03'
    api.inject({
      match: `${command} INDEX CONCURRENTLY`,
      times: 2,
      fault: { kind: 'error', name: 'DatabaseErrorException', message },
    })

    expect(await converge(schema, api.databaseAs())).toMatchObject({
      restored: ['index receipts_error'],
      problems: undefined,
    })
  },
)

test.each(['migrator', 'script'])(
  "new objects belong to the outbox's owner if another user upgrades with the %s",
  async (tool) => {
    const schema = newSchema()
    const owner = await memberOf('outbox_monitor')
    const name = String((await query('SELECT CAST(current_user AS text) AS name', owner))[0]?.['name'])
    await query(`CREATE SCHEMA ${schema} AUTHORIZATION ${name}`)
    await released.migrate(owner, context(schema))

    await (tool === 'script' ? runScript(schemaSql({ schema, from: released.schemaVersion })) : converge(schema))

    await write(schema, await memberOf('outbox_writer'))
    expect(await doctor(schema)).toMatchObject({ ok: true })
  },
)

test('writes resume after a migrator dies while holding the lock on the events table', async () => {
  const schema = newSchema()
  await runScript(released.schemaSql({ schema }))
  const dying: SqlDatabase = {
    ...database,
    async begin(options) {
      const transaction = await database.begin(options)
      return {
        ...transaction,
        rollback: () => Promise.resolve(),
        async execute(statement) {
          const result = await transaction.execute(statement)
          if (statement.sql.startsWith('LOCK TABLE events')) {
            throw new Error('killed')
          }
          return result
        },
      }
    },
  }

  await expect(migrate(dying, context(schema))).rejects.toThrow('killed')
  await write(schema)
  expect((await converge(schema)).applied).toContain('functions/enqueue.sql')
})
