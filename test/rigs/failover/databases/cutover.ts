// Moves a busy outbox to a new PostgreSQL server, following "Move or fail over" in docs/operate/restore.md.
import { execFile } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import type { ScriptResult } from '../../../../scripts/support/script.js'
import { runCli } from '../cli.js'
import {
  createDatabases,
  getServiceUrl,
  queryServer,
  startDatabase,
  startPostgresServer,
  type DatabaseServer,
} from '../database.js'
import { startTraffic, type Traffic } from '../traffic.js'
import { waitForRow } from './replicas.js'

/** The service keeps writing for this long after the relays stop, so that the move includes a backlog. */
const BACKLOG_MS = 3_000

const OPEN_FUNCTIONS_SQL = `SELECT proname FROM pg_proc
  WHERE pronamespace = 'outbox'::regnamespace AND prosecdef AND has_function_privilege('public', oid, 'EXECUTE')`

export async function runCutover(tools: RunTools): Promise<ScriptResult> {
  const database = await startDatabase('postgres', tools)
  const source = database.primary
  // By default, the subscriber waits five seconds before it starts another worker.
  const target = await startPostgresServer(tools, { settings: ['wal_retrieve_retry_interval=200ms'] })
  const traffic = await startTraffic({ database }, tools)
  await startReplication(source, target)

  // Step 1. Killing the relays leaves their leases behind.
  await traffic.relays.fleet.stop()
  await pause(BACKLOG_MS)

  // Step 2.
  await traffic.stopWriters()
  await traffic.waitForConsumer()
  await finishReplication(source, target)
  await source.crash()
  database.switchTo(target)
  const backlog = await traffic.query('SELECT FROM outbox.queue')
  if (backlog.length === 0) {
    throw new Error('the new server has no queued events, so the cutover proves nothing')
  }

  // Steps 3 and 4.
  const violations = await migrateAndCheck(traffic, database.url)

  // Step 5.
  traffic.relays.fleet.start()
  traffic.startWriters()
  await traffic.expectRecovery(`${backlog.length} queued events moved`)

  const result = await traffic.finish()
  return { ...result, violations: [...violations, ...result.violations] }
}

async function startReplication(source: DatabaseServer, target: DatabaseServer): Promise<void> {
  await createDatabases(target)
  const run = promisify(execFile)
  const dumpOptions = ['--dbname', getServiceUrl(source), '--schema-only', '--no-acl', '--format=custom']
  const dump = await run('pg_dump', dumpOptions, { encoding: 'buffer', maxBuffer: Infinity })
  const restore = run('pg_restore', ['--dbname', getServiceUrl(target), '--exit-on-error'])
  restore.child.stdin?.end(dump.stdout)
  await restore

  await queryServer(source, 'CREATE PUBLICATION move FOR ALL TABLES')
  await queryServer(target, `CREATE SUBSCRIPTION move CONNECTION '${getServiceUrl(source)}' PUBLICATION move`)
  await waitForRow(target, `SELECT FROM pg_subscription_rel HAVING bool_and(srsubstate = 'r')`)
}

async function finishReplication(source: DatabaseServer, target: DatabaseServer): Promise<void> {
  const [position] = await queryServer<{ lsn: string }>(source, 'SELECT pg_current_wal_lsn() AS lsn')
  await waitForRow(source, `SELECT FROM pg_stat_replication WHERE replay_lsn >= '${position!.lsn}'`)
  await queryServer(target, 'DROP SUBSCRIPTION move')

  // Logical replication doesn't copy sequences. The service advances its own, and the migration advances the outbox's.
  for (const table of ['chaos.written', 'chaos.applied', 'chaos.settled']) {
    await queryServer(target, `SELECT setval(pg_get_serial_sequence('${table}', 'nr'), max(nr)) FROM ${table}`)
  }
}

/** Runs the migration, and returns the violations. */
async function migrateAndCheck(traffic: Traffic, url: string): Promise<readonly string[]> {
  const violations: string[] = []
  const before = await runCli(url, ['doctor'])
  if (before.code === 0) {
    violations.push('outbox doctor passed before the migration')
  }

  await traffic.relays.install()

  const after = await runCli(url, ['doctor'])
  if (after.code !== 0) {
    violations.push(`outbox doctor failed after the migration: ${after.output}`)
  }
  const openFunctions = await traffic.query(OPEN_FUNCTIONS_SQL)
  if (openFunctions.length > 0) {
    violations.push(`every user can still execute ${openFunctions.length} SECURITY DEFINER functions`)
  }
  return violations
}
