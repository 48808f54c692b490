// What `outbox adopt` knows about a service's table, and the SQL that differs between the engines.
import { createHash } from 'node:crypto'
import type { SqlExecutor, SqlRow } from '../../core/ports/index.js'
import type { EngineName } from './engine-name.js'

/** The columns of `events` that can be mapped, in the order of the parameters of MySQL's routines. */
export const eventFields = [
  'id',
  'event_type',
  'event_version',
  'aggregate_type',
  'aggregate_id',
  'ordering_key',
  'destination',
  'headers',
  'payload',
  'idempotency_key',
  'available_at',
  'created_at',
] as const

export type EventField = (typeof eventFields)[number]

/** The row's own id is not yet the event's, so our tables have another name for it. */
export const storedName = (field: EventField | typeof WHERE): string => (field === 'id' ? 'source_id' : field)

export interface TableName {
  readonly schema: string
  readonly name: string
}

/** Decides how a value becomes text. An `instant` has a time zone, and a `time` has none. */
export type ValueKind = 'text' | 'integer' | 'binary' | 'instant' | 'time' | 'other'

export interface SourceColumn {
  readonly name: string
  readonly type: string
  readonly kind: ValueKind
  readonly isNullable: boolean
  /** Whether the database numbers the rows in this column. */
  readonly isSerial: boolean
  readonly isPartitionKey: boolean
  /** Its default, as the catalogue shows it. */
  readonly defaultSql: string | null
  /** On PostgreSQL, the expression of a virtual column, which is null in a trigger. */
  readonly virtualSql?: string | undefined
  /** On MySQL, the collation of a text column. */
  readonly collation: string | null
}

export interface SourceTable extends TableName {
  readonly columns: readonly SourceColumn[]
  /** The primary key, or else a unique key without nulls. It is empty if there is neither. */
  readonly key: readonly string[]
  /** On MySQL, the default of each column that has an expression as its default. */
  readonly defaults?: Readonly<Record<string, string>>
  /** Why the table cannot be adopted, or null. */
  readonly obstacle: string | null
  /** On PostgreSQL, the owner of a partitioned table, who must be able to add partitions. */
  readonly partitionOwner: string | null
  /** On PostgreSQL, the schemas in which the names of an expression are looked up. */
  readonly searchPath: readonly string[]
}

/** A column or an expression over the table's columns. */
export interface MappedValue {
  readonly sql: string
  /** The columns that it reads. */
  readonly columns: readonly string[]
  /** False if `sql` is only the quoted name of a column. */
  readonly isExpression: boolean
}

export interface MappedField extends MappedValue {
  readonly field: EventField
  readonly kind: ValueKind
}

export interface MarkAssignment extends MappedValue {
  readonly target: SourceColumn
}

export interface TableConstraint {
  readonly kind: 'check' | 'policy' | 'foreign key' | 'unique key' | 'exclusion constraint'
  readonly name: string
  /** The columns or expressions of a key. A check or policy has none. */
  readonly parts: readonly string[]
  /** Whether it leaves out a row in which a part is null. */
  readonly skipsNulls: boolean
  /** SQL over one row, which keeps the constraint unless this is false. An index has it only if it is partial. */
  readonly condition: string | null
  /** On PostgreSQL, for an index that only a partition has: the ids of that partition and of the tables above it. */
  readonly lineage?: readonly string[] | undefined
}

export interface TableRules {
  readonly constraints: readonly TableConstraint[]
  /** The expression of each generated column, in the order of the table. */
  readonly generated: ReadonlyMap<string, string>
}

/** The trigger stores a row without the mark if `sql` is false for the marked row. */
export interface MarkGuard extends Pick<MappedValue, 'sql' | 'columns'> {
  /** If there are any, the row is marked all the same when the mark changes none of these expressions. */
  readonly entry: readonly string[]
}

export interface MarkConstraint extends Pick<TableConstraint, 'kind' | 'name'> {
  readonly guard?: MarkGuard
  /** True if only the table's other rows tell whether the mark breaks it. */
  readonly isBreakable: boolean
}

/** Says which existing rows are backfilled, and in which order. */
export interface PendingRows {
  readonly condition: string
  readonly orderBy: string
  /** The columns by which a listed row is found again. */
  readonly key: readonly SourceColumn[]
}

