import { performance } from 'node:perf_hooks'
import { longestRequestTimeoutMs } from '../config/destinations.js'
import type { SettingValues, relaySettings } from '../config/settings.js'
import type { OutboxStore } from '../core/ports/index.js'
import type { RelayPassOptions } from '../core/relay/pass-options.js'
import { relayPass } from '../core/relay/relay-pass.js'
import type { RelayPassTotals } from '../core/relay/report.js'
import { createPublishers } from '../destinations/publishers.js'
import { deadlineAfter, earlierDeadline } from '../platform/deadline.js'
import { systemClock, systemRandom } from '../platform/system-clock.js'
import { withoutInstrumentation } from '../telemetry/tracing/api.js'
import type { RelayTracing } from '../telemetry/tracing/relay-tracing.js'
import type { JobContext, JobRun } from './job.js'

/** The time reserved at the end of a run for settling after the last request times out. */
export const END_OF_PASS_MS = 5_000

/** The relay's settings, excluding the database connection and scale-out, which the host manages. */
export type RelaySettings = Omit<
  SettingValues<typeof relaySettings>,
  'resourceArn' | 'secretArn' | 'database' | 'helperFunction' | 'maxHelpers'
>

export interface RelayRun extends JobRun {
  /** Whether to return as soon as nothing is due, regardless of the profile. */
  readonly drain: boolean
  /** The AWS account that the relay runs in, if it is known. */
  readonly account: string | undefined
  /** Replaces the job's store for this run so that the host can observe its claims. */
  readonly store?: OutboxStore
}

/** Returns a function that runs one relay pass. Its passes share their clients, so they must not overlap. */
export function createRelay(
  context: JobContext<RelaySettings>,
  tracing: RelayTracing,
  { limitsLargeSends }: Pick<RelayPassOptions, 'limitsLargeSends'> = {},
): (run: RelayRun) => Promise<RelayPassTotals> {
  const { settings, telemetry } = context
  const publishers = createPublishers({
    ...settings,
    store: context.store,
    source: settings.source ?? settings.installation,
  })
  const policy = { maxAttempts: settings.maxAttempts, baseMs: settings.retryBaseMs, capMs: settings.retryCapMs }

  const pass = async ({
    id,
    deadline: hardDeadline,
    drain,
    account,
    stop,
    store = context.store,
  }: RelayRun): Promise<RelayPassTotals> => {
    const passDeadline = deadlineAfter(systemClock, settings.passSeconds * 1000)
    const lastRequestDeadline = deadlineAfter(
      systemClock,
      hardDeadline.remainingMs() - longestRequestTimeoutMs(settings) - END_OF_PASS_MS,
    )

    const loopAtStart = performance.eventLoopUtilization()
    const openPublishers = await publishers.open(telemetry, account)

    // With `on-demand`, the missing destinations alarm only clears on an explicit 0. Emit the 0 right after
    // `publishers.open` so that any nonzero count lands in the same minute and takes precedence in the alarm's Maximum
    // statistic.
    if (settings.profile === 'on-demand') {
      telemetry.metric('DestinationsMissing', 0)
    }

    const totals = await relayPass({
      store,
      publishers: openPublishers,
      settings: { ...settings, profile: drain || settings.profile !== 'continuous' ? 'drain' : 'continuous', policy },
      clock: systemClock,
      random: systemRandom,
      telemetry,
      observer: await tracing.observer(),
      cpuShare: () => performance.eventLoopUtilization(loopAtStart).utilization,
      limitsLargeSends,
      relay: id,
      deadline: earlierDeadline(passDeadline, lastRequestDeadline),
      hardDeadline,
      stop,
    }).finally(() => publishers.close())

    telemetry.log('relay-pass-completed', { ...totals })
    return totals
  }

  return (run) => withoutInstrumentation(() => pass(run))
}
