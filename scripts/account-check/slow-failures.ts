import type { DeployedService } from './deployed-service.js'
import { EVENT_TYPES, type ScriptedEvent } from './service/contract.js'

/** SQS metrics arrive minutes late, and the lag alarm needs three minutes above its one-minute threshold. */
const ALARM_SECONDS = 900
/** Even after the deadline, a check needs time to read the notifications that have already arrived. */
const MIN_WAIT_SECONDS = 30

/** The blocked ordering key, which is also the prefix of its events' labels. */
export const BLOCKED_KEY = 'blocked'
/** The labels of the blocked key's events, in order. The first one fails until it's released. */
export const BLOCKED_LABELS = ['failing', 'waiting-1', 'waiting-2'].map((suffix) => `${BLOCKED_KEY}-${suffix}`)
export const PERMANENT_LABEL = 'permanent'

/** The direct consumer's failures that take minutes to reach an alarm. They last while other checks run. */
export class SlowFailures {
  readonly #service: DeployedService
  #alarmDeadlineMs = 0
  permanentEventId = ''

  constructor(service: DeployedService) {
    this.#service = service
  }

  /** The time until the deadline that the dead letter and all alarms share. */
  get remainingSeconds(): number {
    return Math.max(MIN_WAIT_SECONDS, Math.round((this.#alarmDeadlineMs - performance.now()) / 1000))
  }

  /** SQS might omit a failing message from its age metric, so the alarm needs messages that wait behind it. */
  async blockKey(): Promise<void> {
    const events = BLOCKED_LABELS.map((label, index): ScriptedEvent => {
      const event = { eventType: EVENT_TYPES.direct.undeclared, orderingKey: BLOCKED_KEY, label }
      return index === 0 ? { ...event, fault: 'blocked' } : event
    })
    await this.#service.write(...events)
    this.#restartAlarmDeadline()
  }

  async writePermanentFailure(): Promise<void> {
    const event = { eventType: EVENT_TYPES.direct.undeclared, label: PERMANENT_LABEL, fault: 'permanent' } as const
    const [eventId = ''] = await this.#service.write(event)
    this.permanentEventId = eventId
    this.#restartAlarmDeadline()
  }

  #restartAlarmDeadline(): void {
    this.#alarmDeadlineMs = performance.now() + ALARM_SECONDS * 1000
  }
}
