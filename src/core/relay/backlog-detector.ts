import type { Clock } from '../../platform/clock.js'
import type { Claim, ClaimRequest, OutboxStore, Report } from '../ports/index.js'

/** A relay is keeping up if it claims events within this time of becoming due. */
const LATE_MS = 1000
/**
 * The minimum number of ordering keys for a backlog to benefit from more relays. Events with the same key are sent
 * sequentially, so latency is the bottleneck when there are fewer keys.
 */
const MANY_KEYS = 20
/**
 * A full claim of large events might be too small to reach `MANY_KEYS`. If it averages at most this many events per
 * key, assume that the backlog has more keys.
 */
const SHORT_RUN = 5
/**
 * How long to wait before considering a backlog cleared. One empty claim might only mean that all keys are in flight.
 */
const FORGET_MS = 3000
/**
 * If more than this share of attempts need a retry, the destination is unhealthy and more relays would only add to its
 * load.
 */
const MAX_RETRIED_SHARE = 0.05
/** The approximate number of recent outcomes used to calculate the retried share. */
const RECENT_OUTCOMES = 2000

/**
 * Detects backlogs that more relays could reduce by observing claims and settlements, without extra database calls.
 * Destinations that are down or paused don't count because their claims are empty.
 */
export class BacklogDetector {
  /** When each destination's backlog was first and last observed. */
  readonly #backlogs = new Map<string, { readonly firstMs: number; readonly latestMs: number }>()
  /** Accumulates keys across consecutive full claims because claims for a slow destination are small. */
  readonly #keys = new Map<string, Set<string>>()
  readonly #outcomes = new Map<string, { readonly all: number; readonly retried: number }>()

  constructor(private readonly clock: Clock) {}

  /** Whether a healthy destination has a backlog that more relays could reduce. */
  get isBehind(): boolean {
    return [...this.#backlogs.keys()].some((destination) => this.#isHealthy(destination))
  }

  /**
   * Wraps the store for a run. After each claim, `onClaim` receives the duration of the observed backlog, or 0 if
   * there's none.
   */
  watch(store: OutboxStore, onClaim: (behindMs: number) => void): OutboxStore {
    return {
      ...store,
      claim: async (request, options) => {
        const claims = await store.claim(request, options)
        const backloggedClaims = claims.filter((claim) => this.#showsBacklog(claim, request))
        // A destination that fills the claim crowds out the others, so we can't conclude that their backlogs are
        // cleared.
        if (backloggedClaims.length === 0) {
          this.#forgetBacklogs(request.limits)
        }
        onClaim(Math.max(0, ...backloggedClaims.map(({ destination }) => this.#recordBacklog(destination))))
        return claims
      },
      settle: (reports, options) => {
        for (const report of reports) {
          this.#recordReport(report)
        }
        return store.settle(reports, options)
      },
    }
  }

  #showsBacklog({ destination, events }: Claim, { maxRows, maxBytes, limits }: ClaimRequest): boolean {
    // The rate limit is shared by all relays, so adding relays wouldn't help.
    if (limits.get(destination)?.maxPerSecond !== undefined) {
      return false
    }

    const bytes = events.reduce((sum, { payloadBytes }) => sum + payloadBytes, 0)
    const isFullOfBytes = bytes >= maxBytes / 2
    const rowLimit = Math.min(maxRows, limits.get(destination)?.maxRows ?? maxRows)
    const isFull = isFullOfBytes || events.length >= rowLimit / 2
    const lateBeforeMs = this.clock.epochMs() - LATE_MS
    if (!isFull || !events.some(({ dueAtMs }) => dueAtMs <= lateBeforeMs)) {
      this.#keys.delete(destination)
      return false
    }

    const keys = new Set(events.map(({ orderingKey, id }) => orderingKey ?? id))
    const recentKeys = new Set([...keys, ...(this.#keys.get(destination) ?? [])])
    if (recentKeys.size < MANY_KEYS) {
      this.#keys.set(destination, recentKeys)
    }

    const hasFewEventsPerKey = keys.size > 1 && events.length <= keys.size * SHORT_RUN
    return recentKeys.size >= MANY_KEYS || (isFullOfBytes && hasFewEventsPerKey)
  }

  /** Returns how long the backlog has lasted, or 0 if the destination is not healthy. */
  #recordBacklog(destination: string): number {
    const latestMs = this.clock.nowMs()
    const firstMs = this.#backlogs.get(destination)?.firstMs ?? latestMs
    this.#backlogs.set(destination, { firstMs, latestMs })
    return this.#isHealthy(destination) ? latestMs - firstMs : 0
  }

  #forgetBacklogs(destinations: ClaimRequest['limits']): void {
    for (const [destination, { latestMs }] of this.#backlogs) {
      const wasAsked = destinations.has(destination) && destinations.get(destination)?.maxRows !== 0
      if (wasAsked && this.clock.nowMs() - latestMs >= FORGET_MS) {
        this.#backlogs.delete(destination)
      }
    }
  }

  #recordReport({ destination, outcomes, backoff }: Report): void {
    if (backoff !== null) {
      this.#backlogs.delete(destination)
    }

    const count = (kind: 'delivered' | 'retry'): number =>
      outcomes.filter(([, outcome]) => outcome.kind === kind).length
    const { all, retried } = this.#outcomes.get(destination) ?? { all: 0, retried: 0 }
    const weight = all > RECENT_OUTCOMES ? 0.5 : 1

    this.#outcomes.set(destination, {
      all: all * weight + count('delivered') + count('retry'),
      retried: retried * weight + count('retry'),
    })
  }

  /** A destination isn't considered healthy until it accepts events. */
  #isHealthy(destination: string): boolean {
    const outcomes = this.#outcomes.get(destination)
    return outcomes !== undefined && outcomes.retried < outcomes.all * MAX_RETRIED_SHARE
  }
}
