import { areCountsLimited, type Backlog, isBacklogDeep, secondsForCurrentRates } from '../../core/model/backlog.js'
import type { DestinationTraffic } from '../../store/monitor/traffic.js'
import type { DeliveryState } from './delivery-state.js'
import { findRecovery } from './recovery.js'

/** A destination's write and delivery rates, in events per minute. */
export interface Throughput {
  readonly written: number
  readonly delivered: number
  /** The estimated time to drain. It's 0 if there's no backlog, or null if the backlog isn't shrinking. */
  readonly secondsLeft: number | null
  /** Set if events are blocked by a failed event. They won't drain automatically, so `secondsLeft` excludes them. */
  readonly isBlocked?: true
  /** Set if the backlog was too large to count, which makes `secondsLeft` a lower bound. */
  readonly isPartial?: true
}

export interface DestinationThroughput extends Throughput {
  readonly destination: string
}

/** A destination's traffic, adjusted for its state. */
interface CurrentTraffic extends DestinationTraffic {
  /** Set if delivery has only just restarted, so the rate is too unsteady for an estimate. */
  readonly isStarting?: true
}

/** The minimum write rate for reporting a growing backlog. A lighter load can't be the cause. */
const MIN_LOAD_PER_MINUTE = 60
/** The minimum event age that counts as a backlog. Shorter waits are normal and too brief to estimate a drain time. */
const MIN_BACKLOG_SECONDS = 10

/** Returns the current rates if there is a backlog, and otherwise the averages of the last five minutes. */
export function computeThroughput(
  traffic: CurrentTraffic,
  { due, ageSeconds }: Pick<Backlog, 'due' | 'ageSeconds'>,
): Throughput {
  if (due === 0 || ageSeconds < MIN_BACKLOG_SECONDS) {
    return {
      written: roundRate(traffic.writtenPerMinute),
      delivered: roundRate(traffic.deliveredPerMinute),
      secondsLeft: 0,
    }
  }

  // Use the current rate because a longer average would include the burst or outage that caused the backlog.
  const written = traffic.current.writtenPerMinute
  const delivered = traffic.current.deliveredPerMinute
  const drainPerMinute = delivered - written

  return {
    written: roundRate(written),
    delivered: roundRate(delivered),
    secondsLeft: drainPerMinute > 0 && traffic.isStarting !== true ? (due / drainPerMinute) * 60 : null,
  }
}

/** Returns each destination's traffic, with the best estimate of its current delivery rate. */
export function listTraffic(state: DeliveryState): readonly CurrentTraffic[] {
  const { traffic, destinations, nowMs } = state
  return traffic.destinations.map((rates) => {
    const { destination, current, deliveredByMinute } = rates
    const withRate = (deliveredPerMinute: number): CurrentTraffic => ({
      ...rates,
      current: { ...current, deliveredPerMinute },
    })

    // Just after a recovery, exclude the time when delivery was stopped.
    const recovery = findRecovery(state, destination)
    const windowMs = 1000 * secondsForCurrentRates
    if (recovery !== undefined && nowMs - recovery.atMs < windowMs) {
      const stoppedMs = recovery.atMs - Math.max(recovery.stoppedAtMs, nowMs - windowMs)
      const rate = (current.deliveredPerMinute * windowMs) / Math.max(1000, windowMs - stoppedMs)
      return { ...withRate(rate), isStarting: true }
    }

    // Fall back to the last minute because a slow destination may not have completed a request in the last few seconds.
    const backlog = destinations.find((entry) => entry.destination === destination)
    const isStopped = backlog !== undefined && (backlog.paused !== null || backlog.retrying >= backlog.due)
    return current.deliveredPerMinute > 0 || isStopped ? rates : withRate(deliveredByMinute.at(-1) ?? 0)
  })
}

/** Returns the throughput of each destination that is configured or has had traffic. */
export function computeDestinationThroughputs(state: DeliveryState): readonly DestinationThroughput[] {
  const { destinations, causes, nowMs } = state
  const partial = areCountsLimited(destinations) && ({ isPartial: true } as const)
  return listTraffic(state).map((rates) => {
    const { destination } = rates
    const destinationCauses = causes.filter((cause) => cause.destination === destination)
    if (!destinationCauses.some(({ failed, behind }) => failed && behind > 0)) {
      const backlog = destinations.find((entry) => entry.destination === destination)
      return { destination, ...computeThroughput(rates, backlog ?? { due: 0, ageSeconds: 0 }), ...partial }
    }

    const unblockedCauses = destinationCauses.filter(({ failed }) => !failed)
    const due = unblockedCauses.reduce((sum, { events, behind }) => sum + events + behind, 0)
    const ageSeconds = Math.max(0, ...unblockedCauses.map(({ oldestMs }) => (nowMs - oldestMs) / 1000))
    return {
      destination,
      ...computeThroughput(rates, { due, ageSeconds }),
      isBlocked: true,
      ...(isBacklogDeep(destinations) && { isPartial: true }),
    }
  })
}

/**
 * Returns the throughput of the queue that will drain last. Queues drain independently, so their rates can't be summed.
 */
export function findSlowestThroughput(throughputs: readonly Throughput[]): Throughput | undefined {
  const rank = ({ secondsLeft, written, delivered, isBlocked }: Throughput): number => {
    if (secondsLeft === null) {
      return written > delivered ? Infinity : Number.MAX_VALUE
    }
    return secondsLeft === 0 && isBlocked ? Number.MIN_VALUE : secondsLeft
  }
  return throughputs.reduce<Throughput | undefined>(
    (slowest, throughput) => (slowest === undefined || rank(throughput) > rank(slowest) ? throughput : slowest),
    undefined,
  )
}

/** Returns whether events are being written faster than they're delivered. */
export function isGrowing({ written, delivered, secondsLeft }: Throughput): boolean {
  return secondsLeft === null && written > delivered && written >= MIN_LOAD_PER_MINUTE
}

/** Returns whether the whole backlog will be delivered before a change to its bottleneck could help. */
export function isAboutToClear(throughput: Throughput | null): boolean {
  const secondsLeft = throughput?.secondsLeft ?? 0
  return secondsLeft > 0 && secondsLeft < 60 && throughput?.isPartial !== true
}

function roundRate(perMinute: number): number {
  return perMinute < 10 ? Number(perMinute.toFixed(1)) : Math.round(perMinute)
}
