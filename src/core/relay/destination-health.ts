import type { Clock, Random } from '../model/clock.js'
import type { ClaimedEvent } from '../model/event.js'
import { RETRY_AFTER } from '../model/outcome.js'
import { missedPauseMs, pauseMs, type RetryDelays } from '../model/retry-delays.js'
import { isThrottled, isUnavailable, refusalOf, retryAfterMsOf, type Failure } from '../model/retry-policy.js'
import type { DestinationMode, Pause, Report, Telemetry } from '../ports/index.js'
import type { MessageAnswer } from './bisect.js'

/** After this many misses, a relay turns to the other end of the queue. Each second that a miss took counts as one more. */
const MISSES_THAT_TURN = 8
/** Claims return to the oldest events after this time, so that those cannot starve. */
const NEWEST_FIRST_MS = 10_000
/** Relays back off after this many throttled requests in a row. */
const THROTTLES_THAT_PAUSE = 4
/** A burst of bad events can miss thousands of times a second, so a relay logs at most one miss in this time. */
const LOG_INTERVAL_MS = 1000

/** What a relay may do in each of its modes for a destination. */
const MODES = {
  /** The destination has accepted the latest request. */
  up: { requests: 'all', isBatching: true, waitsForEvidence: true },
  /** It has not. A failed request may have arrived, and one event may fail it for others, so events go one by one. */
  missing: { requests: 'all', isBatching: false, waitsForEvidence: true },
  /** It has asked for fewer requests. */
  throttled: { requests: 'one', isBatching: false, waitsForEvidence: true },
  /** A backoff has ended, and the destination has accepted none of the probes yet. */
  probing: { requests: 'one', isBatching: false, waitsForEvidence: false },
  /** It has accepted an event after a run of misses, and each older event gets one try. */
  recovering: { requests: 'all', isBatching: true, waitsForEvidence: false },
  /** The relay releases what it holds, and the database must hear of the failures before the next claim. */
  reporting: { requests: 'none', isBatching: false, waitsForEvidence: false },
} as const

export interface HealthContext {
  readonly settings: { readonly policy: RetryDelays }
  readonly clock: Clock
  readonly random: Random
  readonly telemetry: Telemetry
}

/** Holds the events of one request, with one answer for each. */
export interface AnsweredRequest {
  readonly events: readonly ClaimedEvent[]
  readonly answers: readonly MessageAnswer[]
  readonly startedMs: number
}

/**
 * Judges one destination by what it accepts. A miss is a failed request since whose start the destination has accepted nothing,
 * whatever the error. A relay reports its misses, and `record_health.sql` decides for all relays whether they mean an outage.
 * The relay itself starts a backoff only if the destination asks for one, or has accepted none of its probes.
 */
export class DestinationHealth {
  /** Counts the destination's consecutive backoffs, as reported by the last claim. */
  #failures = 0
  #isRecovering = false
  /** True from a settlement that has found a backoff or a pause, until the next claim. */
  #isStopped = false
  /** The start time of the latest request in which the destination accepted an event. */
  #acceptedMs = -Infinity
  /** These describe the misses since then. */
  #misses = 0
  #throttles = 0
  #lastMiss: Failure | null = null
  #missesAtThisEnd = 0
  #turnedAtMs = -Infinity
  #newestFirstUntilMs = -Infinity
  #pause: Pause | null = null
  #sentSinceRelease = Infinity
  #loggedAtMs = -Infinity

  constructor(
    private readonly destination: string,
    private readonly context: HealthContext,
  ) {}

