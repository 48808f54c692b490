import mysql from 'mysql2/promise'
import pg from 'pg'
import { describe, expect, onTestFinished, test } from 'vitest'
import * as mysqlLibrary from '../../../src/client/drivers/mysql2.js'
import * as pgLibrary from '../../../src/client/drivers/pg.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { configure } from '../../../src/store/routing/configure.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { CURRENT_CLI } from './cli-process.js'
import type { ConvergenceRig } from './convergence-rig.js'
import {
  FIRST_SCHEMA,
  PAYLOAD,
  storeConsumerFailures,
  storeEventsInEveryState,
  writeEvent,
  type OldOutbox,
} from './every-state.js'
import { interruptAtEachStatement, sampleSteps } from './interruptions.js'
import { loadRelease, type ClientLibrary } from './released.js'
import { firstRelease, lastReleaseOfEachSchema, schemaVersions, type ReleasedCommit } from './releases.js'
import { startWebhookRelay } from './webhook-relay.js'

/** The tables that describe the schema itself. A migration must not change a stored value in any other table. */
const SCHEMA_TABLES = ['meta', 'migrations', 'trigger_version']

const DESTINATIONS = ['main', 'second', 'down', 'paused', 'removed']

/** Tests that this build opens and delivers what each released schema version stored. */
export function testStoredData(rig: ConvergenceRig): void {
  describe.each(lastReleaseOfEachSchema)('an outbox of release %s', (commit) => {
    test('keeps and delivers its events in every state, and its inbox still deduplicates', async () => {
      await expectDataToSurvive(await install(rig, commit), (upgrade) => upgrade(rig.dataApi))
    })

    test('delivers its backlog if scripts installed and upgraded it', async () => {
      const outbox = { rig, release: await loadRelease(commit), schema: rig.newSchema() }
      const { release, schema } = outbox
      const script = { schema, engine: rig.engine }
      await rig.runScript(release.schemaSql(script))
      await rig.runScript(release.inboxSql(script))
      await writeEvent(outbox, 'First', { key: 'k' })
      await writeEvent(outbox, 'Second', { key: 'k' })

      await rig.runScript(schemaSql({ ...script, from: release.schemaVersion }))
      await rig.runScript(inboxSql({ ...script, from: 1 }))

      await expectFreshSchema(outbox)
      await configure(rig.database, schema, { destinations: ['main'], routes: [] })
      const relay = await startWebhookRelay(rig, schema, ['main'])
      await expect.poll(relay.listDeliveries).toEqual(['main First', 'main Second'])
    })

    if (schemaVersions[commit] >= FIRST_SCHEMA.adoption) {
      test('keeps forwarding the rows of an adopted table', async () => {
        await expectAdoptionToSurvive(await install(rig, commit))
      })
    }
  })
}

/** Tests the longest upgrade, which passes through every released migration. */
export function testInterruptedUpgrade(rig: ConvergenceRig): void {
  test('a repeatedly interrupted upgrade from 0.1.0 keeps the data and results in the same schema as an installation', async () => {
    const outbox = await install(rig, firstRelease)

    await expectDataToSurvive(outbox, async (upgrade) => {
      const resume = () => Promise.resolve()
      const interruptions = await interruptAtEachStatement(rig.database, upgrade, resume, sampleSteps(rig.engine))
      expect(interruptions).toBeGreaterThan(schemaVersion - outbox.release.schemaVersion)
    })
  })
}

async function install(rig: ConvergenceRig, commit: ReleasedCommit): Promise<OldOutbox> {
  const release = await loadRelease(commit)
  const schema = rig.newSchema()
  expect(await release.migrate(rig.database, rig.context(schema))).toMatchObject({
    schemaVersion: release.schemaVersion,
  })
  await release.migrateInbox(rig.database, rig.context(schema))
  return { rig, release, schema }
}

type Upgrade = (database: SqlDatabase) => Promise<void>

async function expectDataToSurvive(outbox: OldOutbox, run: (upgrade: Upgrade) => Promise<void>): Promise<void> {
  const { rig, schema } = outbox
  await storeEventsInEveryState(outbox)
  const expectInboxToDeduplicate = await storeInboxRecords(outbox)
  const expectGrantsToSuffice = await grantToUsers(outbox)
  const readData = await createDataReader(outbox)
  const before = await readData()

  await run(async (database) => {
    const { restored = [] } = await migrate(database, rig.context(schema))
    // Repairing a routine would hide its difference from the later checks.
    expect(restored.join()).not.toContain('routine')
    await migrateInbox(database, rig.context(schema))
  })

  expect(await readData()).toEqual(before)
  await expectFreshSchema(outbox)
  await expectEventsToBeDelivered(outbox)
  await expectInboxToDeduplicate()
  await expectGrantsToSuffice()
}

