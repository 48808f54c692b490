import { describe, expect, test } from 'vitest'
import { SchemaError } from '../../../src/core/model/errors.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { relayVersion } from '../../../src/core/model/version.js'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { delivered, migratorRig, schemaFiles } from '../../support/database/migrator-rig.js'
import { TestClock } from '../../support/relay/test-clock.js'

const { api, database, emptySchema, installed, within, describeSchema, deliverOne } = await migratorRig()

describe('a migration', () => {
  test('installs the outbox in an empty schema idempotently', async () => {
    const schema = emptySchema()
    const report = await migrate(database, within(schema))
    expect({ ...report, applied: report.applied.toSorted() }).toEqual({
      schema,
      schemaVersion,
      applied: schemaFiles,
      installation: null,
    })
    expect(await deliverOne(schema)).toEqual(delivered)

    // ON CONFLICT covers only one index. With a second index, concurrent migrators would sometimes fail instead of
    // waiting.
    const indexesSql = `SELECT indexname FROM pg_indexes WHERE schemaname = $1 AND tablename = 'migrations'`
    expect(await api.db.query(indexesSql, [schema])).toEqual([{ indexname: 'migrations_pkey' }])
    expect(api.requests.length).toBeLessThan(400)

    api.requests.length = 0
    expect(await migrate(database, within(schema))).toEqual({ schema, schemaVersion, applied: [], installation: null })
    expect(api.requests.map(({ operation }) => operation)).not.toContain('BeginTransaction')
  })

  test('creates the same outbox as the schemaSql script, even if the schema name is a reserved word', async () => {
    await api.db.query(schemaSql({ schema: 'shop' }))
    await migrate(database, within('variadic')) // This reserved word appears in no comment.

    expect(await deliverOne('variadic')).toEqual(delivered)
    expect(await deliverOne('shop')).toEqual(delivered)
    expect(await api.db.query(`SELECT count(*)::int AS events FROM "variadic".events`)).toEqual([{ events: 1 }])
    expect(await describeSchema('variadic')).toEqual(await describeSchema('shop'))
  })

  test('has nothing to apply after the schemaSql script has run twice', async () => {
    const schema = emptySchema()
    const script = schemaSql({ schema })
    expect(script + schemaSql({ schema, from: 3 }) + inboxSql({ schema })).not.toMatch(/\?|\$\{/)
    for (const sql of [script, script]) {
      await api.db.query(sql)
    }
    expect(await migrate(database, within(schema))).toMatchObject({ applied: [] })

    // A later release may have changed any function.
    await api.db.query(`UPDATE ${schema}.meta SET schema_version = 99; DROP FUNCTION ${schema}.value_pattern`)
    await api.db.query(script)
    expect(await api.db.query(`SELECT to_regproc('${schema}.value_pattern') AS found`)).toEqual([{ found: null }])
  })

  test('rejects a schema name that would need escaping', async () => {
    await expect(migrate(database, within('a"; DROP SCHEMA public'))).rejects.toThrow(/plain lowercase name/)
  })

  test('is applied once by three concurrent migrators', async () => {
    const schema = emptySchema()
    const reports = await Promise.all([1, 2, 3].map(() => migrate(database, within(schema))))

    expect(reports.flatMap(({ applied }) => applied).sort()).toEqual([...schemaFiles].sort())
    expect(await deliverOne(schema)).toEqual(delivered)
  })

  test('succeeds despite a resuming database, failed calls and lost responses', async () => {
    const schema = emptySchema()
    const resuming = { kind: 'error', name: 'DatabaseResumingException' } as const
    api.inject({ times: 1, fault: resuming })
    api.inject({ operation: 'BeginTransaction', times: 1, fault: { kind: 'drop-reply' } })
    api.inject({ match: 'CREATE TABLE queue', fault: { kind: 'reset' } })
    api.inject({ match: 'VIEW status', fault: { kind: 'drop-reply' } })
    api.inject({ match: 'FUNCTION claim', fault: { kind: 'error', name: 'DatabaseUnavailableException', status: 504 } })
    api.inject({ operation: 'CommitTransaction', times: 3, fault: { kind: 'drop-reply' } })

    await migrate(database, within(schema))

    expect(await deliverOne(schema)).toEqual(delivered)
    expect(await describeSchema(schema)).toEqual(await describeSchema(await installed()))
  })

  test('retries after a lock timeout and succeeds once the lock is free', async () => {
    const schema = await installed()
    await api.db.query(`DELETE FROM ${schema}.migrations WHERE name = 'functions/claim.sql'`)
    const other = await api.db.connect()
    await other.query('BEGIN')
    await other.query(`INSERT INTO ${schema}.migrations (name, checksum) VALUES ('functions/claim.sql', 'x')`)

    let waits = 0
    const clock = {
      ...systemClock,
      sleep: async (ms: number, signal?: AbortSignal) => {
        if (waits++ === 0) {
          await other.query('ROLLBACK')
        }
        await systemClock.sleep(Math.min(ms, 1), signal)
      },
    }

    expect((await migrate(database, within(schema, { clock }))).applied).toEqual(['functions/claim.sql'])
    expect(waits).toBe(1)
  })

  test('fails with an error that names the unapplied file when it reaches its deadline', async () => {
    const schema = await installed()
    await api.db.query(`DELETE FROM ${schema}.migrations WHERE name = 'functions/claim.sql'`)
    const other = await api.db.connect()
    await other.query('BEGIN')
    await other.query(`INSERT INTO ${schema}.migrations (name, checksum) VALUES ('functions/claim.sql', 'x')`)

    // The deadline passes during the pause after the first lock timeout.
    const clock = new TestClock()
    const deadline = { remainingMs: () => (clock.slept.length === 0 ? 60_000 : 0) }
    const failure = await migrate(database, within(schema, { clock, deadline })).catch((error: unknown) => error)
    await other.query('ROLLBACK')

    expect(failure).toBeInstanceOf(SchemaError)
    expect((failure as Error).message).toMatch(
      /^functions\/claim\.sql: not applied to schema "s\d+" before the deadline; last failure: .*lock timeout/,
    )
  })

  test('reapplies a changed function without losing its privileges', async () => {
    const schema = await installed()
    const before = await describeSchema(schema)
    await api.db.query(`UPDATE ${schema}.migrations SET checksum = 'older' WHERE name = 'functions/put_off.sql'`)
    await api.db.query(
      `CREATE OR REPLACE FUNCTION ${schema}.put_off(p_crashes integer) RETURNS interval LANGUAGE sql AS $$ SELECT interval '1 s' $$`,
    )

    expect((await migrate(database, within(schema))).applied).toEqual(['functions/put_off.sql'])
    expect(await describeSchema(schema)).toEqual(before)
  })
})

describe('migrating an incompatible schema', () => {
  test('a migration that was edited after it was applied is rejected', async () => {
    const schema = await installed()
    await api.db.query(`UPDATE ${schema}.migrations SET checksum = repeat('e', 64) WHERE name = '0002-queue.sql'`)
    await expect(migrate(database, within(schema))).rejects.toThrow(
      new RegExp(
        `^migration 0002-queue\\.sql was applied to schema "${schema}" with different contents \\(checksum eeeeeeeeeeee, this release has 0002-queue`,
      ),
    )
  })

  test('a schema that requires a newer relay is rejected', async () => {
    const schema = await installed()
    await api.db.query(`INSERT INTO ${schema}.migrations (name, version, checksum) VALUES ('0099-later.sql', 99, 'x')`)
    await api.db.query(`UPDATE ${schema}.meta SET schema_version = 99, min_relay_version = '9.1.0'`)

    await expect(migrate(database, within(schema))).rejects.toThrow(
      `schema "${schema}" was migrated by a newer release: it needs 9.1.0 or later, but this is ${relayVersion}. Migrate with the newer release`,
    )
  })

  test.each([
    [
      'unrelated tables named migrations and events',
      [
        'CREATE TABLE migrations (name text PRIMARY KEY, version integer, checksum text, applied_at timestamptz)',
        'CREATE TABLE events (id integer)',
      ],
      'events, migrations',
    ],
    ['an unrelated table', ['CREATE TABLE orders (id integer)'], 'orders'],
    [
      "another tool's migrations table among other objects",
      [
        'CREATE TABLE migrations (id integer)',
        'CREATE TABLE a (id integer)',
        'CREATE VIEW b AS SELECT 1',
        'CREATE TABLE c (id integer)',
      ],
      'a, b, c, ...',
    ],
  ])('a schema that contains %s is rejected without changes', async (_, statements, names) => {
    const schema = emptySchema()
    await api.db.query(
      `CREATE SCHEMA ${schema}; SET search_path = ${schema}; ${statements.join('; ')}; RESET search_path`,
    )
    const before = await describeSchema(schema)

    await expect(migrate(database, within(schema))).rejects.toThrow(
      `schema "${schema}" contains unrelated tables (${names}), but the outbox requires a dedicated schema. Set schema to a different name`,
    )
    expect(await describeSchema(schema)).toEqual(before)
  })
})

describe('a compatible schema of a newer release', () => {
  test("isn't modified by an older release's migration", async () => {
    const schema = await installed()
    await api.db.query(`INSERT INTO ${schema}.migrations (name, version, checksum) VALUES ('0099-later.sql', 99, 'x')`)
    await api.db.query(`UPDATE ${schema}.meta SET schema_version = 99`)
    await api.db.query(`UPDATE ${schema}.migrations SET checksum = 'later' WHERE name = 'functions/put_off.sql'`)
    expect(await migrate(database, within(schema))).toEqual({
      schema,
      schemaVersion: 99,
      applied: [],
      installation: null,
    })

    const [record] = await api.db.query(
      `SELECT checksum FROM ${schema}.migrations WHERE name = 'functions/put_off.sql'`,
    )
    expect(record).toEqual({ checksum: 'later' })
  })
})

describe('the generated SQL script', () => {
  test('for the outbox leaves nothing for migrate to apply', async () => {
    const schema = await installed()
    expect(await migrate(database, within(schema))).toEqual({ schema, schemaVersion, applied: [], installation: null })
  })

  test('for the inbox leaves nothing for migrateInbox to apply', async () => {
    const schema = emptySchema()
    await api.db.query(inboxSql({ schema }))
    expect(await migrateInbox(database, within(schema))).toEqual({ schema, applied: [] })
  })
})

test('two concurrent migrateInbox calls both succeed in an empty schema', async () => {
  const schema = emptySchema()
  const reports = await Promise.all([migrateInbox(database, within(schema)), migrateInbox(database, within(schema))])

  expect(reports.some(({ applied }) => applied.includes('inbox.sql'))).toBe(true)
  expect(await api.db.query(`SELECT * FROM ${schema}.inbox`)).toEqual([])
})
