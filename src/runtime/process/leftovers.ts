// Determines what a relay process left undelivered.
import type { Backlog } from '../../core/model/backlog.js'
import type { ReplicationSlot } from '../../core/model/debezium.js'
import type { MetricName } from '../../core/ports/index.js'

/** A snapshot of the backlogs that a process is responsible for. */
export interface Leftovers {
  readonly backlogs: readonly Backlog[]
  /**
   * The time since a `once` run started. Older events should have been delivered. `Infinity` for a long-running
   * process.
   */
  readonly runSeconds: number
}

/** Counts undelivered events. Events that became due during the run are left for the next run. */
export function countWaiting({ backlogs, runSeconds }: Leftovers): number {
  return backlogs.reduce((sum, { configured, paused, due, retrying, ageSeconds }) => {
    if (!configured || paused !== null) {
      return sum + due
    }
    return sum + (ageSeconds > runSeconds ? Math.max(due, retrying) : retrying)
  }, 0)
}

/** Returns whether overdue events are blocked only by another relay's lease. */
export function isWorthWaiting({ backlogs, runSeconds }: Leftovers): boolean {
  return backlogs.some(
    ({ configured, paused, ageSeconds, retrying, suspected, blockedKeys }) =>
      configured && paused === null && ageSeconds > runSeconds && retrying + suspected + blockedKeys === 0,
  )
}

/**
 * Metrics for problems that don't appear in a backlog. With `once`, metrics aren't scraped, so the result includes
 * these instead.
 */
const OBSTACLES: readonly (readonly [MetricName, string])[] = [
  ['LostEvents', 'some events are not in any queue and have no delivery record. See "outbox doctor"'],
  ['MissedEvents', 'a consumer missed delivered events or cannot be checked. See "outbox status"'],
  ['RefusedRows', 'some rows in an adopted table were not converted to events. See "outbox status"'],
  ['DebeziumLogDown', 'records for Debezium are not being written to the database log. See "outbox status"'],
]

/** Lists delivery problems that don't appear in the process's backlogs. */
export function findObstacles(
  servesNothing: boolean,
  getMetric: (name: MetricName) => number,
  slot: ReplicationSlot | null,
): readonly string[] {
  const obstacles: string[] = []
  if (servesNothing) {
    obstacles.push(
      'none of the destinations in this file has been migrated. If the file is up to date, apply it using "outbox migrate --config"',
    )
  }

  for (const [name, text] of OBSTACLES) {
    if (getMetric(name) > 0) {
      obstacles.push(text)
    }
  }

  // An inactive slot doesn't lose records. It retains them until the connector reconnects.
  const losesRecords = slot !== null && slot.state !== 'active' && slot.state !== 'inactive'
  if (losesRecords) {
    obstacles.push(
      `Debezium's replication slot is ${slot.state}, so records are not reaching Kafka. See "outbox status"`,
    )
  }

  return obstacles
}
