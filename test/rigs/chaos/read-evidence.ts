import type { PlainSql } from '../../../src/local/server/contract.js'
import { entryName } from '../ledger/ledger.js'
import type { ChaosSql } from './engine/sql.js'
import type { CommittedEvent, CountReading, Delivery, Evidence, Left, SettledEvent } from './evidence.js'

/** A plain connection to the database, into which no fault is injected, and its SQL dialect. */
export interface ChaosDatabase {
  readonly sql: ChaosSql
  /** Rows of one statement; counts are numbers. */
  readonly query: <Row extends object>(sql: string) => Promise<readonly Row[]>
}

export function chaosDatabase(database: PlainSql, sql: ChaosSql): ChaosDatabase {
  const number = (value: unknown) => (typeof value === 'bigint' ? Number(value) : value)
  return {
    sql,
    query: async <Row extends object>(text: string) =>
      (await database.query<Row>(text)).map(
        (row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [name, number(value)])) as Row,
      ),
  }
}

type FromDatabase = Pick<
  Evidence,
  'committed' | 'applied' | 'recorded' | 'deliveries' | 'failed' | 'abandoned' | 'released' | 'settled' | 'deleted' | 'left'
>

/** Reads what the database knows, once nothing changes any more. */
export async function readDatabase({ query, sql }: ChaosDatabase): Promise<FromDatabase> {
  await query(sql.gather)
  const claimedMs = (time: string) =>
    `(SELECT ${sql.ms(`max(c.${time})`)} FROM chaos.claimed c WHERE c.event_id = x.event_id AND c.destination = x.destination AND c.taken_at <= x.at)`
  const committed = await query<CommittedEvent>(
    `SELECT w.event_id AS id, COALESCE(q.destination, 'nowhere') AS destination, w.ordering_key AS "key", w.nr, w.scheduled,
            ${sql.committedUs} AS "committedUs", COALESCE(q.skips, 0) AS skips, COALESCE(q.rerouted, 0) AS rerouted
       FROM chaos.written w
       LEFT JOIN (SELECT event_id, destination, max(skips) AS skips, min(rerouted) AS rerouted FROM chaos.queued GROUP BY event_id, destination) q
         ON q.event_id = w.event_id`,
  )
  const settled = await query<SettledEvent>(
    `SELECT x.event_id AS id, x.destination, ${sql.ms('x.at')} AS "atMs", x.failed, x.charged, x.attempts, x.code,
            ${claimedMs('at')} AS "claimedMs", ${sql.ms('x.tried_at')} AS "triedMs" FROM chaos.settled x ORDER BY x.nr`,
  )
  const deliveries = await query<Delivery>(
    `SELECT x.event_id AS id, x.destination, ${sql.ms('x.at')} AS "atMs", ${claimedMs('taken_at')} AS "claimedMs" FROM chaos.receipts x
      WHERE x.outcome = 'delivered' ORDER BY x.at`,
  )
  const recorded = await query<{ id: string; destination: string; times: number }>(
    `SELECT event_id AS id, destination, count(DISTINCT COALESCE(CAST(replay_id AS char(36)), '')) AS times
       FROM chaos.receipts WHERE outcome = 'delivered' GROUP BY event_id, destination`,
  )
  const applied = await query<{ place: string; replay_id: string; times: number }>(
    'SELECT place, replay_id, count(*) AS times FROM chaos.applied GROUP BY place, replay_id',
  )
  const places = async (text: string) => {
    const rows = await query<{ id: string; destination: string }>(text)
    return new Set(rows.map(({ id, destination }) => entryName(id, destination)))
  }
  const [cleanup] = await query<{ deleted: number }>('SELECT count(*) AS deleted FROM chaos.deleted')
  const released = await query<{ id: string }>(sql.released)
  const [left] = await query<Left>(
    `SELECT (SELECT count(*) FROM outbox.queue WHERE next_at <= CURRENT_TIMESTAMP(3)) AS ready,
            (SELECT count(*) FROM outbox.queue WHERE next_at > CURRENT_TIMESTAMP(3)) AS waiting,
            (SELECT count(*) FROM outbox.queue WHERE next_at IS NULL AND failed_at IS NULL) AS parked,
            (SELECT count(*) FROM outbox.queue WHERE failed_at IS NOT NULL AND ordering_key IS NOT NULL AND NOT skips) AS blocking,
            (SELECT count(*) FROM outbox.leases WHERE ${sql.holds}) AS leased,
            (SELECT count(*) FROM outbox.events e WHERE NOT EXISTS (SELECT 1 FROM outbox.queue q WHERE q.event_id = e.id)
                AND NOT EXISTS (SELECT 1 FROM outbox.receipts r WHERE r.event_id = e.id)) AS "inNoState",
            (SELECT count(*) FROM outbox.queue q JOIN outbox.receipts r ON r.event_id = q.event_id AND r.destination = q.destination
              WHERE q.replay_id IS NULL AND r.replay_id IS NULL AND r.outcome = 'delivered'
                AND NOT EXISTS (SELECT 1 FROM chaos.queued c WHERE c.event_id = q.event_id AND c.rerouted = 1)) AS "inTwoStates"`,
  )
  return {
    committed,
    settled,
    deliveries,
    applied: new Map(applied.map(({ place, replay_id: replayId, times }) => [`${place} ${replayId}`, times])),
    recorded: new Map(recorded.map(({ id, destination, times }) => [entryName(id, destination), times])),
    failed: await places('SELECT event_id AS id, destination FROM outbox.queue WHERE failed_at IS NOT NULL'),
    abandoned: await places(`SELECT event_id AS id, destination FROM chaos.receipts WHERE outcome IN ('discarded', 'rerouted')`),
    released: new Set(released.map(({ id }) => id)),
    deleted: cleanup!.deleted,
    left: left!,
  }
}

