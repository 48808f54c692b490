import type { SettingValues, cleanupSettings } from '../config/settings.js'
import { cleanupPass, type CleanupTotals } from '../core/relay/cleanup-pass.js'
import { deadlineAfter, unlessStopped } from '../platform/deadline.js'
import { systemClock } from '../platform/system-clock.js'
import type { JobContext, JobRun } from './job.js'

/** The time reserved for the last transaction so that a run that's out of time reports `behind` instead of failing. */
const LAST_TRANSACTION_MS = 10_000

export type CleanupSettings = Pick<
  SettingValues<typeof cleanupSettings>,
  'retentionSeconds' | 'failedRetentionSeconds' | 'cleanupRows'
>

/** Returns a function that deletes the events that are past retention. Runs may overlap. */
export function createCleanup(context: JobContext<CleanupSettings>): (run: JobRun) => Promise<CleanupTotals> {
  const { settings, store, telemetry } = context
  const { retentionSeconds, failedRetentionSeconds, cleanupRows: maxRows } = settings

  return async ({ id, deadline: hardDeadline, stop }) => {
    const deadline = unlessStopped(deadlineAfter(systemClock, hardDeadline.remainingMs() - LAST_TRANSACTION_MS), stop)
    const totals = await cleanupPass({
      store,
      id,
      retentionSeconds,
      failedRetentionSeconds,
      maxRows,
      telemetry,
      clock: systemClock,
      deadline,
      hardDeadline,
    })

    telemetry.log('cleanup-completed', { ...totals })
    return totals
  }
}
