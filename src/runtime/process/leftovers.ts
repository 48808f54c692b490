// Finds out what a relay process has left undelivered.
import type { Backlog } from '../../core/model/backlog.js'
import type { ReplicationSlot } from '../../core/model/debezium.js'
import type { MetricName } from '../../core/ports/index.js'

/** The backlogs that a process is responsible for, at one moment. */
export interface Leftovers {
  readonly backlogs: readonly Backlog[]
  /** A single run should have delivered the events that are older than this. For a process that keeps running it is infinite. */
  readonly runSeconds: number
}

/** Counts the events that were left undelivered. Those that became due during the run are left to the next one. */
export function countWaiting({ backlogs, runSeconds }: Leftovers): number {
  return backlogs.reduce((sum, { configured, paused, due, retrying, ageSeconds }) => {
    if (!configured || paused !== null) return sum + due
    return sum + (ageSeconds > runSeconds ? Math.max(due, retrying) : retrying)
  }, 0)
}

/** Tells whether overdue events wait for nothing but another relay's lease. */
export function isWorthWaiting({ backlogs, runSeconds }: Leftovers): boolean {
  return backlogs.some(
    ({ configured, paused, ageSeconds, retrying, suspected, blockedKeys }) =>
      configured && paused === null && ageSeconds > runSeconds && retrying + suspected + blockedKeys === 0,
  )
}

/** These metrics are about events that are in no backlog. Nobody sees the metrics of a single run, so it reports them itself. */
const OBSTACLES: readonly (readonly [MetricName, string])[] = [
  ['LostEvents', 'events are in no queue and have no record of delivery. See "outbox doctor"'],
  ['RefusedRows', 'rows of an adopted table have not become events. See "outbox status"'],
  ['DebeziumLogDown', 'the records for Debezium do not reach the log of the database. See "outbox status"'],
]

/** Explains why events are not delivered although no backlog of the process shows them. */
export function findObstacles(
  servesNothing: boolean,
  measured: (name: MetricName) => number,
  slot: ReplicationSlot | null,
): readonly string[] {
  // A slot that is only inactive keeps the records until the connector reads it again.
  const losesRecords = slot !== null && slot.state !== 'active' && slot.state !== 'inactive'
  return [
    ...(servesNothing
      ? ['no destination of this file has been migrated. If it is current, run "outbox migrate --config" with it']
      : []),
    ...OBSTACLES.filter(([name]) => measured(name) > 0).map(([, text]) => text),
    ...(losesRecords ? [`Debezium's replication slot is ${slot.state}, so records do not reach Kafka. See "outbox status"`] : []),
  ]
}