/** Everything that the SQL of an adoption is generated from. */
export interface Adoption {
  /** The outbox's schema. */
  readonly schema: string
  readonly table: SourceTable
  readonly fields: readonly MappedField[]
  /** Says where a column does not fit the field that has its name. */
  readonly warnings: readonly string[]
  /** The rows to forward and mark. It reads a new row before the mark. */
  readonly where: MappedValue | undefined
  readonly mark: readonly MarkAssignment[]
  /** The constraints that read a marked column. */
  readonly markConstraints: readonly MarkConstraint[]
  /** The generated columns that the trigger computes to check the mark. */
  readonly generated: readonly MarkAssignment[]
  /** Says why the mark is not safe whatever the constraints are, if it is not. */
  readonly markFlaw?: string | undefined
  readonly pending: PendingRows | undefined
}

/** A trigger that `outbox adopt` created, for any outbox. */
export interface InstalledTrigger {
  readonly name: string
  readonly table: TableName
  /** False if it is disabled, or cannot run. */
  readonly isEnabled: boolean
  /** On MySQL, the account that it runs as, if that is known to be gone. */
  readonly missingDefiner?: string | undefined
}

/** A service's own BEFORE INSERT trigger that fires after the one for --where. */
export interface LaterTrigger {
  readonly name: string
  /** Its code, and on PostgreSQL its arguments. */
  readonly source: string
  /** Says how to make it fire first. */
  readonly fix: string
}

export interface TriggerVersion {
  readonly revision: string
  readonly isBackfilling: boolean
}

/** Runs one statement of an open transaction. */
export type RunSql = (sql: string) => Promise<readonly SqlRow[]>

export interface AdoptionEngine {
  readonly name: EngineName
  /** Completes the sentence "adopt needs". */
  readonly requiredPrivileges: string
  readonly quoteName: (name: string) => string
  readonly quoteText: (text: string) => string
  /** Returns the qualified name of one of the outbox's tables. */
  readonly ownTable: (schema: string, name: string) => string
  readonly now: string

  /** Begins a READ COMMITTED transaction whose waits for locks are short. */
  readonly opening: (searchPath: readonly string[]) => readonly string[]
  /** Makes the server end the transaction if this client stops, because the Data API would keep its locks for minutes. */
  readonly limitIdleTime: string
  /** Ends the waits for locks that a statement cannot refuse with NOWAIT, as far as the engine can. */
  readonly stopWaiting: readonly string[]
  /**
   * Locks what a query's `source_id`, `ordering_key` and `idempotency_key` name, or fails at once if a service holds any of it. It
   * is empty where `send_row` does that.
   */
  readonly lockKeys: (schema: string, rows: string) => readonly string[]
  /** Returns an expression that waits until no service holds an ordering key. */
  readonly waitForKey: (schema: string, key: string) => string
  /** Precedes the end of the transaction, and restores what the session must not keep. */
  readonly closing: (ending: 'commit' | 'rollback') => readonly string[]
  /** Restores the session's settings after a failure, on an engine where a rollback does not. */
  readonly resetSettings?: string
  /** True if triggers are changed in the transaction that records the change. Otherwise they need a session of their own. */
  readonly hasTransactionalDdl: boolean

  /** Without a schema, the table is looked up as the connection would. */
  readonly readTable: (executor: SqlExecutor, schema: string | undefined, name: string) => Promise<SourceTable | undefined>
  /** Throws the database's error if the expression is invalid. */
  readonly readKind: (run: RunSql, schema: string, table: TableName, sql: string) => Promise<ValueKind>
  readonly readRules: (run: RunSql, table: TableName) => Promise<TableRules>
  readonly readTriggers: (executor: SqlExecutor) => Promise<readonly InstalledTrigger[]>
  readonly readLaterTriggers: (executor: SqlExecutor, schema: string, table: TableName) => Promise<readonly LaterTrigger[]>
  /** Returns the privileges that the user lacks. Where an engine cannot tell in advance, its errors name them. */
  readonly findMissingPrivileges: (executor: SqlExecutor, schema: string, table: TableName) => Promise<readonly string[]>
  /** Fails if a constant of the mark does not fit its column, where `markSomeRows` would need a row to show that. */
  readonly probeMark: (adoption: Adoption) => readonly string[]
  /** Marks at most `maxRows` of the rows that meet the condition. */
  readonly markSomeRows: (adoption: Adoption, condition: string, maxRows: number) => string
  /** Fails if the previous statement had a warning that a trigger would treat as an error. */
  readonly requireNoWarning?: (run: RunSql) => Promise<void>

