import type { ConsumerDeclaration, DeclaredConsumer } from '../model/consumer-declaration.js'
import type { SqlCallOptions } from './database.js'

/** Compares deliveries with consumers' inboxes. The monitor uses it only if `alarms.consumers` is set. */
export interface ConsumerStore {
  readConsumerDeclaration(options?: SqlCallOptions): Promise<ConsumerDeclaration | null>
  /** Returns the stored positions and the database's current time. */
  readConsumerScan(
    options?: SqlCallOptions,
  ): Promise<{ readonly positions: readonly ConsumerPosition[]; readonly nowMs: number }>
  /** Checks a limited number of receipts, starting at `fromMs` and ending no later than `untilMs`. */
  findMissedEvents(search: MissedEventsSearch, options?: SqlCallOptions): Promise<MissedEventsPage>
  /** Replaces all stored positions. */
  moveConsumerScan(positions: readonly ConsumerPosition[], options?: SqlCallOptions): Promise<void>
}

export interface ConsumerPosition {
  readonly consumer: string
  /** The consumer missed no event that left its last queue before this time. */
  readonly atMs: number
  /** How far the position was behind the newest receipt that was old enough to check. */
  readonly lagMs: number
}

export interface MissedEventsSearch {
  readonly consumer: DeclaredConsumer
  readonly fromMs: number
  readonly untilMs: number
}

export interface MissedEvents {
  /** The number of missed events. An event counts once even if it's in the groups of multiple destinations. */
  readonly events: number
  /** Sorted by their first delivery. */
  readonly groups: readonly MissedEventsGroup[]
  /** True if the search reached a limit, so more events might be missed. */
  readonly isPartial: boolean
}

/** The missed events of one type that one destination accepted. */
export interface MissedEventsGroup {
  readonly eventType: string
  readonly destination: string
  readonly events: number
  /** The ID of an example event. */
  readonly eventId: string
  /** The period of the deliveries, which excludes `untilMs`. */
  readonly fromMs: number
  readonly untilMs: number
}

export interface MissedEventsPage extends MissedEvents {
  /** True if events were missed and the inbox has no record with the consumer's name. */
  readonly isNameUnknown: boolean
  /** The position of the first missed event or, if there's none, the end of the page. */
  readonly nextMs: number
  /** True if the session can't store a position. */
  readonly isReadOnly: boolean
}
