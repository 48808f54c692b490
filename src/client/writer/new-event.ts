/** An event as a service writes it. */
export interface NewEvent {
  /** The event type, for example `OrderCreated`. It has 1 to 255 bytes. */
  readonly eventType: string
  /**
   * A string is taken as JSON text and delivered byte for byte; it must not be a bare JSON string, because that is what a
   * payload looks like that was encoded twice. A `Uint8Array` or `Buffer` is stored as `{"base64": "..."}`, which a
   * destination with the format `binary` sends as bytes. Anything else is encoded with `JSON.stringify`. A value that
   * JSON would lose, such as a `Promise`, a `Map` or `NaN`, is refused.
   */
  readonly payload: unknown
  /** The version of the payload's shape, a 32-bit integer. The default is 1. */
  readonly eventVersion?: number | undefined
  /** The type of the entity that changed, for example `order`. It has at most 255 bytes. */
  readonly aggregateType?: string | undefined
  /** The id of the entity that changed. It has at most 255 bytes. */
  readonly aggregateId?: string | undefined
  /**
   * Events with the same key are published in commit order. The key has 1 to 255 bytes. Until the transaction ends, other
   * writers of the key wait. By default there is no order.
   */
  readonly orderingKey?: string | undefined
  /** The name of a configured destination, of 1 to 255 bytes. By default the routes decide. */
  readonly destination?: string | undefined
  /**
   * Holds metadata such as correlation ids, of at most 8,192 bytes as JSON. Unless it has a `traceparent`, that of the active
   * OpenTelemetry span is added.
   */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /**
   * Deduplicates writes, regardless of their content. If an event with this key is still in the outbox, nothing is written, the
   * existing event's id is returned, and the transaction continues. The key has 1 to 255 bytes.
   */
  readonly idempotencyKey?: string | undefined
  /**
   * Delays delivery until this time. A scheduled event is not ordered within its ordering key. An event with such a key is due at
   * once, and keeps its order, if the time is at most one second ahead. By default there is no delay.
   */
  readonly availableAt?: Date | undefined
}
