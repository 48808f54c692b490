import { inheritAdvice } from './general-advice.js'

interface CauseOptions {
  /** The underlying error. */
  readonly cause?: unknown
}

/**
 * The base class for this package's errors.
 *
 * To identify an error, use `code`, which is stable across releases. The message describes the problem, the actual
 * value and the allowed values, and its wording can change. Expected outcomes, such as a lost lease, a partially failed
 * request or an unrouted event, are returned instead of thrown.
 */
export class OutboxError extends Error {
  /** Set explicitly in each class because errors are identified by name and minifiers rename classes. */
  static override readonly name: string = 'OutboxError'
  /** The error code, such as `Sql` for a `SqlError`. For all codes, see docs/reference/errors.md. */
  readonly code: string

  constructor(code: string, message: string, options?: CauseOptions) {
    super(message, options)
    this.name = new.target.name
    this.code = code
    inheritAdvice(this, options?.cause)
  }
}

/** Thrown when a setting is missing or invalid. */
export class ConfigurationError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'ConfigurationError'
  /** The name of the environment variable, flag or property as you specified it, such as `relay.passSeconds`. */
  readonly setting: string

  constructor(setting: string, message: string, options?: CauseOptions) {
    super('Configuration', message, options)
    this.setting = setting
  }
}

/**
 * Indicates whether a failed statement ran and whether you can retry it.
 *
 * - `not-executed`: The statement never ran (cluster resuming, throttling, connection refused). It's always safe to
 *   retry.
 * - `rolled-back`: The statement ran but had no effect (serialization failure, deadlock, lock timeout). It's safe to
 *   retry the whole transaction.
 * - `ambiguous`: The statement might have run (lost response, timeout, 5xx). To find out, look up the token or ID it
 *   wrote.
 * - `oversize`: The response exceeded the Data API limit of 1 MiB, or 64 KB per row. The statement might have run.
 * - `transaction-lost`: The entire transaction was rolled back. Retry it from the start, unless the cause was a
 *   `permanent` error that you caught.
 * - `permanent`: Retrying won't help (syntax error, missing permission, constraint violation, incorrect ARN or secret).
 */
export type SqlFailureKind =
  | 'not-executed'
  | 'rolled-back'
  | 'ambiguous'
  | 'oversize'
  | 'transaction-lost'
  | 'permanent'

interface SqlErrorDetails extends CauseOptions {
  /** The name of the service's error. */
  readonly errorName: string
  /** The SQLSTATE, if the database reported one. */
  readonly sqlState?: string | undefined
  /** The error number, on MySQL. */
  readonly errorNumber?: number | undefined
}

/**
 * Thrown when a SQL statement fails. The error omits the statement's parameters and the values in common database
 * messages, but other messages, such as one that a trigger raises, can still quote a value.
 */
export class SqlError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'SqlError'
  /** Whether the statement might have run and whether you can retry it. */
  readonly kind: SqlFailureKind
  /** The name of the underlying error, such as `DatabaseResumingException`. */
  readonly errorName: string
  /** The five-character SQLSTATE, if the database reported one. */
  readonly sqlState: string | undefined
  /** The MySQL error number, which distinguishes errors that share a SQLSTATE. */
  readonly errorNumber: number | undefined

  constructor(kind: SqlFailureKind, message: string, details: SqlErrorDetails) {
    super('Sql', message, { cause: details.cause })
    this.kind = kind
    this.errorName = details.errorName
    this.sqlState = details.sqlState
    this.errorNumber = details.errorNumber
  }
}

/** Thrown when the database schema is missing, has been altered or has a version that this release doesn't support. */
export class SchemaError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'SchemaError'

  constructor(message: string, options?: CauseOptions) {
    super('Schema', message, options)
  }
}

/** Thrown when an event has an invalid field or a received message isn't a valid event. Nothing is written. */
export class InvalidEventError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'InvalidEventError'
  /** The invalid field, such as `payload` or `headers.traceparent`. */
  readonly field: string

  constructor(field: string, message: string, options?: CauseOptions) {
    super('InvalidEvent', message, options)
    this.field = field
  }
}