  /** Converts a value to the text that our routines take. */
  readonly asText: (field: EventField, kind: ValueKind, sql: string) => string
  /** Returns a short text that is equal only for equal texts, whatever their collation. */
  readonly digest: (sql: string) => string
  /** Returns how far a valid time, as `asText` gives it, lies in the future. */
  readonly secondsAhead: (schema: string, sql: string) => string
  /** The name of the session's time zone. */
  readonly timeZone: string
  /** Returns the expressions that `--map` needs for a local time, for a UUID in bytes, and for text as bytes. */
  readonly fromLocalTime: (sql: string, zone: string) => string
  readonly fromBinaryUuid: (sql: string) => string
  readonly toBytes: (sql: string) => string
  /** Converts a value so that it compares as it would in the column. */
  readonly asColumn: (column: SourceColumn, sql: string) => string
  /** Returns the columns that the mapping reads, as JSON text. */
  readonly sourceRow: (adoption: Adoption) => string
  /** Calls `send_row` or `find_row_problem` on the relation `mapped`, which has a column for each field. */
  readonly sendRow: (adoption: Adoption) => string
  readonly findRowProblem: (schema: string) => string
  readonly call: (
    schema: string,
    routine: 'release_held_rows' | 'adopted_event_id' | 'adopted_headers',
    args: readonly string[],
  ) => string
  /** Converts a key to JSON text. */
  readonly encodeKey: (key: readonly SourceColumn[]) => string
  /** Returns the condition that a row has the key in `encoded`. */
  readonly matchesKey: (key: readonly SourceColumn[], encoded: string) => string
  /** Orders rows that `orderBy` leaves equal. */
  readonly tieBreaker: (adoption: Adoption, key: readonly SourceColumn[]) => string
  readonly markRows: (adoption: Adoption, listed: string, condition: string) => string
  /** Checks the constraints that would otherwise fail only the commit. */
  readonly checkDeferred: readonly string[]
  readonly afterListing: (schema: string) => readonly string[]
  readonly insertIfAbsent: (table: string, values: Readonly<Record<string, string>>) => string

  readonly triggerNames: (adoption: Adoption, revision: string) => readonly string[]
  /** Waits until no transaction that wrote to the table is open, and keeps new writers out until the commit. */
  readonly lockWriters: (schema: string, table: TableName) => readonly string[]
  readonly createTriggers: (
    adoption: Adoption,
    version: TriggerVersion,
    installed: readonly InstalledTrigger[],
  ) => readonly string[]
  /** Tells the triggers that the backfill is over, if they do not read that from `adoptions`. */
  readonly endBackfill: (adoption: Adoption) => readonly string[]
  readonly dropTrigger: (trigger: InstalledTrigger) => string
  /** Drops what the triggers leave behind. */
  readonly dropFunctions: (schema: string, table: TableName) => readonly string[]
  /** Joins the statements of one transaction for the engine's own client. */
  readonly script: (statements: readonly string[]) => string
}

/** Identifies an adopted table in our tables. */
export const sourceOf = ({ schema, name }: TableName): string => `${schema}.${name}`

export const shortHash = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 10)

/** All triggers of one outbox on one table begin with this. */
export const triggerPrefix = (schema: string, table: TableName): string =>
  `outbox_adopt_${shortHash(JSON.stringify([schema, table.schema, table.name]))}_`

/** The reason of a row whose mapping failed follows the field's name. */
export const MAPPING_FAILED = ' could not be read: its column has changed, or its expression fails for this row'

/** This takes the place of a field's name if the condition failed. */
export const WHERE = '--where'

/** In the same reason, this precedes each further field whose mapping failed. */
export const ALSO_FAILED = '. Nor could '
