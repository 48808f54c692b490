// A renamed destination's old row points to its new name until the old name is reused. After that, the audit log holds
// the mapping.
import { randomUUID } from 'node:crypto'
import { deploymentActor } from '../../core/model/backlog.js'
import type { EarlierRenames } from '../../core/model/former-name.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { detectEngineName } from '../shared/engine-name.js'
import { integer, text } from '../shared/row.js'

/** The audit log action for reusing a former destination name. Later releases read it, so it must not change. */
export const REUSE_NAME = 'reuse-name'

/** `renames` maps all former names to their current ones. */
export async function recordEarlierRenames(
  executor: SqlExecutor,
  schema: string,
  renames: ReadonlyMap<string, string>,
  options?: SqlCallOptions,
): Promise<void> {
  const { quoted, dialect } = await resolveEngine(executor, options)
  const [events, none] =
    (await detectEngineName(executor, options)) === 'mysql' ? ['events', '0'] : ['event_ids', `'{}'`]
  const sql = `INSERT INTO ${quoted(schema)}.audit (actor, action, reason, filter, request, ${events})
    SELECT :actor, '${REUSE_NAME}', 'A former name is used again', CAST(:filter AS json), ${dialect.eventId(':request')}, ${none}
    FROM ${quoted(schema)}.meta
    WHERE NOT EXISTS (SELECT 1 FROM ${quoted(schema)}.audit a WHERE a.request = ${dialect.eventId(':request')})`

  const filter = JSON.stringify({ renames: Object.fromEntries(renames) })
  await executor.execute(
    { sql, parameters: { actor: deploymentActor, filter, request: randomUUID() }, repeatable: true },
    options,
  )
}

export async function readEarlierRenames(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<readonly EarlierRenames[]> {
  const { quoted, dialect } = await resolveEngine(executor, options)
  const sql = `SELECT ${dialect.milliseconds('a.at', 'at_ms')}, ${dialect.asText('a.filter')} AS names
    FROM ${quoted(schema)}.audit a
    WHERE a.action = '${REUSE_NAME}'
    ORDER BY a.id`

  return (await executor.execute({ sql, repeatable: true }, options)).rows.map((row) => {
    const { renames } = JSON.parse(text(row, 'names')) as { readonly renames: Readonly<Record<string, string>> }
    return { untilMs: integer(row, 'at_ms'), renames: new Map(Object.entries(renames)) }
  })
}
