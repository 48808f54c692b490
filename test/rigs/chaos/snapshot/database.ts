// Database operations for the `snapshot` scenario.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { EngineName } from '../../../../src/store/shared/engine-name.js'
import { buildSeriesSql } from '../../../support/load/workload.js'
import { chaosSql, type ServiceConnection } from '../engine/sql.js'

/** Claims don't read timestamps from the excluded tables, and open transactions hold locks in some of them. */
const TIME_COLUMNS_SQL = `
  SELECT c.table_name AS owner, c.column_name AS name
  FROM information_schema.columns c
  JOIN information_schema.tables t ON t.table_schema = c.table_schema AND t.table_name = c.table_name
  WHERE c.table_schema = 'outbox'
    AND t.table_type = 'BASE TABLE'
    AND c.data_type IN ('timestamp with time zone', 'datetime')
    AND c.table_name NOT IN ('events', 'receipts', 'audit', 'passes', 'migrations', 'key_locks', 'writer_locks')`

/** Returns whether claims for this destination start at a floor. */
export async function hasFloor(connection: ServiceConnection, destination: string): Promise<boolean> {
  const [row] = await connection.query<Record<string, unknown>>(
    `SELECT * FROM outbox.destinations WHERE name = '${destination}'`,
  )
  return row?.['floor_next_at'] instanceof Date
}

/**
 * Leaves the dead rows that this many deliveries would leave in a queue, at a fraction of their cost. No relay sees
 * them alive.
 */
export async function addDeadRows(
  engine: EngineName,
  connection: ServiceConnection,
  destination: string,
  count: number,
): Promise<void> {
  const [id, seq] = engine === 'mysql' ? ['UUID()', 'NULL'] : ['gen_random_uuid()', "nextval('outbox.queue_seq')"]
  for (const statement of chaosSql[engine].begin('READ COMMITTED')) {
    await connection.query(statement)
  }
  await connection.query(`INSERT INTO outbox.queue (event_id, destination, seq, next_at, due_at, event_type, skips, bytes)
    SELECT ${id}, '${destination}', ${seq}, CURRENT_TIMESTAMP, CURRENT_TIMESTAMP, 'Dead', false, 0
    FROM ${buildSeriesSql(engine, count)}`)
  await connection.query("DELETE FROM outbox.queue WHERE event_type = 'Dead'")
  await connection.query('COMMIT')
}

/**
 * Imitates a database clock that steps back, by moving the stored times forward. The rig cannot set the server's clock.
 * Returns the ids and keys of the queued events, which are now due that much later.
 */
export async function stepClockBack(
  engine: EngineName,
  connection: ServiceConnection,
  seconds: number,
): Promise<Set<string>> {
  const columns = await connection.query<{ owner: string; name: string }>(TIME_COLUMNS_SQL)
  // Distant timestamps mean "never" or "forever", so don't shift them.
  const shift = (name: string): string => `${name} = CASE
    WHEN ${name} BETWEEN CURRENT_TIMESTAMP - interval '1' day AND CURRENT_TIMESTAMP + interval '1' day
    THEN ${name} + interval '${seconds}' second
    ELSE ${name}
  END`

  for (const statement of chaosSql[engine].begin('READ COMMITTED')) {
    await connection.query(statement)
  }
  await connection.query('SELECT name FROM outbox.destinations ORDER BY name FOR UPDATE')
  for (const table of new Set(columns.map(({ owner }) => owner))) {
    const shifts = columns.filter(({ owner }) => owner === table).map(({ name }) => shift(name))
    await connection.query(`UPDATE outbox.${table} SET ${shifts.join(', ')}`)
  }

  const queued = await readQueued(connection)
  await connection.query('COMMIT')
  return queued
}

/** Returns the ids and the ordering keys of all queued events. */
export async function readQueued(connection: ServiceConnection): Promise<Set<string>> {
  const rows = await connection.query<{ id: string; name: string | null }>(
    'SELECT event_id AS id, ordering_key AS name FROM outbox.queue',
  )
  return new Set(rows.flatMap(({ id, name }) => (name === null ? [id] : [id, name])))
}

/** Dumps the outbox, drops it and restores it, with the engine's own programs from the PATH. */
export async function dumpAndRestore(engine: EngineName, databaseUrl: string): Promise<void> {
  const dump = await dumpOutbox(engine, databaseUrl)
  if (engine === 'postgres') {
    // The sequence is left behind, as on a logical replica. The migration must advance it.
    const script = `DROP SCHEMA outbox CASCADE;\n${dump}\nALTER SEQUENCE outbox.queue_seq RESTART;`
    await run('psql', ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', databaseUrl], script)
    return
  }
  await run('mysql', buildMysqlArgs(databaseUrl), dump)
}

/** Dumps the outbox's schema with the engine's own program. */
export function dumpOutbox(engine: EngineName, databaseUrl: string): Promise<string> {
  if (engine === 'postgres') {
    return run('pg_dump', ['--schema=outbox', databaseUrl])
  }
  const options = ['--single-transaction', '--routines', '--add-drop-database', '--databases', 'outbox']
  return run('mysqldump', [...buildMysqlArgs(databaseUrl), ...options])
}

function buildMysqlArgs(databaseUrl: string): readonly string[] {
  const { hostname, port, username, password } = new URL(databaseUrl)
  return ['--no-defaults', `--host=${hostname}`, `--port=${port}`, `--user=${username}`, `--password=${password}`]
}

async function run(program: string, args: readonly string[], input = ''): Promise<string> {
  const running = promisify(execFile)(program, args, { maxBuffer: Infinity })
  // A failing program stops reading. Ignore the pipe error and report the program's error instead.
  running.child.stdin?.on('error', () => undefined).end(input)
  return (await running).stdout
}
