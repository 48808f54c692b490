import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/data-api.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { readLogin } from '../../../src/store/monitor/doctor.js'
import { readMeta } from '../../../src/store/meta/meta.js'
import { inspectSchema } from '../../../src/store/migrate/inspect.js'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { readRoleNames } from '../../../src/store/migrate/users.js'
import { configure } from '../../../src/store/routing/configure.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { documentSql } from '../../support/database/outbox-sql.js'
import type { ConvergenceRig } from './convergence-rig.js'
import { interruptAtEachStatement } from './interruptions.js'
import { released } from './released.js'

/** What the migrator promises on both engines. */
export function testConvergence(rig: ConvergenceRig): void {
  const {
    engine,
    database,
    dataApi,
    query,
    context,
    runScript,
    newSchema,
    install,
    converge,
    doctor,
    expectNoDrift,
    write,
    memberOf,
  } = rig
  const isMysql = engine === 'mysql'
  const emptyAllTables = async (schema: string) => {
    const tables = await query(
      `SELECT CONCAT(table_name) AS name FROM information_schema.tables WHERE table_schema = '${schema}' AND table_type = 'BASE TABLE'`,
    )
    for (const { name } of tables) {
      await query(`TRUNCATE ${schema}.${String(name)}`)
    }
  }

  test('an upgrade script that changes no table or trigger does not wait for open writes', async () => {
    const schema = await install()
    const transaction = await dataApi.begin()

    try {
      await createOutbox({ schema }).write(transaction, [
        { eventType: 'A', orderingKey: 'k', idempotencyKey: 'i', payload: {} },
      ])
      await expect(runScript(schemaSql({ schema, engine, from: schemaVersion }))).resolves.not.toThrow()
    } finally {
      await transaction.rollback()
    }

    expect(await converge(schema)).toMatchObject({ applied: [], schemaVersion })
  })

  test('the migrator restores missing schema objects and grants after doctor reports the damage', async () => {
    const schema = await install()
    const operator = await memberOf('outbox_operator')
    expect(await doctor(schema, operator)).toEqual({
      ok: true,
      text: isMysql ? (expect.stringContaining('cannot read the code') as string) : `version ${schemaVersion}`,
    })

    const [trigger] = await query(
      `SELECT CONCAT(trigger_name) AS name FROM information_schema.triggers WHERE trigger_schema = '${schema}' AND trigger_name LIKE 'enqueue%'`,
    )
    const triggerName = String(trigger?.['name'])
    await query(isMysql ? `DROP TRIGGER ${schema}.${triggerName}` : `DROP TRIGGER enqueue ON ${schema}.events`)
    await query(isMysql ? `DROP INDEX events_key ON ${schema}.events` : `DROP INDEX ${schema}.events_key`)
    for (const object of ['FUNCTION %.erase_progress', 'VIEW %.status', 'TABLE %.passes']) {
      await query(`DROP ${object.replace('%', schema)}`)
    }
    await query(`REVOKE INSERT ON ${schema}.events FROM outbox_writer`)

    expect((await inspectSchema(context(schema, operator))).repairable.toSorted()).toEqual([
      'index events_key is missing or invalid',
      'routine erase_progress is missing',
      'table passes is missing',
      `trigger ${triggerName} is missing`,
      'view status is missing',
    ])
    expect(await doctor(schema, operator)).toMatchObject({
      ok: false,
      help: expect.stringContaining('outbox migrate') as string,
    })

    // On MySQL, `passes_kind` is part of the table definition.
    const restored = ['index events_key', ...(isMysql ? [] : ['index passes_kind'])]
    expect(await converge(schema, dataApi)).toMatchObject({ restored })

    await write(schema, await memberOf('outbox_writer'))
    expect(await query(`SELECT status FROM ${schema}.status`, operator)).toEqual([{ status: 'pending' }])
    expect(await doctor(schema)).toMatchObject({ ok: true })
    expect(await converge(schema)).toMatchObject({ applied: [], restored: undefined })
  })

  // On PostgreSQL, this release creates all tables together but resumes an older installation one file at a time.
  const initialInstallers = isMysql
    ? [{ by: 'this release', least: 10 }]
    : [
        { by: 'this release', least: 3 },
        { by: '0.1.0', least: schemaVersion },
      ]
  test.each(initialInstallers)(
    'a repeatedly interrupted installation started by $by loses no committed event',
    async ({ by, least }) => {
      const schema = newSchema()
      if (by === '0.1.0') {
        const begin = (through: SqlDatabase) => released.migrate(through, context(schema))
        const giveUp = (step: string) => Promise.reject(new Error(step))
        await expect(interruptAtEachStatement(database, begin, giveUp, /^COMMIT/)).rejects.toThrow('COMMIT of')
      }

      const committed: string[] = []
      let rejectedCount = 0
      const tryToWrite = async (): Promise<void> => {
        const id = randomUUID()
        // MySQL's IGNORE must not turn the rejection into a warning.
        const insert = `INSERT ${isMysql && rejectedCount % 2 === 0 ? 'IGNORE' : ''} INTO ${schema}.events`
        await query(
          `${insert} (id, event_type, ordering_key, idempotency_key, payload) VALUES ('${id}', 'A', '${id}', '${id}', '{}')`,
        ).then(
          () => committed.push(id),
          () => rejectedCount++,
        )
      }

      const service = { isRunning: true }
      const writing = (async () => {
        while (service.isRunning) {
          await tryToWrite()
          await setTimeout(50)
        }
      })()

      // These are the steps that can change what an INSERT does.
      const steps = isMysql
        ? /^(CREATE TRIGGER|CREATE TABLE IF NOT EXISTS \S+\.(events|queue) |ALTER TABLE \S+\.events |UPDATE)/
        : /^COMMIT/
      const migration = (through: SqlDatabase) => migrate(through, context(schema))
      const interruptions = await interruptAtEachStatement(database, migration, tryToWrite, steps).finally(
        () => (service.isRunning = false),
      )
      await writing

      expect(interruptions).toBeGreaterThan(least)
      expect(rejectedCount).toBeGreaterThan(isMysql ? 10 : 0)
      expect(committed).not.toEqual([])

      await configure(database, schema, { destinations: ['queue'], routes: [{ eventType: '*', to: 'queue' }] })
      const lease = { token: randomUUID(), sendBy: deadlineAfter(systemClock, 60_000) }
      const request = {
        lease,
        leaseMs: 60_000,
        relay: 'test',
        limits: new Map([['queue', {}]]),
        maxRows: 1000,
        maxBytes: 700_000,
        waitMs: 0,
      }
      const claims = await createOutboxStore(database, { schema }).claim({ ...request, suspects: 'none' })
      expect(claims.flatMap(({ events }) => events.map(({ id }) => id)).toSorted()).toEqual(committed.toSorted())
      expect(await doctor(schema)).toMatchObject({ ok: true })
    },
  )

  test('the migrator repairs an outbox whose tables were all truncated', async () => {
    const schema = await install()
    await emptyAllTables(schema)
    await expect(readMeta(database, schema)).rejects.toThrow(/the meta table .* is empty.*run the migration/)

    expect(await converge(schema)).toMatchObject({
      schemaVersion,
      restored: ['the queue of events without a route', 'the row of meta'],
    })

    await write(schema, await memberOf('outbox_writer'))
    expect(await query(`SELECT destination FROM ${schema}.queue`)).toEqual([{ destination: '' }])
    expect(await doctor(schema)).toMatchObject({ ok: true })
  })

  test('the migrator suggests working fixes for altered tables and keeps added columns', async () => {
    const schema = await install()
    await query(`ALTER TABLE ${schema}.events ADD COLUMN tenant TEXT`)
    await query(`ALTER TABLE ${schema}.passes DROP COLUMN totals`)
    await query(`ALTER TABLE ${schema}.audit ALTER COLUMN at DROP DEFAULT`)
    await query(
      `ALTER TABLE ${schema}.passes ${isMysql ? 'MODIFY version VARCHAR(3) NOT NULL' : 'ALTER version TYPE varchar(3)'}`,
    )
    await query(`ALTER TABLE ${schema}.routes DROP ${isMysql ? 'PRIMARY KEY' : 'CONSTRAINT routes_pkey'}`)

    const { problems = [] } = await converge(schema)
    expect(problems.map(({ problem }) => problem)).toEqual([
      'table routes has no primary key',
      'column audit.at is missing its default',
      `column passes.version has type varchar(3) but must be ${isMysql ? 'varchar(255)' : 'text'}`,
      'column passes.totals is missing',
    ])
    expect((await doctor(schema)).help).toContain(problems[0]!.cure)

    for (const { cure } of problems) {
      await query(cure)
    }
    expect(await doctor(schema)).toMatchObject({ ok: true })
    expect(await query(`SELECT tenant FROM ${schema}.events`)).toEqual([])
  })

  describe('roles', () => {
    test("only an outbox's dedicated writer role can write once shared roles are disabled", async () => {
      const [orders, billing] = [await install(), await install()]
      const schemaWriter = await memberOf((await readRoleNames(context(orders))).writer)
      const sharedWriter = await memberOf('outbox_writer')

      await expect(write(billing, schemaWriter)).rejects.toThrow(/denied/)
      await write(orders, sharedWriter)

      await query(documentSql('docs/reference/security.md', '### Disable the shared roles', orders).replace(';', ''))
      const steps = [
        () => converge(orders),
        () => runScript(schemaSql({ schema: orders, engine, from: released.schemaVersion })),
        () => emptyAllTables(orders).then(() => converge(orders)),
      ]
      for (const step of steps) {
        await step()
        await expect(write(orders, sharedWriter)).rejects.toThrow(/denied/)
        await write(orders, schemaWriter)
      }
      await write(billing, sharedWriter)
      expect(await doctor(orders)).toMatchObject({ ok: true })
    })

    test('mayOperate is true for the master user and operators but false for monitors', async () => {
      const schema = await install()
      const logins = [
        dataApi,
        await memberOf((await readRoleNames(context(schema))).operator),
        await memberOf('outbox_monitor'),
      ]

      expect(
        await Promise.all(logins.map(async (connection) => (await readLogin(connection, schema)).mayOperate)),
      ).toEqual([true, true, false])
    })
  })

  test.each(['migrator', 'script'])(
    'the upgrade script can be run twice on an outbox installed by the 0.1.0 %s',
    async (installer) => {
      const schema = newSchema()
      await (installer === 'script'
        ? runScript(released.schemaSql({ schema, engine }))
        : released.migrate(database, context(schema)))
      await runScript(released.inboxSql({ schema, engine }))

      for (let run = 0; run < 2; run++) {
        await runScript(schemaSql({ schema, engine, from: released.schemaVersion }))
        await runScript(inboxSql({ schema, engine, from: 1 }))
      }

      await expectNoDrift(schema)
      expect(await doctor(schema)).toMatchObject({ ok: true })
      expect(await converge(schema)).toEqual({ schema, schemaVersion, applied: [], installation: null })
      expect(await migrateInbox(database, context(schema))).toEqual({ schema, applied: [] })
    },
  )
}