/** Creates a consumer and a backup user with explicit grants. Returns a check that the upgrade extended them. */
async function grantToUsers(outbox: OldOutbox): Promise<() => Promise<void>> {
  const { rig, release, schema } = outbox
  if (release.schemaVersion < FIRST_SCHEMA.namedConsumers) {
    return () => Promise.resolve()
  }

  const createUser = async (role: string, privileges: readonly string[]): Promise<SqlDatabase> => {
    await rig.query(`CREATE ROLE ${role}`, rig.database)
    for (const privilege of rig.engine === 'mysql' ? privileges : [`USAGE ON SCHEMA ${schema}`, ...privileges]) {
      await rig.query(`GRANT ${privilege} TO ${role}`, rig.database)
    }
    return rig.memberOf(role)
  }
  const consumer = await createUser(`stock_${schema}`, [`SELECT, INSERT ON ${schema}.inbox_events`])
  const backup = await createUser(`backup_${schema}`, [`SELECT ON ${schema}.events`, `SELECT ON ${schema}.migrations`])

  return async () => {
    await storeConsumerFailures(outbox, 'upgraded', consumer)
    const sql = `SELECT message FROM ${schema}.consumer_failures WHERE consumer = 'upgraded'`
    expect(await rig.query(sql, backup)).toEqual([{ message: 'größer' }, { message: 'größer' }])
  }
}

/** Returns a function that reads every row, limited to the tables and columns that exist now. */
async function createDataReader({ rig, schema }: OldOutbox): Promise<() => Promise<Record<string, string[]>>> {
  const columns = await rig.query(`SELECT CONCAT(c.table_name) AS owner, CONCAT(c.column_name) AS name
    FROM information_schema.columns c
    JOIN information_schema.tables t ON t.table_schema = c.table_schema AND t.table_name = c.table_name
    WHERE c.table_schema = '${schema}' AND t.table_type = 'BASE TABLE'`)

  const expressions = new Map([['status', ['event_type', 'destination', 'status']]])
  for (const { owner, name } of columns) {
    const table = String(owner)
    if (!SCHEMA_TABLES.includes(table)) {
      expressions.set(table, [...(expressions.get(table) ?? []), `CONCAT(t.${String(name)}, '') AS c_${String(name)}`])
    }
  }

  return async () => {
    const data: Record<string, string[]> = {}
    for (const [table, list] of expressions) {
      const rows = await rig.query(`SELECT ${list.join()} FROM ${schema}.${table} t`, rig.database)
      data[table] = rows.map((row) => JSON.stringify(row)).sort()
    }
    return data
  }
}

/** The manifest describes a new installation, so a schema that doesn't differ from it equals a fresh one. */
async function expectFreshSchema({ rig, schema }: OldOutbox): Promise<void> {
  await rig.expectNoDrift(schema)
  expect(await rig.doctor(schema)).toMatchObject({ ok: true })
  expect(await rig.converge(schema)).toEqual({ schema, schemaVersion, applied: [], installation: null })
  expect(await migrateInbox(rig.database, rig.context(schema))).toEqual({ schema, applied: [] })
}

/** Checks that each event waits for as long as its state requires, and is then delivered once, in order. */
async function expectEventsToBeDelivered({ rig, release, schema }: OldOutbox): Promise<void> {
  const operate = (command: string) => rig.runCli(CURRENT_CLI, schema, [...command.split(' '), '--reason', 'upgraded'])
  const relay = await startWebhookRelay(rig, schema, DESTINATIONS)
  const expected: string[] = []
  const expectNewDeliveries = async (...deliveries: string[]): Promise<void> => {
    expected.push(...deliveries)
    await expect.poll(() => relay.listDeliveries().sort()).toEqual(expected.toSorted())
  }

  // Events that were due need nothing but a relay.
  await expectNewDeliveries(
    ...['Pending', 'Replayed', 'Crashed', 'BehindReleased', 'FannedOut'].map((type) => `main ${type}`),
    'second FannedOut',
    'second Rerouted',
  )

  // The dead relay's lease expires, and the backoff ends.
  const now = rig.engine === 'mysql' ? 'UTC_TIMESTAMP(3)' : 'now()'
  await rig.query(`UPDATE ${schema}.leases SET until = ${now} WHERE relay = 'dead'`)
  await rig.query(`UPDATE ${schema}.queue SET next_at = ${now} WHERE event_type IN ('Leased', 'Retrying')`)
  await rig.query(`UPDATE ${schema}.destinations SET paused_until = ${now} WHERE name = 'down'`)
  await expectNewDeliveries(
    'main Leased',
    'main BehindLeased',
    'main Retrying',
    'main BehindRetrying',
    'down BackingOff',
  )

  // The others wait for an operator.
  await operate('retry --status failed')
  await operate('send --type Scheduled')
  await configure(rig.database, schema, { destinations: DESTINATIONS, routes: [{ eventType: '*', to: 'main' }] })
  await expectNewDeliveries(
    ...['Failed', 'BehindFailed', 'Acknowledged', 'Released', 'Scheduled', 'Unrouted'].map((type) => `main ${type}`),
    'removed Stranded',
  )
  if (release.schemaVersion >= FIRST_SCHEMA.pause) {
    await operate('resume --destination paused')
    await expectNewDeliveries('paused Paused')
  }

  await expect.poll(() => rig.query(`SELECT event_type FROM ${schema}.queue`)).toEqual([])
  await relay.stop()
  const deliveries = relay.listDeliveries()
  expect(deliveries).toHaveLength(expected.length)
  for (const key of ['Failed', 'Retrying', 'Leased']) {
    expect(deliveries.filter((delivery) => delivery.endsWith(key))).toEqual([`main ${key}`, `main Behind${key}`])
  }
  expect(relay.requests.filter(({ body }) => !body.includes(PAYLOAD))).toEqual([])
}

