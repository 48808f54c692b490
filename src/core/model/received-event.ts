/**
 * The replay ID header for `raw` and `binary` messages. On a bus, the ID is sent in `resources` as
 * `outboxReplayId:<id>`.
 */
export const REPLAY_ID_HEADER = 'outboxReplayId'

/**
 * The CloudEvent that a consumer receives. Event headers appear as extension attributes. With the `raw` format, the
 * event contains only `id`, `type` and `data`, plus `traceparent` and `replayid` if they're set.
 */
// oxlint-disable-next-line typescript/no-explicit-any -- like JSON.parse; specify Data or use defineEvent for type safety
export interface ReceivedEvent<Data = any> {
  /** The event ID, which stays the same across retries and replays. */
  readonly id: string
  /** The event type, for example `OrderCreated`. */
  readonly type: string
  /** The payload. It's a `Uint8Array` with the `binary` format and `null` for a tombstone. */
  readonly data: Data
  /** The event source configured for the relay, which defaults to the installation name. */
  readonly source?: string | undefined
  /** When the event was written (on PostgreSQL, when its transaction started), in UTC. Don't order events by it. */
  readonly time?: string | undefined
  /** The aggregate ID, or the ordering key if the event has no aggregate ID. */
  readonly subject?: string | undefined
  /** The ordering key. */
  readonly partitionkey?: string | undefined
  /** The version of the payload schema. */
  readonly eventversion?: number | undefined
  /** The replay ID. Set only for replays that consumers should process even if they processed the original event. */
  readonly replayid?: string | undefined
  /** Each header is an extension attribute. */
  readonly [header: string]: unknown
}

/**
 * A function that processes an event in the open transaction `tx`. It can run more than once, so use an idempotency
 * key for any call outside the transaction.
 */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
export type EventHandler<Tx, Data = any> = (event: ReceivedEvent<Data>, tx: Tx) => Promise<unknown>

/** A handler for a specific event type and version, created from an event definition. */
export interface DefinedEventHandler<Tx> {
  (event: ReceivedEvent, tx: Tx): Promise<unknown>
  /** The event type that the handler accepts. */
  readonly eventType: string
  /** The event version that the handler accepts. */
  readonly eventVersion: number
}
