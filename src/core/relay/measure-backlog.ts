import type { Backlog } from '../model/backlog.js'
import type { Deadline } from '../model/deadline.js'
import type { OutboxStore, Telemetry } from '../ports/index.js'

/**
 * Measures the backlog of each destination and emits its metrics. A metric that has an alarm is emitted even when it is 0,
 * because missing data means that the monitor is down.
 *
 * @throws SqlError if the database is unavailable. Nothing is emitted then, which the alarms treat as breaching.
 *
 * @example
 * await measureBacklog({ store, telemetry, deadline })
 */
export async function measureBacklog(options: {
  readonly store: Pick<OutboxStore, 'backlog'>
  readonly telemetry: Telemetry
  readonly deadline: Deadline
  /** The destinations that have a relay and a backlog alarm. By default these are all that the database has. */
  readonly deployedDestinations?: readonly string[] | null | undefined
}): Promise<readonly Backlog[]> {
  const { store, telemetry, deadline } = options
  const backlogs = await store.backlog({ deadline })
  for (const { destination, ageSeconds } of backlogs.filter(({ configured }) => configured)) {
    telemetry.metric('BacklogAge', ageSeconds, { destination })
  }
  // These events wait until they get a route or their destination is configured again.
  const unrouted = backlogs.filter(({ configured }) => !configured)
  // After a rollback, or a migration without its deployment, the database can route to a destination that has no alarm.
  for (const backlog of backlogs) {
    const { configured, destination } = backlog
    if (!configured || options.deployedDestinations?.includes(destination) !== false) continue
    unrouted.push(backlog)
    const problem = 'the deployed relay does not have it, so its events wait. Deploy it, or run the migration without it'
    telemetry.log('configuration-drift', { destination, problem })
  }
  telemetry.metric('UnroutedAge', Math.max(0, ...unrouted.map(({ ageSeconds }) => ageSeconds)))
  const total = (what: 'due' | 'failed' | 'suspected') => backlogs.reduce((sum, backlog) => sum + backlog[what], 0)
  telemetry.metric('FailedEvents', total('failed'))
  telemetry.metric('SuspectedEvents', total('suspected'))
  if (total('due') > 0) telemetry.metric('BacklogDepth', total('due'))
  return backlogs
}
