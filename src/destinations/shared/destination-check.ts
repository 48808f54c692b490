import type { Clock } from '../../core/model/clock.js'
import type { Telemetry } from '../../core/ports/index.js'
import { accountIn } from './arn.js'
import { describeFailure } from './classify.js'
import { isAccessDenied, isMissing, plainCode } from './fault-codes.js'
import { withinTimeout } from './timeout.js'

/**
 * Short enough that every relay pass checks again. EventBridge reports success for a deleted bus, so events are lost until the
 * next check.
 */
export const REFRESH_MS = 30_000

/** A read takes milliseconds. One that hangs must not keep the pass, and so the other destinations, waiting for long. */
export const READ_TIMEOUT_MS = 1000

/** A 256 MB function can open only about 15 connections within the timeout, so a larger burst of reads would all time out. */
const CONCURRENT_READS = 6

/** How long that limit applies. Together with a read and its retry, it must fit in `MAX_DELAY_MS`. */
const QUEUEING_MS = 1500

/** The longest that hanging reads can delay a run. The shortest run lasts five seconds and still needs time to send. */
const MAX_DELAY_MS = 4000

/** The attributes that a destination reports. */
export interface Description {
  readonly arn: string | undefined
  /** Bytes it takes; undefined if it does not say. */
  readonly maxBytes: number | undefined
}

/** How to look at one destination. */
export interface Described {
  /** Its URL, ARN or name, as the configuration has it. */
  readonly resource: string
  /** Whether the service reports success for events sent to a missing destination. Only the check can prevent that loss. */
  readonly losesEventsIfMissing?: boolean | undefined
  /** Throws what its client throws. */
  describe(signal: AbortSignal, ownAccount: string | undefined): Promise<Description>
}

/** The result of the last check of a destination. */
export interface DestinationState {
  readonly maxBytes: number | undefined
  /** Why nothing can arrive where it should, in one line: it does not exist, or is another account's. undefined: not known to be so. */
  readonly problem: string | undefined
}

const UNKNOWN: DestinationState = { maxBytes: undefined, problem: undefined }

/**
 * Checks that destinations exist in the expected account, and reads their size limits. A result is cached for 30 seconds unless
 * the destination is missing. Destinations that would lose events are read first, and retried once.
 *
 * A read that fails changes nothing: what was read before holds. It is logged once, and again only after one that succeeded.
 * One that is refused for lack of permission clears the problem, so that it does not block delivery.
 *
 * @example
 * const check = new DestinationCheck(new Map([['mail', { resource: url, describe: (signal) => describeQueue(client, url, signal) }]]), systemClock)
 * const states = await check.states(telemetry, '111122223333')
 */
export class DestinationCheck {
  readonly #states = new Map<string, DestinationState>()
  readonly #unread = new Set<string>()
  #checkedAtMs = Number.NEGATIVE_INFINITY

  /** @param destinations - by name */
  constructor(
    private readonly destinations: ReadonlyMap<string, Described>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {}

  /**
   * States by destination, as far as they are known. Never throws.
   *
   * @param ownAccount - whose a bus is that the configuration gives by its name alone; undefined: not known, so not checked
   */
  async states(telemetry: Telemetry, ownAccount: string | undefined): Promise<ReadonlyMap<string, DestinationState>> {
    const now = this.clock.nowMs()
    const isDue = now - this.#checkedAtMs >= REFRESH_MS
    if (isDue) this.#checkedAtMs = now
    const due = [...this.destinations].filter(([name]) => isDue || this.#states.get(name)?.problem !== undefined)
    due.sort(([, a], [, b]) => Number(b.losesEventsIfMissing ?? false) - Number(a.losesEventsIfMissing ?? false))
    const retryByMs = now + MAX_DELAY_MS - READ_TIMEOUT_MS
    await runStaggered(due, ([name, destination]) => this.#checkOne(name, destination, telemetry, ownAccount, retryByMs))
    const missing = [...this.#states.values()].filter(({ problem }) => problem !== undefined)
    if (missing.length > 0) telemetry.metric('DestinationsMissing', missing.length)
    return this.#states
  }

  /** Reads one destination at once, however recent its last check is. Never throws. */
  async recheck(name: string, telemetry: Telemetry, ownAccount: string | undefined): Promise<DestinationState | undefined> {
    const destination = this.destinations.get(name)
    if (destination !== undefined) await this.#checkOne(name, destination, telemetry, ownAccount)
    return this.#states.get(name)
  }

  async #checkOne(
    name: string,
    destination: Described,
    telemetry: Telemetry,
    ownAccount: string | undefined,
    retryByMs = -Infinity,
  ): Promise<void> {
    const { resource } = destination
    const before = this.#states.get(name) ?? UNKNOWN
    const expected = accountIn(resource) ?? ownAccount
    const missing = (maxBytes: number | undefined, problem: string, seen: string | null): void => {
      this.#unread.delete(name)
      this.#states.set(name, { maxBytes, problem })
      const accounts = { accountExpected: expected ?? null, accountSeen: seen }
      telemetry.log('destination-missing', { destination: name, resource, ...accounts, error: problem })
    }
    try {
      const { arn, maxBytes } = await read(destination, ownAccount)
      const seen = accountIn(arn)
      if (expected !== undefined && seen !== undefined && seen !== expected) {
        missing(maxBytes, `${resource} belongs to account ${seen}, expected is ${expected}`, seen)
        return
      }
      this.#unread.delete(name)
      this.#states.set(name, { maxBytes, problem: undefined })
    } catch (error) {
      const { code, reason } = describeFailure(error)
      if (isMissing(plainCode(code))) {
        missing(before.maxBytes, `${resource} does not exist (${code}: ${reason})`, null)
        return
      }
      const mayLoseEvents = destination.losesEventsIfMissing === true && before.problem === undefined
      if (isAccessDenied(plainCode(code))) this.#states.set(name, { ...before, problem: undefined })
      else if (mayLoseEvents && this.clock.nowMs() < retryByMs) {
        await this.#checkOne(name, destination, telemetry, ownAccount)
        return
      }
      if (this.#unread.has(name)) return
      this.#unread.add(name)
      telemetry.log('destination-unchecked', { destination: name, resource, errorCode: code, error: reason })
    }
  }
}

/** Enforces the timeout here because the SDK ignores the abort signal while it waits for credentials. */
async function read(destination: Described, ownAccount: string | undefined): Promise<Description> {
  const description = await withinTimeout(READ_TIMEOUT_MS, (signal) => destination.describe(signal, ownAccount))
  if (description === undefined)
    throw Object.assign(new Error(`no response within ${READ_TIMEOUT_MS} ms`), { name: 'AbortError' })
  return description
}

/**
 * Runs a few checks at a time for `QUEUEING_MS`, and then starts the rest. Those start one per turn of the event loop, so that a
 * relay that is short of CPU time handles the responses it has before it opens another connection. `check` must not reject.
 */
async function runStaggered<Item>(items: readonly Item[], check: (item: Item) => Promise<void>): Promise<void> {
  const waiting = [...items]
  const started: Promise<void>[] = []
  const startNext = (): Promise<void> => {
    const checking = check(waiting.shift() as Item)
    started.push(checking)
    return checking
  }
  const worker = async (signal: AbortSignal): Promise<void> => {
    while (waiting.length > 0 && !signal.aborted) await startNext()
  }
  await withinTimeout(QUEUEING_MS, (signal) => Promise.all(Array.from({ length: CONCURRENT_READS }, () => worker(signal))))
  while (waiting.length > 0) {
    void startNext()
    await new Promise((resolve) => setImmediate(resolve))
  }
  await Promise.all(started)
}
