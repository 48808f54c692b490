import { areCountsLimited, type Backlog, isDeep } from '../../core/model/backlog.js'
import type { DestinationTraffic } from '../../store/monitor/traffic.js'
import type { DeliveryState } from './delivery-state.js'

/** The events a minute that are written for a destination and delivered to it. */
export interface Throughput {
  readonly written: number
  readonly delivered: number
  /** The time until the backlog has drained. It is 0 without a backlog, and null if the backlog does not shrink. */
  readonly secondsLeft: number | null
  /** This is present if events wait behind a failed one. They never drain by themselves, so `secondsLeft` leaves them out. */
  readonly isBlocked?: true
  /** This is present if the backlog was too large to count, so that `secondsLeft` is a lower bound. */
  readonly isPartial?: true
}

export interface DestinationThroughput extends Throughput {
  readonly destination: string
}

/** Fewer events a minute are no load, so a backlog of them has another cause. */
const minLoadPerMinute = 60
/** Events that have waited for less than this are ordinary traffic, and too young for the current rates to predict. */
const minBacklogSeconds = 10

/** Returns the current rates if there is a backlog, and otherwise the averages of the last five minutes. */
export function throughputOf(traffic: DestinationTraffic, { due, ageSeconds }: Pick<Backlog, 'due' | 'ageSeconds'>): Throughput {
  if (due === 0 || ageSeconds < minBacklogSeconds) {
    return { written: rounded(traffic.writtenPerMinute), delivered: rounded(traffic.deliveredPerMinute), secondsLeft: 0 }
  }
  // An average over minutes would still count the burst that made the backlog, and the outage before it began to drain.
  const written = traffic.current.writtenPerMinute
  // A slow destination may not have completed a request in the last seconds.
  const lastMinute = traffic.deliveredByMinute.at(-1) ?? 0
  const delivered = traffic.current.deliveredPerMinute > 0 ? traffic.current.deliveredPerMinute : lastMinute
  const gained = delivered - written
  return { written: rounded(written), delivered: rounded(delivered), secondsLeft: gained > 0 ? (due / gained) * 60 : null }
}

/** Returns the throughput of each destination that is configured or has had traffic. */
export function throughputsOf({ traffic, destinations, causes, nowMs }: DeliveryState): readonly DestinationThroughput[] {
  const partial = areCountsLimited(destinations) && ({ isPartial: true } as const)
  return traffic.destinations.map((rates) => {
    const { destination } = rates
    const own = causes.filter((cause) => cause.destination === destination)
    if (!own.some(({ failed, behind }) => failed && behind > 0)) {
      const backlog = destinations.find((one) => one.destination === destination)
      return { destination, ...throughputOf(rates, backlog ?? { due: 0, ageSeconds: 0 }), ...partial }
    }
    const free = own.filter(({ failed }) => !failed)
    const due = free.reduce((sum, { events, behind }) => sum + events + behind, 0)
    const ageSeconds = Math.max(0, ...free.map(({ oldestMs }) => (nowMs - oldestMs) / 1000))
    return {
      destination,
      ...throughputOf(rates, { due, ageSeconds }),
      isBlocked: true,
      ...(isDeep(destinations) && { isPartial: true }),
    }
  })
}

/** Returns the throughput of the queue that drains last. Queues drain side by side, so their rates cannot be added up. */
export function slowestOf(throughputs: readonly Throughput[]): Throughput | undefined {
  const rank = ({ secondsLeft, written, delivered, isBlocked }: Throughput): number => {
    if (secondsLeft === null) return written > delivered ? Infinity : Number.MAX_VALUE
    return secondsLeft === 0 && isBlocked ? Number.MIN_VALUE : secondsLeft
  }
  return throughputs.reduce<Throughput | undefined>(
    (slowest, one) => (slowest === undefined || rank(one) > rank(slowest) ? one : slowest),
    undefined,
  )
}

/** Tells whether events are written faster than they are delivered. */
export function isGrowing({ written, delivered, secondsLeft }: Throughput): boolean {
  return secondsLeft === null && written > delivered && written >= minLoadPerMinute
}

function rounded(perMinute: number): number {
  return perMinute < 10 ? Number(perMinute.toFixed(1)) : Math.round(perMinute)
}
