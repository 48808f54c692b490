import type { SqlCallOptions, SqlDatabase, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { SqlDialect } from '../shared/dialect.js'
import type { PauseChange } from '../shared/engine-port.js'
import { executeReadCommitted, OPENING_STATEMENTS } from '../shared/read-committed.js'
import { boolean, integerOrNull, single, text, textOrNull } from '../shared/row.js'

/**
 * A destination paused by an operator or a deployment. The actor and time are null if the audit entry is unavailable.
 */
export interface OperatorPause {
  readonly destination: string
  readonly reason: string
  readonly actor: string | null
  readonly atMs: number | null
}

/** Pauses or resumes a destination and writes an audit entry. Returns false if it was already in that state. */
export async function setPaused(
  executor: SqlExecutor,
  schema: string,
  change: PauseChange,
  options?: SqlCallOptions,
): Promise<boolean> {
  const { operations } = await resolveEngine(executor, options)
  const { rows } = await executeReadCommitted(executor, operations.setPaused(schema, change), options)
  return boolean(single(rows), 'changed')
}

/**
 * Resumes a destination only if its current pause began at `pausedAtMs`, as reported by `readOperatorPauses`. Returns
 * false if the destination isn't paused or has a different pause.
 */
export async function resumeIfUnchanged(
  database: SqlDatabase,
  schema: string,
  change: PauseChange,
  pausedAtMs: number | null,
): Promise<boolean> {
  if (await wasRequested(database, schema, change.request)) {
    return true
  }

  const { name, quoted, dialect, operations } = await resolveEngine(database)
  const outbox = quoted(schema)
  const sql = `SELECT ${dialect.milliseconds('a.at', 'at_ms')}
    FROM ${outbox}.audit a
    WHERE a.id = (${selectLastPauseId(outbox, ':destination', dialect)})`

  const transaction = await database.begin()
  try {
    for (const opening of name === 'postgres' ? OPENING_STATEMENTS : []) {
      await transaction.execute({ sql: opening, repeatable: true })
    }

    // Resume first because that locks the destination, so the pause can't change between the check and the commit.
    const wasPaused = boolean(single((await transaction.execute(operations.setPaused(schema, change))).rows), 'changed')
    const parameters = { destination: change.destination }
    const [pause] = (await transaction.execute({ sql, parameters, repeatable: true })).rows

    const isUnchanged = wasPaused && (pause === undefined ? null : integerOrNull(pause, 'at_ms')) === pausedAtMs
    await (isUnchanged ? transaction.commit() : transaction.rollback())
    return isUnchanged
  } catch (error) {
    await transaction.rollback()
    throw error
  }
}

const selectLastPauseId = (outbox: string, destination: string, dialect: SqlDialect): string => `SELECT MAX(p.id)
  FROM ${outbox}.audit p
  WHERE p.action = 'pause'
    AND ${dialect.jsonText('p.filter', 'destination')} = ${destination}`

/** Returns whether the audit log contains an entry for a request. */
export async function wasRequested(
  executor: SqlExecutor,
  schema: string,
  request: string,
  options?: SqlCallOptions,
): Promise<boolean> {
  const { quoted, dialect } = await resolveEngine(executor, options)
  const sql = `SELECT a.id FROM ${quoted(schema)}.audit a WHERE ${dialect.isListed('a.request', ':requests')}`
  const parameters = { requests: JSON.stringify([request]) }
  return (await executor.execute({ sql, parameters, repeatable: true }, options)).rows.length > 0
}

/** Lists the destinations paused by operators or deployments, sorted by name. */
export async function readOperatorPauses(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<readonly OperatorPause[]> {
  const { quoted, dialect } = await resolveEngine(executor, options)
  const outbox = quoted(schema)
  const sql = `SELECT d.name, d.error AS reason, a.actor, ${dialect.milliseconds('a.at', 'at_ms')}
    FROM ${outbox}.destinations d
    LEFT JOIN ${outbox}.audit a ON a.id = (${selectLastPauseId(outbox, 'd.name', dialect)})
    WHERE ${dialect.destinationMode(schema, 'd')} = 'paused'
    ORDER BY d.name`

  const { rows } = await executor.execute({ sql, repeatable: true }, options)
  return rows.map((row) => ({
    destination: text(row, 'name'),
    reason: text(row, 'reason'),
    actor: textOrNull(row, 'actor'),
    atMs: integerOrNull(row, 'at_ms'),
  }))
}
