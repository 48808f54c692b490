import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { integer, text } from '../shared/row.js'
import type { SqlDialect } from '../shared/dialect.js'

/** Describes the recent throughput of one destination. */
export interface DestinationTraffic {
  readonly destination: string
  /** Both rates are averages over the last five minutes. */
  readonly writtenPerMinute: number
  readonly deliveredPerMinute: number
  /** The same rates over the last ten seconds. */
  readonly current: { readonly writtenPerMinute: number; readonly deliveredPerMinute: number }
  /** Number of deliveries in each of the last 60 minutes, oldest first. */
  readonly deliveredByMinute: readonly number[]
}

export interface Traffic {
  readonly destinations: readonly DestinationTraffic[]
  /** Lists the five most frequent types and keys among the newest events. `of` is the size of that sample. */
  readonly busiest: {
    readonly of: number
    readonly types: readonly { readonly name: string; readonly events: number }[]
    readonly keys: readonly { readonly name: string; readonly events: number }[]
  }
}

/**
 * Measures how many events were written and delivered lately.
 *
 * @example
 * const { destinations, busiest } = await readTraffic(database, 'outbox')
 */
export async function readTraffic(executor: SqlExecutor, schema: string, options?: SqlCallOptions): Promise<Traffic> {
  const { quoted, dialect } = await engineOf(executor, options)
  const sql = trafficSql(quoted(schema), dialect)
  const rows = (await executor.execute({ sql, repeatable: true }, options)).rows.map((row) => ({
    what: text(row, 'what'),
    name: text(row, 'name'),
    minute: integer(row, 'minute'),
    events: integer(row, 'events'),
  }))
  const rowsOf = (what: string, name?: string) => rows.filter((row) => row.what === what && (name ?? row.name) === row.name)
  const busiest = (what: string) => rowsOf(what).map(({ name, events }) => ({ name, events }))
  const names = [...new Set([...rowsOf('written'), ...rowsOf('delivered')].map(({ name }) => name))].sort()
  return {
    destinations: names.map((name) => {
      const deliveredByMinute = Array.from({ length: 60 }, () => 0)
      for (const { minute, events } of rowsOf('delivered', name)) deliveredByMinute[59 - minute] = events
      const currentRate = (what: string): number =>
        (sum(rowsOf(what, name).map(({ events }) => events)) * 60) / secondsForCurrentRates
      return {
        destination: name,
        writtenPerMinute: sum(rowsOf('written', name).map(({ events }) => events)) / minutesForRates,
        deliveredPerMinute: sum(deliveredByMinute.slice(-minutesForRates)) / minutesForRates,
        current: { writtenPerMinute: currentRate('just written'), deliveredPerMinute: currentRate('just delivered') },
        deliveredByMinute,
      }
    }),
    busiest: { of: sum(rowsOf('newest').map(({ events }) => events)), types: busiest('type'), keys: busiest('key') },
  }
}

const minutesForRates = 5
const secondsForCurrentRates = 10
const sampleSize = 10_000
/** Writers can name any number of destinations that do not exist. */
const maxWrittenDestinations = 500
const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0)

function trafficSql(outbox: string, { secondsAgo, minutesSince }: SqlDialect): string {
  const justNow = secondsAgo(secondsForCurrentRates)
  // A settlement records its deliveries some microseconds apart, so the last ones may be in the future.
  const minute = `GREATEST(0, ${minutesSince('r.at')})`
  return `WITH candidates AS (
      (
        SELECT q.event_id, q.seq, q.event_type, q.ordering_key
        FROM ${outbox}.queue q
        ORDER BY q.seq DESC
        LIMIT ${sampleSize}
      )
      UNION ALL
      (
        SELECT r.event_id, r.seq, r.event_type, r.ordering_key
        FROM ${outbox}.receipts r
        ORDER BY r.at DESC
        LIMIT ${sampleSize}
      )
    ),
    newest AS (
      SELECT MAX(c.event_type) AS event_type, MAX(c.ordering_key) AS ordering_key
      FROM candidates c
      WHERE c.event_type IS NOT NULL
      GROUP BY c.event_id
      ORDER BY COALESCE(MIN(c.seq), 0) DESC
      LIMIT ${sampleSize}
    )
    SELECT 'written' AS what, d.name, 0 AS minute, 0 AS events
    FROM ${outbox}.destinations d
    WHERE d.configured
    UNION ALL
    ${writtenSince('written', outbox, secondsAgo(60 * minutesForRates))}
    UNION ALL
    ${writtenSince('just written', outbox, justNow)}
    UNION ALL
    SELECT 'just delivered', r.destination, 0, COUNT(*)
    FROM ${outbox}.receipts r
    WHERE r.at > ${justNow}
      AND r.outcome = 'delivered'
    GROUP BY r.destination
    UNION ALL
    SELECT 'delivered', r.destination, ${minute}, COUNT(*)
    FROM ${outbox}.receipts r
    WHERE r.at > ${secondsAgo(3600)}
      AND r.outcome = 'delivered'
    GROUP BY r.destination, ${minute}
    UNION ALL
    SELECT 'newest', '', 0, COUNT(*)
    FROM newest
    UNION ALL
    ${mostFrequent('type', 'event_type')}
    UNION ALL
    ${mostFrequent('key', 'ordering_key')}`
}

/**
 * Finds recent events through the queues and the receipts, because `events` has no index by time alone, and a service's own ids
 * say nothing about time. The scalar subquery makes each read of `events` a lookup by primary key.
 */
function writtenSince(label: string, outbox: string, since: string): string {
  return `(SELECT '${label}', w.destination, 0, COUNT(*)
    FROM (
      SELECT q.event_id, q.destination
      FROM ${outbox}.queue q
      WHERE q.due_at >= ${since}
      UNION
      SELECT r.event_id, r.destination
      FROM ${outbox}.receipts r
      WHERE r.at >= ${since}
        AND r.outcome <> 'rerouted'
    ) w
    WHERE (SELECT e.created_at FROM ${outbox}.events e WHERE e.id = w.event_id) >= ${since}
    GROUP BY w.destination
    ORDER BY COUNT(*) DESC
    LIMIT ${maxWrittenDestinations})`
}

function mostFrequent(label: string, column: string): string {
  return `(SELECT '${label}', n.${column}, 0, COUNT(*)
    FROM newest n
    WHERE n.${column} IS NOT NULL
    GROUP BY n.${column}
    ORDER BY COUNT(*) DESC, n.${column}
    LIMIT 5)`
}
