import type { DeployedService } from './deployed-service.js'
import { EVENT_TYPES, type ScriptedEvent } from './service/contract.js'

/** SQS metrics arrive minutes late, and the lag alarm needs three minutes above its one-minute threshold. */
const ALARM_SECONDS = 900
/** Even after the deadline, a check needs time to read the notifications that have already arrived. */
const MIN_WAIT_SECONDS = 30

/** The blocked ordering key, which is also the prefix of its events' labels. */
export const BLOCKED_KEY = 'blocked'
const FAILING_LABEL = `${BLOCKED_KEY}-failing`
const WAITING_LABELS = [`${BLOCKED_KEY}-waiting-1`, `${BLOCKED_KEY}-waiting-2`]
/** The labels of the blocked key's events, in order. The first one fails until it's released. */
export const BLOCKED_LABELS = [FAILING_LABEL, ...WAITING_LABELS]
export const PERMANENT_LABEL = 'permanent'

/** The direct consumer's failures that take minutes to reach an alarm. They last while other checks run. */
export class SlowFailures {
  readonly #service: DeployedService
  #alarmDeadlineMs = 0
  #blockedAtMs = Infinity
  permanentEventId = ''

  constructor(service: DeployedService) {
    this.#service = service
  }

  /** The time until the deadline that the dead letter and all alarms share. */
  get remainingSeconds(): number {
    return Math.max(MIN_WAIT_SECONDS, Math.round((this.#alarmDeadlineMs - performance.now()) / 1000))
  }

  /** How long the blocked key's first event has been failing. */
  get blockedSeconds(): number {
    return (performance.now() - this.#blockedAtMs) / 1000
  }

  async blockKey(): Promise<void> {
    await this.#service.write({ ...buildBlockedEvent(FAILING_LABEL), fault: 'blocked' })
    this.#blockedAtMs = performance.now()
  }

  /** SQS might omit a failing message from its age metric, so the alarm needs messages that wait behind it. */
  async writeWaitingEvents(): Promise<void> {
    await this.#service.write(...WAITING_LABELS.map(buildBlockedEvent))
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

function buildBlockedEvent(label: string): ScriptedEvent {
  return { eventType: EVENT_TYPES.direct.undeclared, orderingKey: BLOCKED_KEY, label }
}
