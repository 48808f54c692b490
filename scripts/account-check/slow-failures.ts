import assert from 'node:assert'
import type { DeployedService } from './deployed-service.js'
import { EVENT_TYPES, type Script } from './service/contract.js'

/** SNS can take this long to apply a subscription's filter. Until then, it may drop events. */
const FILTER_SECONDS = 900
/** SQS metrics arrive minutes late, and the lag alarm needs three minutes above its one-minute threshold. */
const ALARM_SECONDS = 900
/** Even after the deadline, a check needs time to read the notifications that have already arrived. */
const MIN_WAIT_SECONDS = 30

/** The blocked ordering key, which is also the prefix of its events' labels. */
export const BLOCKED_KEY = 'blocked'
export const PERMANENT_LABEL = 'permanent'

/** The failures that take minutes to reach an alarm. They start early and last while other checks run. */
export class SlowFailures {
  readonly #service: DeployedService
  #filterDeadlineMs = Infinity
  #alarmDeadlineMs = 0
  #blocking: Promise<number> | undefined
  /** The labels of the blocked key's events, in the order in which they were written. */
  readonly blockedLabels: string[] = []
  permanentEventId = ''

  constructor(service: DeployedService) {
    this.#service = service
  }

  /** Whether the subscription's filter has had all the time that SNS might need. */
  get isFilterSettled(): boolean {
    return performance.now() > this.#filterDeadlineMs
  }

  /** The time until the deadline that the dead letter and all alarms share. */
  get remainingSeconds(): number {
    return Math.max(MIN_WAIT_SECONDS, Math.round((this.#alarmDeadlineMs - performance.now()) / 1000))
  }

  /** Blocks an ordering key in the background, as soon as the subscription delivers events. */
  startBlockingKey(): void {
    this.#filterDeadlineMs = performance.now() + FILTER_SECONDS * 1000
    this.#blocking = this.#blockKey()
    // `waitForBlockedKey` reports the error. An unhandled rejection would interrupt the run.
    this.#blocking.catch(() => undefined)
  }

  /** Returns the number of seconds that the subscription took to deliver its first event. */
  waitForBlockedKey(): Promise<number> {
    assert(this.#blocking, 'no key is being blocked')
    return this.#blocking
  }

  async writePermanentFailure(): Promise<void> {
    const event = { eventType: EVENT_TYPES.bus.undeclared, label: PERMANENT_LABEL, fault: 'permanent' } as const
    const [eventId = ''] = await this.#service.write(event)
    this.permanentEventId = eventId
    this.#restartAlarmDeadline()
  }

  async #blockKey(): Promise<number> {
    // Whichever event passes the filter first blocks the key. The extra minutes allow for the relay's schedule.
    const seconds = await this.#service.warmUp({
      description: 'an event from the topic',
      prefix: BLOCKED_KEY,
      seconds: FILTER_SECONDS + 120,
      write: (number) => this.#writeToBlockedKey({ label: `${BLOCKED_KEY}-failing-${number}`, fault: 'blocked' }),
      listArrivals: () => this.#service.listDeliveries(BLOCKED_KEY),
    })

    // SQS might omit a failing message from its age metric, so the alarm needs messages that wait behind it.
    await this.#writeToBlockedKey({ label: `${BLOCKED_KEY}-waiting-1` })
    await this.#writeToBlockedKey({ label: `${BLOCKED_KEY}-waiting-2` })
    this.#restartAlarmDeadline()
    return seconds
  }

  async #writeToBlockedKey(script: Script): Promise<void> {
    this.blockedLabels.push(script.label)
    await this.#service.write({ eventType: EVENT_TYPES.topic.undeclared, orderingKey: BLOCKED_KEY, ...script })
  }

  #restartAlarmDeadline(): void {
    this.#alarmDeadlineMs = performance.now() + ALARM_SECONDS * 1000
  }
}
