import type { Clock, Random } from '../model/clock.js'
import { predatesRecovery, type ClaimedEvent } from '../model/event.js'
import { RETRY_AFTER } from '../model/outcome.js'
import { pauseMs, rejectingPauseMs, type RetryDelays } from '../model/retry-delays.js'
import { isUnavailable, refusalOf, type Failure } from '../model/retry-policy.js'
import type { Pause, Telemetry } from '../ports/index.js'
import type { MessageAnswer } from './bisect.js'

/** A destination counts as down after this many requests in a row with nothing accepted. */
const FAULTS_THAT_PAUSE = 3
/** One that is known to reject only some events counts as down after this many, and only if they come within the window. */
const REJECTIONS_THAT_PAUSE = 15
const REJECTION_WINDOW_MS = 10_000

export interface BreakerContext {
  readonly settings: { readonly policy: RetryDelays }
  readonly clock: Clock
  readonly random: Random
  readonly telemetry: Telemetry
}

/**
 * Decides from one destination's responses when to back off. It is either unavailable, or it responds and rejects all that it
 * gets. The latter may be about those events, so its backoffs are short, and each ends with several probes.
 */
export class CircuitBreaker {
  #pause: Pause | null = null
  /** Counts the destination's consecutive backoffs, as reported by the last claim. */
  #failures = 0
  /** Counts consecutive requests that suggest an outage. */
  #faults = 0
  /** Holds the times of the recent rejections since the last accepted event, if the destination rejects only some events. */
  #rejectedAtMs: number[] = []
  #hasRejected = false
  /** True once the destination has accepted an event after it rejected another, or after a backoff. */
  #rejectsOnlySome = false
  /** The latest rejection among the probes of one claim, until one of them is accepted. */
  #rejectedProbe: Failure | null = null

  constructor(
    private readonly destination: string,
    private readonly context: BreakerContext,
  ) {}

  /** True from the decision to back off until `takePause`. */
  get isOpen(): boolean {
    return this.#pause !== null
  }

  /** True if the destination may hang. It then gets one request at a time, and so receives few duplicates. */
  get isFaulty(): boolean {
    return this.#faults > 0
  }

  /** True if each request should hold one event: a failed request may have arrived, and one event may fail it for others. */
  get wantsSingleEvents(): boolean {
    return this.#faults + this.#failures > 0
  }

  recordClaim(failures: number): void {
    this.#failures = failures
  }

  /** Takes note of the answers to one request. Returns true if relays are to back off because of them. */
  recordRequest(events: readonly ClaimedEvent[], answers: readonly MessageAnswer[]): boolean {
    const failures = answers.filter(mayBeTheDestination)
    if (failures.length > 0) this.#hasRejected = true
    if (answers.some(({ kind }) => kind === 'accepted')) {
      this.#recordAcceptance()
      return false
    }
    const failure = failures.find(isUnavailable) ?? failures[0]
    if (failure === undefined) return false
    const shouldPause = isUnavailable(failure) ? this.#recordUnavailable(events, failure) : this.#recordRejection(events, failure)
    if (shouldPause) this.#open(failure)
    return shouldPause
  }

  /** Call this when every event has its answer. If they were probes and all were rejected, relays back off again. */
  recordIdle(): void {
    if (this.#rejectedProbe !== null) this.#open(this.#rejectedProbe)
  }

  takePause(): Pause | null {
    const pause = this.#pause
    this.#pause = null
    return pause
  }

  #recordAcceptance(): void {
    this.#rejectsOnlySome ||= this.#hasRejected || this.#failures > 0
    this.#faults = 0
    this.#failures = 0
    this.#rejectedAtMs = []
    this.#rejectedProbe = null
  }

  #recordUnavailable(events: readonly ClaimedEvent[], failure: Failure): boolean {
    const isCertain = retryAfterMsOf(failure) !== undefined || this.#failures > 0
    // An event that has failed twice may be one that makes the destination hang. The database limits such retries.
    if (!isCertain && events.every(({ attempts }) => attempts > 1)) return false
    this.#faults += 1
    this.#log(failure, this.#faults)
    return isCertain || this.#faults >= FAULTS_THAT_PAUSE
  }

  #recordRejection(events: readonly ClaimedEvent[], failure: Failure): boolean {
    if (this.#failures > 0) {
      if (this.#rejectedProbe === null) this.#log(failure, 1)
      this.#rejectedProbe = failure
      this.#faults = 0
      return false
    }
    // These events get their first try at full speed, and the response shows that the destination is available.
    if (events.some(predatesRecovery)) {
      this.#faults = 0
      return false
    }
    // Another rejection of the same event is no evidence of an outage.
    if (events.every(({ attempts }) => attempts > 0)) return false
    if (this.#rejectsOnlySome || (failure.kind === 'refused' && failure.destinationUp === true)) {
      const nowMs = this.context.clock.nowMs()
      this.#rejectedAtMs = [...this.#rejectedAtMs.filter((atMs) => nowMs - atMs < REJECTION_WINDOW_MS), nowMs]
      return this.#rejectedAtMs.length >= REJECTIONS_THAT_PAUSE
    }
    this.#faults += 1
    this.#log(failure, this.#faults)
    return this.#faults >= FAULTS_THAT_PAUSE
  }

  #open(failure: Failure): void {
    const { settings, random } = this.context
    const failures = this.#failures
    const retryAfterMs = retryAfterMsOf(failure)
    this.#rejectedProbe = null
    // A claim that was under way may still bring events, of which only one is to be tried.
    this.#faults = Math.max(this.#faults, 1)
    // A backoff that the destination asked for is replaced only by a longer one that it asks for.
    if (this.#pause?.code === RETRY_AFTER && (retryAfterMs ?? 0) <= this.#pause.pauseMs) return
    const { code, reason } = refusalOf(failure)
    this.#pause = isUnavailable(failure)
      ? { code, reason, failures, pauseMs: retryAfterMs ?? pauseMs(failures, settings.policy, random) }
      : { code, reason, failures, pauseMs: rejectingPauseMs(failures, settings.policy, random), rejecting: true }
  }

  #log(failure: Failure, faults: number): void {
    const { code: errorCode, reason: error } = refusalOf(failure)
    this.context.telemetry.log('destination-fault', { destination: this.destination, faults, errorCode, error })
  }
}

/** An invalid event says nothing about its destination. */
function mayBeTheDestination(answer: MessageAnswer): answer is Failure {
  return answer.kind === 'refused' ? answer.fault !== 'event' : answer.kind !== 'accepted' && answer.kind !== 'unsent'
}

function retryAfterMsOf(failure: Failure): number | undefined {
  return failure.kind === 'destination-fault' ? failure.retryAfterMs : undefined
}