/** Handles events with the release's library. Returns a check that this build's library skips them. */
async function storeInboxRecords({ rig, release, schema }: OldOutbox): Promise<() => Promise<void>> {
  const isMysql = rig.engine === 'mysql'
  const database = (isMysql ? mysql.createPool(rig.url) : new pg.Pool({ connectionString: rig.url })) as pg.Pool
  onTestFinished(() => database.end())
  const oldLibrary = release.library[rig.engine]
  const library = (isMysql ? mysqlLibrary : pgLibrary) as ClientLibrary

  const storedEvents = [{ id: 'stored' }, { id: 'stored', replayid: 'replay' }]
  const handleAll = async (inbox: ReturnType<ClientLibrary['createInbox']>, events = storedEvents) => {
    const results: boolean[] = []
    for (const event of events) {
      results.push((await inbox.handle(event, () => Promise.resolve())).handled)
    }
    return results
  }

  const consumers: { readonly consumer: string; readonly ownsUnnamedInbox: boolean }[] = []
  // Schema version 30 is the last whose releases allow a consumer without a name.
  if (release.schemaVersion <= 30) {
    expect(await handleAll(oldLibrary.createInbox({ database, schema }))).toEqual([true, true])
    consumers.push({ consumer: 'formerly-unnamed', ownsUnnamedInbox: true })
  }
  if (release.schemaVersion >= FIRST_SCHEMA.namedConsumers) {
    expect(await handleAll(oldLibrary.createInbox({ database, schema, consumer: 'named' }))).toEqual([true, true])
    consumers.push({ consumer: 'named', ownsUnnamedInbox: false })
  }

  return async () => {
    for (const options of consumers) {
      const inbox = library.createInbox({ database, schema, ...options })
      expect(await handleAll(inbox, [...storedEvents, { id: 'new' }]), options.consumer).toEqual([false, false, true])
    }
  }
}

/** An adopted table's triggers and refused rows are stored data too. */
async function expectAdoptionToSurvive({ rig, release, schema }: OldOutbox): Promise<void> {
  const { query } = rig
  const table = `box_${schema}`
  await query(`CREATE TABLE ${table} (id int PRIMARY KEY, event_type text, payload text, sent boolean)`)
  const insert = (id: number, payload = '{}') =>
    query(`INSERT INTO ${table} VALUES (${id}, 'Type${id}', '${payload}', false)`)
  const adopt = ['adopt', '--table', table, '--pending', 'NOT sent', '--mark', 'sent = true']

  await insert(1)
  await rig.runCli(release.cli, schema, adopt)
  await insert(2, 'not JSON')

  await rig.converge(schema)
  await insert(3)

  // The release's record is all that the monitor needs.
  const store = createOutboxStore(rig.database, { schema })
  expect(await store.findBrokenAdoptions()).toEqual([])
  await query(`ALTER TABLE ${table} RENAME TO retired`)
  expect(await store.findBrokenAdoptions()).toMatchObject([{ fault: 'table-missing' }])
  await query(`ALTER TABLE retired RENAME TO ${table}`)

  // This build sends the refused row, replaces the triggers and removes them.
  await rig.runCli(CURRENT_CLI, schema, ['refused', 'send', '--all', '--wrap', 'text', '--reason', 'upgraded'])
  await rig.runCli(CURRENT_CLI, schema, adopt)
  await insert(4)
  await rig.runCli(CURRENT_CLI, schema, ['adopt', '--undo', '--table', table])
  await insert(5)

  const events = await query(`SELECT event_type FROM ${schema}.queue ORDER BY event_type`)
  expect(events).toEqual([1, 2, 3, 4].map((id) => ({ event_type: `Type${id}` })))
  expect(await query(`SELECT id FROM ${table} WHERE NOT sent`)).toEqual([{ id: 5 }])
}
