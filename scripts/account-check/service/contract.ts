// What the service's functions, their template and the checks agree on.

/** The name of the consumer that `addConsumer` creates, which is also its destination. */
export const DIRECT_CONSUMER = 'direct'

/**
 * Each consumer is checked for missed events only of its `healthy` type. An event that's meant to fail or wait, or that
 * a new rule or filter might drop, must use another type.
 */
export const EVENT_TYPES = {
  direct: { healthy: 'DirectOrder', undeclared: 'DirectDrill' },
  bus: { healthy: 'BusOrder', undeclared: 'BusDrill', unsubscribed: 'BusCopy' },
  topic: { healthy: 'TopicOrder', undeclared: 'TopicDrill' },
} as const

/** The value of `alarms.consumers`. `addConsumer` declares its own consumer. */
export const DECLARED_CONSUMERS = { standard: [EVENT_TYPES.bus.healthy], fifo: [EVENT_TYPES.topic.healthy] }

export const ROLES = { writer: 'check_writer', direct: 'check_direct', subscriber: 'check_subscriber' } as const

/** The environment variable that contains a consumer's inbox name. */
export const CONSUMER_VARIABLE = 'CONSUMER_NAME'

/** The event header that the topic's destination maps to a message attribute. */
export const ATTRIBUTE_HEADER = 'note'

export const CONSUMER_TIMEOUT_SECONDS = 20
/** The `timeout` of the database user that the bus's and the topic's consumers share. */
export const IDLE_TIMEOUT_SECONDS = 5
export const VISIBILITY_SECONDS = 60

/**
 * - `throw` and `permanent` throw an ordinary error and a `NonRetryableError`.
 * - `idle` leaves the transaction idle for longer than the database user's timeout.
 * - `slow` keeps running statements until the function runs out of time.
 * - `blocked` throws an ordinary error. Like `permanent`, it lasts until the `releases` table has a row.
 */
export type Fault = 'throw' | 'permanent' | 'idle' | 'slow' | 'blocked'

/** An event's payload, which tells the consumer what to do. */
export interface Script {
  /** Identifies the event in the service's tables. */
  readonly label: string
  readonly fault?: Fault
  /** How many of the handler's runs have a `throw`, `idle` or `slow` fault. The default is 1. */
  readonly faultyRuns?: number
}

export interface ScriptedEvent extends Script {
  readonly eventType: string
  readonly orderingKey?: string
  readonly idempotencyKey?: string
  readonly headers?: Readonly<Record<string, string>>
}

export interface WriteRequest {
  readonly action: 'write'
  readonly transactions: readonly (readonly ScriptedEvent[])[]
  /** The average time between the starts of two transactions. */
  readonly intervalMs: number
}

export interface WrittenTransaction {
  readonly eventIds: readonly string[]
  readonly startedAtMs: number
  readonly committedAtMs: number
}

export type CallTimes = Readonly<Record<'smallStatement' | 'paddedStatement' | 'begin' | 'commit', number[]>>

/** Asks the writer to insert an order, catch the error from writing an event that already exists, and commit. */
export interface FailedWriteRequest {
  readonly action: 'catchFailedWrite'
  readonly orderLabel: string
  readonly event: ScriptedEvent
}

/** Each error is null if the call succeeded. */
export type FailedWriteErrors = Readonly<Record<'writeError' | 'transactionError', string | null>>

export type WriterRequest = WriteRequest | FailedWriteRequest | { readonly action: 'timeCalls' }

/** The service's migration. Every statement is safe to repeat. */
export const SCHEMA_SQL: readonly string[] = [
  'CREATE TABLE IF NOT EXISTS orders (label text NOT NULL)',
  'CREATE TABLE IF NOT EXISTS effects (position bigint GENERATED ALWAYS AS IDENTITY, label text NOT NULL)',
  'CREATE TABLE IF NOT EXISTS runs (label text NOT NULL)',
  'CREATE TABLE IF NOT EXISTS failures (label text NOT NULL, error text NOT NULL)',
  'CREATE TABLE IF NOT EXISTS releases (released_at timestamptz NOT NULL)',
  `CREATE TABLE IF NOT EXISTS deliveries (
    batch text NOT NULL,
    label text NOT NULL,
    receive_count integer NOT NULL,
    received_at timestamptz NOT NULL DEFAULT now(),
    handling_ms double precision
  )`,
  `GRANT INSERT ON orders TO ${ROLES.writer}`,
  `GRANT outbox_writer TO ${ROLES.writer}`,
  `GRANT SELECT, INSERT, UPDATE ON effects, runs, failures, releases, deliveries TO ${ROLES.direct}, ${ROLES.subscriber}`,
]
