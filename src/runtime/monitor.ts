import type { Backlog } from '../core/model/backlog.js'
import { checkHorizon } from '../core/relay/check-horizon.js'
import { measureBacklog } from '../core/relay/measure-backlog.js'
import type { JobContext, JobRun } from './job.js'

interface MonitorSettings {
  readonly installation: string
  /** A relay process leaves this out, because its alert rule covers every destination that the database has. */
  readonly deployedDestinations?: readonly string[] | null
}

/** Returns a function that measures the backlog, looks for long transactions, and emits their metrics. */
export function createMonitor({
  store,
  telemetry,
  settings,
}: JobContext<MonitorSettings>): (run: JobRun) => Promise<readonly Backlog[]> {
  return async ({ deadline }) => {
    const backlogs = await measureBacklog({ store, telemetry, deadline, deployedDestinations: settings.deployedDestinations })
    await checkHorizon(store, telemetry, deadline)
    return backlogs
  }
}
