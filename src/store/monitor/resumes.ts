import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { integer, integerOrNull, text } from '../shared/row.js'

/** The end of a destination's latest pause. */
export interface Resume {
  readonly destination: string
  readonly atMs: number
  /** When the pause began. Equal to `atMs` if the pause has no audit entry. */
  readonly pausedAtMs: number
}

/** Reads the latest resume of each destination that has been resumed. */
export async function readResumes(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<readonly Resume[]> {
  const { quoted, dialect } = await resolveEngine(executor, options)
  const outbox = quoted(schema)
  const selectLatest = (action: 'pause' | 'resume'): string => `SELECT MAX(a.id)
      FROM ${outbox}.audit a
      WHERE a.action = '${action}'
        AND ${dialect.jsonText('a.filter', 'destination')} = d.name`

  const sql = `SELECT d.name, ${dialect.milliseconds('r.at', 'at_ms')}, ${dialect.milliseconds('p.at', 'paused_at_ms')}
    FROM ${outbox}.destinations d
    JOIN ${outbox}.audit r ON r.id = (${selectLatest('resume')})
    LEFT JOIN ${outbox}.audit p ON p.id = (${selectLatest('pause')})
    WHERE d.configured
      AND (p.id IS NULL OR p.id < r.id)`

  const { rows } = await executor.execute({ sql, repeatable: true }, options)
  return rows.map((row) => ({
    destination: text(row, 'name'),
    atMs: integer(row, 'at_ms'),
    pausedAtMs: integerOrNull(row, 'paused_at_ms') ?? integer(row, 'at_ms'),
  }))
}
