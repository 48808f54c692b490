// On PostgreSQL, the upgrade from 0.13.0 replaces the status view, which requires an exclusive lock on the view.
import { createRequire } from 'node:module'
import path from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { splitScript } from '../../src/local/mysql/client.js'
import { migrate } from '../../src/store/migrate/migrator.js'
import { schemaSql } from '../../src/store/migrate/schema-sql.js'
import { splitStatements } from '../../src/store/postgres/split-statements.js'
import { buildRelease } from '../rigs/releases/build-release.js'
import { isMysql } from '../support/database/engine.js'
import { migrationContext } from '../support/database/migrator-rig.js'
import { delivered, failed, startQueueRig } from '../support/database/queue-rig.js'
import { schemaVersions } from '../upgrade/support/releases.js'

const RELEASE = '5e1c8b3f'
const requireReleased = createRequire(path.join(await buildRelease(RELEASE), 'dist/esm/src/'))
const released = requireReleased('./store/migrate/migrator.js') as { migrate: typeof migrate }

const rig = await startQueueRig('status_view_upgrade')
const { url, engine, query } = rig

const administrator = await rig.openSession()
const reader = await rig.openSession()
const longWriter = await rig.openSession()
const writer = await rig.openSession()
// This is shorter than the migration's lock timeout, so a write fails if it queues behind the migration.
await writer.query(isMysql ? 'SET lock_wait_timeout = 1' : `SET lock_timeout = '1s'`)

const WAITING_FOR_VIEW = `SELECT 1 FROM pg_locks WHERE relation = 'outbox.status'::regclass AND NOT granted`

const dropSchema = (name: string) => query(`DROP SCHEMA IF EXISTS ${name} ${isMysql ? '' : 'CASCADE'}`)

function runMigrator(migrator: typeof migrate) {
  const context = migrationContext(url, 'outbox')
  return migrator(context.database, context)
}

async function runPrintedUpgrade(): Promise<void> {
  const script = schemaSql({ schema: 'outbox', engine, from: schemaVersions[RELEASE] })
  try {
    for (const sql of isMysql ? splitScript(script) : splitStatements(script)) {
      await administrator.query(sql)
    }
  } finally {
    await administrator.query('ROLLBACK')
  }
}

/** Installs 0.13.0 with a user's view and grant on the status view. */
async function installRelease(): Promise<void> {
  await dropSchema('outbox')
  await runMigrator(released.migrate)
  await query('CREATE SCHEMA reports')
  await query('CREATE VIEW reports.deliveries AS SELECT * FROM outbox.status')
  await query('GRANT SELECT ON outbox.status TO outbox_cleanup')

  onTestFinished(async () => {
    await reader.query('ROLLBACK')
    await longWriter.query('ROLLBACK')
    await query('REVOKE SELECT ON outbox.status FROM outbox_cleanup')
    await dropSchema('reports')
    await dropSchema('outbox')
  })
}

const describeView = async () => ({
  columns:
    await query(`SELECT column_name, data_type, character_maximum_length, datetime_precision, collation_name, is_nullable
    FROM information_schema.columns
    WHERE table_schema = 'outbox' AND table_name = 'status'
    ORDER BY ordinal_position`),
  grants: await query(`SELECT grantee, privilege_type
    FROM information_schema.table_privileges
    WHERE table_schema = 'outbox' AND table_name = 'status'
    ORDER BY grantee, privilege_type`),
})

describe('upgrading from 0.13.0', () => {
  test.skipIf(isMysql).each([
    ['the migrator', () => runMigrator(migrate)],
    // Unlike the migrator, the script must be rerun after a lock timeout.
    ['the printed script', () => vi.waitFor(runPrintedUpgrade, { timeout: 110_000 })],
  ])('with %s fails no write while a transaction has read the status view', async (_, upgrade) => {
    await installRelease()
    const originalView = await describeView()
    await reader.query('BEGIN')
    await reader.query('SELECT * FROM reports.deliveries')

    // While the upgrade waits, everyone can write, including the transaction that it's waiting for.
    const upgrading = upgrade()
    await vi.waitUntil(async () => (await query(WAITING_FOR_VIEW)).length > 0, { timeout: 60_000 })
    await writer.write('During', 'b')
    await reader.write('During', 'c')
    await reader.query('COMMIT')

    await upgrading
    expect(await describeView()).toEqual(originalView)

    // A rollback keeps the new view, so neither it nor the next upgrade waits for a reader or a writer.
    await longWriter.query('BEGIN')
    await longWriter.write('Open', 'a')
    await reader.query('BEGIN')
    await reader.query('SELECT * FROM outbox.status')
    expect(await runMigrator(released.migrate)).toMatchObject({ applied: [] })
    expect(await runMigrator(migrate)).toMatchObject({ applied: [] })

    await longWriter.write('After', 'a')
    await longWriter.query('COMMIT')
    expect(await query('SELECT id FROM reports.deliveries')).toHaveLength(4)
  })

  test.skipIf(isMysql).each([
    ['the migrator', () => runMigrator(migrate)],
    ['the printed script', runPrintedUpgrade],
  ])("with %s replaces the status view and keeps the user's options", async (_, upgrade) => {
    const readView = () =>
      query(`SELECT pg_get_viewdef(oid) AS definition, reloptions FROM pg_class WHERE oid = 'outbox.status'::regclass`)
    await installRelease()
    // PostgreSQL 15 added security_invoker.
    const [server] = await query('SHOW server_version_num')
    const options = ['security_barrier=true']
    if (Number(server?.['server_version_num']) >= 150_000) {
      options.push('security_invoker=true')
    }
    await query(`ALTER VIEW outbox.status SET (${options.join()})`)
    const [before] = await readView()

    await upgrade()

    const [after] = await readView()
    expect(after?.['definition']).not.toBe(before?.['definition'])
    expect(after?.['reloptions']).toEqual(options)
  })

  test('keeps the rows of the status view for events in every state', async () => {
    await installRelease()
    await rig.configure(['a', 'b'], [{ eventType: '*', to: ['a', 'b'] }])
    const [definition] = await query<{ text: string }>(`SELECT view_definition AS text
      FROM information_schema.views
      WHERE table_schema = 'outbox' AND table_name = 'status'`)
    await runMigrator(migrate)
    await query(`CREATE VIEW reports.released_status AS ${definition!.text}`)

    const key = `größe's \\ 📦`
    for (const type of ['Delivered', 'Replayed', 'Redelivered']) {
      await rig.write(type, key)
    }
    await rig.settle('a', await rig.claim('a'), delivered)
    await rig.act('replay', { eventType: 'Redelivered' })
    await rig.settle('a', await rig.claim('a'), delivered)
    await rig.write('Failed', key)
    await rig.write('Discarded')
    await rig.settle('a', await rig.claim('a'), failed)
    await rig.act('discard', { eventType: 'Discarded' })
    await rig.act('replay', { eventType: 'Replayed' })
    await rig.write('Scheduled', null, 1, { inMs: 3_600_000 })

    const releasedRows = await query('SELECT * FROM reports.released_status ORDER BY id, destination')
    const rows = await query('SELECT * FROM outbox.status ORDER BY id, destination')
    const keyRows = await query('SELECT * FROM outbox.status WHERE ordering_key = $1 ORDER BY id, destination', [key])

    expect(new Set(rows.map((row) => row['status']))).toEqual(
      new Set(['scheduled', 'pending', 'failed', 'delivered', 'discarded']),
    )
    expect(rows).toEqual(releasedRows)
    expect(keyRows).toEqual(releasedRows.filter((row) => row['ordering_key'] === key))
  })
})
