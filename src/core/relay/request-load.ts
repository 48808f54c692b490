import { isThrottled } from '../model/retry-policy.js'
import type { Pass } from '../ports/index.js'
import type { AnsweredRequest } from './circuit-breaker.js'

/** The figures describe the requests that began in this time, up to the last one. An older calm would hide a new backlog. */
export const LOAD_WINDOW_SECONDS = 10

/** What a relay pass has measured of its requests to one destination. `outbox status` finds the bottleneck from it. */
export interface RequestLoad {
  readonly requestMs: number
  /** The number of request slots. */
  readonly requestsInFlight: number
  /** The number of ordering keys that it takes to fill all slots with full requests. */
  readonly keysInFlight: number
  /** The share of the slots' time that requests took, and the share that those took of which nothing was accepted. */
  readonly busyPercent: number
  readonly failingPercent: number
  readonly throttledRequests: number
  /** The share of the whole pass in which the relay's event loop was working. It is 0 if the host does not measure that. */
  readonly cpuPercent: number
}

/** Adds up the time that requests take, for each second in which they began. */
export class LoadMeter {
  readonly #seconds = new Map<number, { busyMs: number; failingMs: number; throttled: number }>()

  constructor(private readonly requestsInFlight: number) {}

  record({ startedMs, answers }: AnsweredRequest, endedMs: number): void {
    const second = Math.floor(startedMs / 1000)
    const sums = this.#seconds.get(second) ?? { busyMs: 0, failingMs: 0, throttled: 0 }
    this.#seconds.set(second, sums)
    sums.busyMs += endedMs - startedMs
    if (!answers.some(({ kind }) => kind === 'accepted')) sums.failingMs += endedMs - startedMs
    if (answers.some((answer) => answer.kind !== 'unsent' && isThrottled(answer))) sums.throttled += 1
  }

  read(): Pick<RequestLoad, 'requestsInFlight' | 'busyPercent' | 'failingPercent' | 'throttledRequests'> {
    const { requestsInFlight } = this
    const last = Math.max(...this.#seconds.keys())
    const first = Math.max(Math.min(...this.#seconds.keys()), last - LOAD_WINDOW_SECONDS + 1)
    const recent = [...this.#seconds].flatMap(([second, sums]) => (second >= first ? [sums] : []))
    const total = (name: keyof (typeof recent)[number]): number => recent.reduce((sum, sums) => sum + sums[name], 0)
    const slotMs = (last - first + 1) * 1000 * requestsInFlight
    const percent = (ms: number): number => Math.min(100, Math.round((100 * ms) / slotMs))
    return {
      requestsInFlight,
      busyPercent: percent(total('busyMs')),
      failingPercent: percent(total('failingMs')),
      throttledRequests: total('throttled'),
    }
  }
}

/** Returns the entries of a pass's totals that hold a load. Each is named `<figure>:<destination>`. */
export function loadTotals(destination: string, load: RequestLoad): readonly (readonly [string, number])[] {
  return Object.entries<number>({ ...load }).map(([figure, value]) => [`${figure}:${destination}`, value])
}

/** Returns null if the pass has sent nothing to this destination, or if its release measured only the latency. */
export function loadOf(totals: NonNullable<Pass['totals']>, destination: string): RequestLoad | null {
  const figures = Object.entries(totals).flatMap(([name, value]) => {
    const figure = name.slice(0, name.indexOf(':'))
    return name === `${figure}:${destination}` ? [[figure, value] as const] : []
  })
  const load = Object.fromEntries(figures)
  return 'busyPercent' in load ? (load as unknown as RequestLoad) : null
}
