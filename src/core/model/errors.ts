interface CauseOptions {
  /** The error that led to this one. */
  readonly cause?: unknown
}

/**
 * The base of every error this package throws on purpose.
 *
 * `code` is stable across releases: match on it, not on the message. The message says what was wrong, the value seen and
 * the value allowed. What is expected in normal operation (a lost lease, a partly failed request, an event without a
 * route) is a return value, never an exception.
 */
export class OutboxError extends Error {
  /** Each class states its name, because a minifier renames classes and errors are recognised by it. */
  static override readonly name: string = 'OutboxError'
  /** Identifies the kind of error, for example `Configuration` or `InvalidEvent`. */
  readonly code: string

  constructor(code: string, message: string, options?: CauseOptions) {
    super(message, options)
    this.name = new.target.name
    this.code = code
  }
}

/** A setting is missing or wrong. `setting` names it as the user wrote it (environment variable, flag or property). */
export class ConfigurationError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'ConfigurationError'
  /** The setting's name, for example `relay.passSeconds`. */
  readonly setting: string

  constructor(setting: string, message: string, options?: CauseOptions) {
    super('Configuration', message, options)
    this.setting = setting
  }
}

/**
 * Says what is known about a failed statement.
 * - `not-executed`: The database never ran it (resuming, throttled, connection refused). A retry is always safe.
 * - `rolled-back`: It ran and had no effect (serialization failure, deadlock, lock timeout). A retry is safe.
 * - `ambiguous`: It may have run (lost response, timeout, 5xx). Look up its token or id before you assume either.
 * - `oversize`: The response exceeded the Data API's limit (1 MiB, or 64 KB a row). The statement may have run.
 * - `transaction-lost`: The whole transaction was rolled back. Run it again from the start, unless a `permanent` error that you
 *   have caught was the cause.
 * - `permanent`: A retry would fail too (syntax, permission, constraint, wrong ARN or secret).
 */
export type SqlFailureKind = 'not-executed' | 'rolled-back' | 'ambiguous' | 'oversize' | 'transaction-lost' | 'permanent'

interface SqlErrorDetails extends CauseOptions {
  /** The name of the service's error. */
  readonly errorName: string
  /** The SQLSTATE, if the database reported one. */
  readonly sqlState?: string | undefined
  /** The error number, on MySQL. */
  readonly errorNumber?: number | undefined
}

/** A statement failed. Never carries parameter values. */
export class SqlError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'SqlError'
  /** Says whether the statement may have run, and whether a retry can help. */
  readonly kind: SqlFailureKind
  /** The name of the service's error, e.g. `DatabaseResumingException`. */
  readonly errorName: string
  /** The five-character SQLSTATE, if the database reported one. */
  readonly sqlState: string | undefined
  /** MySQL's error number, which distinguishes errors that share a SQLSTATE. */
  readonly errorNumber: number | undefined

  constructor(kind: SqlFailureKind, message: string, details: SqlErrorDetails) {
    super('Sql', message, { cause: details.cause })
    this.kind = kind
    this.errorName = details.errorName
    this.sqlState = details.sqlState
    this.errorNumber = details.errorNumber
  }
}

/** The database's schema is missing, altered, or of another version than this release can run on. */
export class SchemaError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'SchemaError'

  constructor(message: string, options?: CauseOptions) {
    super('Schema', message, options)
  }
}

/** The caller gave an event that could never be delivered; nothing was written. */
export class InvalidEventError extends OutboxError {
  /** The `name` of its instances. */
  static override readonly name: string = 'InvalidEventError'
  /** The field, e.g. `payload` or `headers.traceparent`. */
  readonly field: string

  constructor(field: string, message: string, options?: CauseOptions) {
    super('InvalidEvent', message, options)
    this.field = field
  }
}
