// Fills an outbox with ten days of delivered events, so that every kind of search has nonmatching rows to skip.
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { DESTINATION, buildSeriesSql } from '../../test/support/load/workload.js'
import type { Query } from './outboxes.js'

export const HOUR_SECONDS = 3600
export const DAY_SECONDS = 24 * HOUR_SECONDS
const PAGE_EVENTS = 20_000

interface Period {
  /** The fraction of all events written in this period. */
  readonly share: number
  readonly fromSecondsAgo: number
  readonly untilSecondsAgo: number
  readonly eventType?: string
  readonly destination?: string
  readonly outcome?: 'discarded'
  readonly errorCode?: string
  readonly isReplayed?: true
}

const days = (from: number, until: number) => ({
  fromSecondsAgo: from * DAY_SECONDS,
  untilSecondsAgo: until * DAY_SECONDS,
})

const periods: readonly Period[] = [
  { share: 0.1, ...days(10, 9), isReplayed: true },
  { share: 0.05, ...days(9, 8) },
  { share: 0.05, ...days(6, 5), eventType: 'Retired', destination: 'former', errorCode: 'Timeout' },
  { share: 0.02, ...days(5, 4), outcome: 'discarded', errorCode: 'Rejected' },
  { share: 0.28, ...days(4, 0.1) },
  { share: 0.5, fromSecondsAgo: HOUR_SECONDS, untilSecondsAgo: 0 },
]

/** These few events do not grow with the history. */
const rare: Period = {
  share: 0,
  ...days(3, 2),
  eventType: 'Rare',
  destination: 'quiet',
  outcome: 'discarded',
  errorCode: 'Rare',
}

/** Returns a function that grows the history to a given size. The periods are fixed, so the event rate increases. */
export function createHistory(engine: EngineName, query: Query): (events: number) => Promise<void> {
  let storedCount = 0

  const add = async (period: Period, count: number): Promise<void> => {
    const { eventType = 'OrderCreated', destination = DESTINATION, outcome = 'delivered', errorCode } = period
    const startMs = Date.now() - 1000 * period.fromSecondsAgo
    const stepMs = (1000 * (period.fromSecondsAgo - period.untilSecondsAgo)) / count

    for (let done = 0; done < count; done += PAGE_EVENTS) {
      const rows = buildSeriesSql(engine, Math.min(PAGE_EVENTS, count - done))
      const seq = `(n + ${storedCount + done})`
      const ms = `(${startMs} + (n + ${done}) * ${stepMs.toFixed(6)})`
      const buildTimestampSql = (offsetMs = 0): string =>
        engine === 'mysql'
          ? `TIMESTAMP '1970-01-01 00:00:00' + INTERVAL ROUND((${ms} + ${offsetMs}) * 1000) MICROSECOND`
          : `to_timestamp(CAST(${ms} + ${offsetMs} AS double precision) / 1000)`

      // These IDs increase over time, like UUIDv7, and sort before the IDs of queued events.
      const digits = `CONCAT('00', LPAD(CONCAT(FLOOR(${ms})), 14, '0'), LPAD(CONCAT(${seq}), 16, '0'))`
      const id = engine === 'mysql' ? digits : `CAST(${digits} AS uuid)`
      const key = `CASE WHEN n % 10 = 0 THEN 'hot' END`

      const addReceipts = (time: string) =>
        query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, error_code, seq, event_type, ordering_key)
          SELECT ${id}, '${destination}', ${time}, '${outcome}', 1, NULLIF('${errorCode ?? ''}', ''), ${seq}, '${eventType}', ${key}
          FROM ${rows}`)

      await query(`INSERT INTO outbox.events (id, event_type, aggregate_id, ordering_key, payload, created_at)
        SELECT ${id}, '${eventType}', CASE WHEN n % 100 = 0 THEN CONCAT('order-', ${seq}) END, ${key}, '{}', ${buildTimestampSql()}
        FROM ${rows}`)
      await addReceipts(buildTimestampSql())
      if (period.isReplayed) {
        await addReceipts(buildTimestampSql(5000 * DAY_SECONDS))
      }
    }
    storedCount += count
  }

  let size = 0
  return async (events) => {
    for (const period of periods) {
      await add(period, Math.round(period.share * (events - size)))
    }
    if (size === 0) {
      await add(rare, 3)
    }

    size = events
    await query(`${engine === 'mysql' ? 'ANALYZE TABLE' : 'ANALYZE'} outbox.events, outbox.receipts, outbox.queue`)
  }
}
