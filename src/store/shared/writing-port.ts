import type { CommitProof, SqlRow, SqlStatement } from '../../core/ports/index.js'
import type { EngineName } from './engine-name.js'

/** Describes a new row of `events`. An absent field takes the column's default. */
export interface NewEventRow {
  /** The caller generates this UUID, which makes the insert safe to retry. */
  readonly id: string
  readonly eventType: string
  /** This JSON text is stored byte for byte. */
  readonly payload: string
  /** The default is 1. */
  readonly eventVersion?: number | undefined
  readonly aggregateType?: string | undefined
  readonly aggregateId?: string | undefined
  readonly orderingKey?: string | undefined
  readonly destination?: string | undefined
  /** The headers are the text of a JSON object whose values are strings. */
  readonly headers?: string | undefined
  readonly idempotencyKey?: string | undefined
  /** The event is not delivered before this time, which is in ISO 8601 with a time zone. */
  readonly availableAt?: string | undefined
}

export interface WrittenEvents {
  /** Each row has its own id here, or that of the earlier event with its idempotency key. */
  readonly ids: readonly string[]
  readonly trace: TransactionTrace
}

/** Identifies a transaction after it has ended, so that `commitProofOf` can find out whether it committed. */
export interface TransactionTrace {
  /** The id of an event that the transaction wrote, if there is one. */
  readonly eventId: string | undefined
  /** Only PostgreSQL can be asked about a transaction itself. */
  readonly postgres?: {
    readonly xid: string
    /** The server's start time. A transaction id can be reused after a crash. */
    readonly server: string
  }
}

/** Runs one statement, and returns its rows. */
export type Run = (statement: SqlStatement) => Promise<readonly SqlRow[]>

/** Runs the outbox's statements in a transaction that a service opened with its own database library. */
export interface Driver<Tx> {
  /** Identifies the engine. This or `run` throws `ConfigurationError` if `tx` is not an open transaction. */
  engineOf(tx: Tx): Promise<EngineName>
  /** Runs a statement. The library's errors are thrown unchanged. */
  run(tx: Tx, statement: SqlStatement): Promise<readonly SqlRow[]>
  /** Set by a library that talks to the server itself, and so never resends a statement as a client of the Data API may. */
  plainInsert?(event: NewEventRow, quotedSchema: string): SqlStatement | undefined
  /** Tells a library that can look up a commit whose response was lost what the transaction has written. */
  onWritten?(tx: Tx, trace: TransactionTrace, schema: string): void
  /** Hands the proof to a library that can check the outcome of a commit whose response was lost. */
  provenBy?(tx: Tx, proof: CommitProof): void
  /** Tells such a library which query finds the record of `inbox.handle`, until the returned function is called. */
  requireRecord?(tx: Tx, record: SqlStatement): () => void
  /** Returns that query, which a write then takes as its condition. */
  recordOf?(tx: Tx): SqlStatement | undefined
  /** Such a library checks the transaction before its own commit. This makes it check one that somebody else will commit. */
  checkIfJoined?(tx: Tx): Promise<void>
}

/** The writer's SQL for one database engine. `run` executes in the service's open transaction. */
export interface Writing {
  quotedSchema(schema: string): string
  /** An engine that goes on after a rollback writes nothing, and throws, unless the query `condition` finds a row. */
  insertEvents(run: Run, events: readonly NewEventRow[], schema: string, condition?: SqlStatement): Promise<WrittenEvents>
  /** Returns a clearer error if the engine has refused an event that the writer's validation allows. */
  explainRefusal?(error: unknown, events: readonly NewEventRow[]): Error | undefined
}