/** What the database saw of what the relays count. */
export async function readCounts({ query }: ChaosDatabase, counted: (name: string) => number): Promise<readonly CountReading[]> {
  const [row] = await query<Record<string, number>>(
    `SELECT (SELECT count(*) FROM chaos.receipts WHERE outcome = 'delivered') AS "DeliveryLatency",
            (SELECT count(*) FROM chaos.settled WHERE NOT failed) AS "Retried"`,
  )
  return Object.entries(row!).map(([name, happened]) => ({ name, counted: counted(name), happened }))
}

/** What the monitor's gauges must say at this moment, added up over all destinations: from the view that people read. */
export async function readGauges({ query, sql }: ChaosDatabase): Promise<Readonly<Record<string, number>>> {
  const [row] = await query<Record<string, number>>(
    `WITH seen AS (
       SELECT s.destination, s.status, s.due_at, q.acknowledged, q.crashes, COALESCE(d.configured, false) AS configured
         FROM outbox.status s JOIN outbox.queue q ON q.event_id = s.id AND q.destination = s.destination
         LEFT JOIN outbox.destinations d ON d.name = s.destination),
     ages AS (
       SELECT configured, ${sql.secondsSince('min(due_at)')} AS age FROM seen
        WHERE status = 'pending' AND NOT acknowledged GROUP BY configured, destination)
     SELECT (SELECT count(*) FROM seen WHERE status = 'pending' AND NOT acknowledged) AS "BacklogDepth",
            (SELECT coalesce(sum(age), 0) FROM ages WHERE configured) AS "BacklogAge",
            (SELECT coalesce(max(age), 0) FROM ages WHERE NOT configured) AS "UnroutedAge",
            (SELECT count(*) FROM seen WHERE status = 'failed' AND NOT acknowledged) AS "FailedEvents",
            (SELECT count(*) FROM seen WHERE crashes > 2 AND NOT acknowledged) AS "SuspectedEvents"`,
  )
  return row!
}
