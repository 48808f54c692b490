import type { Route } from '../../core/model/route.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { readAllRows } from '../paging/large-results.js'
import { boolean, integer, integerOrNull, text, textOrNull } from '../shared/row.js'

/** The settings with which writers hand events to Debezium. */
export interface RecordedHandOver {
  readonly name: string
  /** This is null for the format `raw`. */
  readonly source: string | null
  readonly maxBytes: number
}

/** What the last migration recorded beside the destinations. */
export interface RecordedRouting {
  readonly routes: readonly Route[]
  readonly handOvers: readonly RecordedHandOver[]
  /** The threshold of the backlog age alarm, or null for the default. */
  readonly backlogAgeSeconds: number | null
}

/** Reads the routes, Debezium's settings and the alarm's threshold. The monitor's role may do that. */
export async function readRecordedRouting(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<RecordedRouting> {
  const outbox = (await engineOf(executor, options)).quoted(schema)
  const routesSql = `SELECT place, event_type, destination, skips
    FROM ${outbox}.routes
    ORDER BY place, destination`
  const routes = new Map<number, Route & { readonly to: readonly string[] }>()
  for (const row of await readAllRows(executor, { sql: routesSql, repeatable: true }, ['place', 'destination'], options)) {
    const place = integer(row, 'place')
    routes.set(place, {
      eventType: globOf(text(row, 'event_type')),
      to: [...(routes.get(place)?.to ?? []), text(row, 'destination')],
      onFailure: boolean(row, 'skips') ? 'skip' : 'block',
    })
  }

  const handOversSql = `SELECT name, source, max_bytes FROM ${outbox}.debezium_destinations`
  const { rows } = await executor.execute({ sql: handOversSql, repeatable: true }, options)
  return {
    routes: [...routes.values()],
    handOvers: rows.map((row) => ({
      name: text(row, 'name'),
      source: textOrNull(row, 'source'),
      maxBytes: integer(row, 'max_bytes'),
    })),
    backlogAgeSeconds: await readAlarmAge(executor, schema, options),
  }
}

/** Reads the digests of the last migration, by the path of their setting. A migration of an earlier release recorded none. */
export async function readSettingDigests(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<Readonly<Record<string, string>>> {
  const { quoted } = await engineOf(executor, options)
  const sql = `SELECT setting_digests FROM ${quoted(schema)}.meta`
  const [row] = (await executor.execute({ sql, repeatable: true }, options)).rows
  return JSON.parse((row && textOrNull(row, 'setting_digests')) ?? '{}') as Record<string, string>
}

export async function readAlarmAge(executor: SqlExecutor, schema: string, options?: SqlCallOptions): Promise<number | null> {
  const { quoted } = await engineOf(executor, options)
  const sql = `SELECT backlog_age_seconds FROM ${quoted(schema)}.meta`
  const [row] = (await executor.execute({ sql, repeatable: true }, options)).rows
  return row === undefined ? null : integerOrNull(row, 'backlog_age_seconds')
}

/** Converts a LIKE pattern back to the glob that it was made from. */
function globOf(pattern: string): string {
  return pattern.replaceAll(/\\(.)|[%_]/gs, (wildcard, escaped?: string) => escaped ?? (wildcard === '%' ? '*' : '?'))
}
