import type { Random } from '../../../src/platform/clock.js'
import type { EntryResult, PublishResult } from '../../../src/core/model/outcome.js'
import type { Pace, Publisher } from '../../../src/core/ports/index.js'
import { classifyFailure, classifyReply } from '../../../src/destinations/webhook/faults.js'
import type { SimulatedClock } from './clock.js'
import { ONSET_MS, type Scenario, type SimulatedFault } from './scenario.js'
import type { WrittenEvent } from './service.js'

export const RETRY_AFTER_MS = 2000

export const classifyHttpStatus = (status: number, retryAfter?: string): PublishResult =>
  classifyReply({ status, retryAfter, date: undefined }, '', 0)

/** The real webhook publisher classifies each fault. */
const resultsByFault: Readonly<Record<SimulatedFault, PublishResult>> = {
  500: classifyHttpStatus(500),
  503: classifyHttpStatus(503),
  429: classifyHttpStatus(429),
  '429ra': classifyHttpStatus(429, String(RETRY_AFTER_MS / 1000)),
  hang: classifyFailure({ code: 'ABORT_ERR' }, 0),
  refused: classifyFailure({ code: 'ECONNREFUSED' }, 0),
  crash: classifyFailure({ code: 'ECONNRESET' }, 0),
}

/** The pass that sends a request. */
export interface Sender {
  readonly relay: string
  readonly pass: string
  readonly timeoutMs: number
  /** Kills the pass without notifying the database. */
  crash(): void
}

export interface Request extends Pick<Sender, 'relay' | 'pass'> {
  readonly events: readonly WrittenEvent[]
  readonly trouble: SimulatedFault | 'none'
  readonly startedMs: number
  readonly endedMs: number
}

/** Responds to all relays and records their requests. */
export class SimulatedDestination {
  readonly requests: Request[] = []
  /** A script can change the fault during a run. */
  trouble: Scenario['trouble']
  /** A script can override the fault's response. */
  fault: PublishResult | undefined
  /** A script may change the pace as a deployment would. It applies from the next pass on. */
  pace: Pace
  #tokens = 0
  #tokensAtMs = 0

  constructor(
    private readonly scenario: Scenario,
    private readonly events: ReadonlyMap<string, WrittenEvent>,
    private readonly clock: SimulatedClock,
    private readonly random: Random,
  ) {
    this.trouble = scenario.trouble
    this.pace = { maxPerSecond: scenario.pace === 0 ? undefined : scenario.pace }
  }

  publisherFor(sender: Sender): Publisher {
    return {
      limits: { maxEntries: this.scenario.size, maxBytes: 1_000_000 },
      pace: this.pace,
      prepare: ({ id }) => ({ ok: true, message: { eventId: id, bytes: 100, entry: id }, droppedHeaders: 0 }),
      publish: (messages) =>
        this.#respond(
          sender,
          messages.flatMap(({ eventId }) => this.events.get(eventId) ?? []),
        ),
    }
  }

  async #respond(sender: Sender, events: readonly WrittenEvent[]): Promise<PublishResult> {
    const startedMs = this.clock.nowMs()
    const failingEvents = this.#selectFailingEvents(events)
    const trouble = failingEvents.length > 0 ? this.trouble : 'none'
    const endedMs = startedMs + this.#durationMs(trouble, sender)
    this.requests.push({ relay: sender.relay, pass: sender.pass, events, trouble, startedMs, endedMs })
    await this.clock.sleep(endedMs - startedMs)

    if (trouble === 'crash') {
      sender.crash()
    }
    if (trouble === 'hang') {
      for (const event of events) {
        event.copies += 1
      }
    }

    const fault = trouble === 'none' ? undefined : (this.fault ?? resultsByFault[trouble])
    if (fault !== undefined && !this.#canRejectEntries) {
      return fault
    }

    const toEntryResult = (event: WrittenEvent): EntryResult => {
      if (fault?.kind === 'destination-fault' && failingEvents.includes(event)) {
        return { ...fault, kind: 'refused' }
      }
      event.copies += 1
      event.acceptedMs = Math.min(event.acceptedMs, endedMs)
      return { kind: 'accepted', messageId: event.id }
    }
    return { kind: 'answered', entries: events.map(toEntryResult) }
  }

  get #canRejectEntries(): boolean {
    return this.scenario.partial === 1 && ['500', '503', '429'].includes(this.trouble)
  }

  #durationMs(trouble: Request['trouble'], { timeoutMs }: Sender): number {
    if (trouble === 'hang') {
      return this.pace.requestTimeoutMs ?? timeoutMs
    }
    if (trouble === 'refused' || trouble === 'crash') {
      return 1
    }
    return Math.ceil(this.scenario.latency * (0.75 + this.random.next() / 2))
  }

  #selectFailingEvents(events: readonly WrittenEvent[]): readonly WrittenEvent[] {
    if (isInOutage(this.scenario, this.clock.nowMs())) {
      return events
    }
    if (this.#canRejectEntries) {
      return events.filter(({ isBad }) => isBad || !this.#takeTokens(1))
    }
    return events.some(({ isBad }) => isBad) || !this.#takeTokens(events.length) ? events : []
  }

  /** The limit is a token bucket that holds a second's events, or at least one request. */
  #takeTokens(count: number): boolean {
    const { acceptsPerSecond, size } = this.scenario
    if (acceptsPerSecond === Infinity) {
      return true
    }

    const earned = ((this.clock.nowMs() - this.#tokensAtMs) / 1000) * acceptsPerSecond
    this.#tokens = Math.min(Math.max(size, acceptsPerSecond), this.#tokens + earned)
    this.#tokensAtMs = this.clock.nowMs()

    if (this.#tokens < count) {
      return false
    }
    this.#tokens -= count
    return true
  }
}

export const isInOutage = ({ outageSeconds }: Scenario, atMs: number): boolean =>
  atMs >= ONSET_MS && atMs < ONSET_MS + outageSeconds * 1000