  get mode(): keyof typeof MODES {
    if (this.#pause !== null || this.#missesAtThisEnd >= MISSES_THAT_TURN) return 'reporting'
    if (this.#failures > 0) return 'probing'
    if (this.#throttles > 0) return 'throttled'
    if (this.#isRecovering) return 'recovering'
    return this.#misses > 0 ? 'missing' : 'up'
  }

  get rules(): (typeof MODES)[keyof typeof MODES] {
    return MODES[this.mode]
  }

  /** True from a claim of probes until the destination accepts one, also while the mode is `reporting`. */
  get isProbing(): boolean {
    return this.#failures > 0
  }

  /** True if claims should begin with the newest events, because the oldest ones keep missing. */
  get isNewestFirst(): boolean {
    return this.context.clock.nowMs() < this.#newestFirstUntilMs
  }

  /** Counts the events that were sent since failures last made the relay release what it held. It is infinite until then. */
  get sentSinceRelease(): number {
    return this.#sentSinceRelease
  }

  /** True if the destination has accepted a request that began at this time or later. */
  hasAcceptedSince(startedMs: number): boolean {
    return this.#acceptedMs >= startedMs
  }

  recordClaim(failures: number): void {
    this.#failures = failures
    this.#isStopped = false
    if (failures > 0) this.#lastMiss = null
  }

  recordRequest(request: AnsweredRequest): void {
    this.#sentSinceRelease += request.events.length
    const failures = request.answers.filter(mayBeTheDestination)
    const failure = failures.find(isThrottled) ?? failures[0]
    if (request.answers.some(({ kind }) => kind === 'accepted')) this.#recordAcceptance(request)
    else if (failure !== undefined && isThrottled(failure)) this.#recordThrottling(request, failure)
    else if (failure !== undefined && !this.hasAcceptedSince(request.startedMs)) this.#recordMiss(request, failure)
  }

  /** Call this when every event has its answer. If they were probes and all have missed, relays back off again. */
  recordIdle(): void {
    if (this.mode === 'probing' && this.#lastMiss !== null) this.#backOff(this.#lastMiss)
  }

  /** Returns what the next settlement says about the destination, which ends the mode `reporting`. */
  takeReport(): Pick<Report, 'pause' | 'misses'> {
    if (this.mode === 'reporting') this.#sentSinceRelease = 0
    const pause = this.#pause
    this.#pause = null
    if (this.#missesAtThisEnd >= MISSES_THAT_TURN) this.#turn()
    if (pause !== null || this.#lastMiss === null || this.#failures > 0 || this.#isStopped) return { pause }
    return { pause, misses: { count: this.#misses, pause: this.#pauseFor(this.#lastMiss) } }
  }

  /** Takes note of the mode that a settlement has returned. Returns false if no relay may send to the destination now. */
  recordSettlement(mode: DestinationMode): boolean {
    this.#isRecovering = mode === 'recovering'
    this.#isStopped = mode !== 'up' && mode !== 'recovering' && mode !== 'probing'
    return !this.#isStopped
  }

  #recordAcceptance({ startedMs }: AnsweredRequest): void {
    this.#acceptedMs = Math.max(this.#acceptedMs, startedMs)
    this.#failures = 0
    this.#misses = 0
    this.#throttles = 0
    this.#missesAtThisEnd = 0
    this.#lastMiss = null
  }

  /** Throttling is a statement about the destination, so it counts even while other requests are accepted. */
  #recordThrottling({ events }: AnsweredRequest, failure: Failure): void {
    const isCertain = retryAfterMsOf(failure) !== undefined || this.#failures > 0
    // An event that has failed twice may be throttled for its own sake. The database limits such retries.
    if (!isCertain && events.every(({ attempts }) => attempts > 1)) return
    this.#count(failure)
    this.#throttles += 1
    if (isCertain || this.#throttles >= THROTTLES_THAT_PAUSE) this.#backOff(failure)
  }

  #recordMiss({ events, startedMs }: AnsweredRequest, failure: Failure): void {
    this.#count(failure)
    this.#throttles = 0
    const isFromThisEnd = startedMs > this.#turnedAtMs && events.some(({ attempts }) => attempts <= 1)
    if (!isFromThisEnd || this.#failures > 0) return
    const seconds = (this.context.clock.nowMs() - startedMs) / 1000
    // A recovering destination is expected to miss, so only the time for which a miss holds up other events counts.
    this.#missesAtThisEnd += this.#isRecovering ? Math.floor(seconds) : 1 + seconds
  }

  #count(failure: Failure): void {
    this.#misses += 1
    this.#lastMiss = failure
    const { clock, telemetry } = this.context
    if (clock.nowMs() < this.#loggedAtMs + LOG_INTERVAL_MS) return
    this.#loggedAtMs = clock.nowMs()
    const { code: errorCode, reason: error } = refusalOf(failure)
    telemetry.log('destination-fault', { destination: this.destination, faults: this.#misses, errorCode, error })
  }

  #turn(): void {
    this.#turnedAtMs = this.context.clock.nowMs()
    this.#newestFirstUntilMs = this.isNewestFirst ? -Infinity : this.#turnedAtMs + NEWEST_FIRST_MS
    this.#missesAtThisEnd = 0
  }

  #backOff(failure: Failure): void {
    // A backoff that the destination asked for is replaced only by a longer one that it asks for.
    if (this.#pause?.code === RETRY_AFTER && (retryAfterMsOf(failure) ?? 0) <= this.#pause.pauseMs) return
    this.#pause = this.#pauseFor(failure)
    this.#lastMiss = null
  }

  #pauseFor(failure: Failure): Pause {
    const { settings, random } = this.context
    const failures = this.#failures
    const { code, reason } = refusalOf(failure)
    if (isThrottled(failure)) {
      return { code, reason, failures, pauseMs: retryAfterMsOf(failure) ?? pauseMs(failures, settings.policy, random) }
    }
    const pause = { code, reason, failures, pauseMs: missedPauseMs(failures, settings.policy, random), missed: true } as const
    return isUnavailable(failure) ? pause : { ...pause, rejecting: true }
  }
}

/** An invalid event says nothing about its destination. */
function mayBeTheDestination(answer: MessageAnswer): answer is Failure {
  return answer.kind === 'refused' ? answer.fault !== 'event' : answer.kind !== 'accepted' && answer.kind !== 'unsent'
}
