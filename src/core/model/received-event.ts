/** Names the replay id of a `raw` or `binary` message. On a bus, this name and a colon precede the id in `resources`. */
export const REPLAY_ID_HEADER = 'outboxReplayId'

/**
 * A consumer receives each event as a CloudEvent. With the format `raw`, it has only `id`, `type`, `data`, and any `traceparent`
 * and `replayid`.
 */
// oxlint-disable-next-line typescript/no-explicit-any -- as of JSON.parse: who wants more says what it is, or defines the event
export interface ReceivedEvent<Data = any> {
  /** The id stays the same on every retry and replay. */
  readonly id: string
  /** The event type, for example `OrderCreated`. */
  readonly type: string
  /** The payload. It is a `Uint8Array` with the format `binary`, and null in a tombstone. */
  readonly data: Data
  /** The relay's `source`, which by default is the name of its installation. */
  readonly source?: string | undefined
  /** The time at which the event was written, in UTC. */
  readonly time?: string | undefined
  /** The id of the event's aggregate, or else its ordering key. */
  readonly subject?: string | undefined
  /** The ordering key. */
  readonly partitionkey?: string | undefined
  /** The version of the payload's schema. */
  readonly eventversion?: number | undefined
  /** This is set for a replay that consumers should handle even though they have handled the original. */
  readonly replayid?: string | undefined
  /** Each header is an extension attribute. */
  readonly [header: string]: unknown
}

/** Handles an event in the open transaction `tx`. It must have no side effect that a rollback does not undo. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
export type EventHandler<Tx, Data = any> = (event: ReceivedEvent<Data>, tx: Tx) => Promise<unknown>

/** A handler made by an event definition. It knows the type and the version that it was written for. */
export interface DefinedEventHandler<Tx> {
  (event: ReceivedEvent, tx: Tx): Promise<unknown>
  /** The event type of the definition. */
  readonly eventType: string
  /** The version of the definition. */
  readonly eventVersion: number
}
