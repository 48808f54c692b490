// Detects a rerun of a transaction callback that has lost its events. ADR 5 explains the rule.
import { isLibraryStatement, startRunLog, type RunLog } from '../../core/model/run-log.js'
import type { SqlResult, SqlRow, SqlStatement } from '../../core/ports/index.js'
import { readSql, type Dialect, type Reading } from './sql-code.js'
import { isInsert, returnsOnlyGeneratedValues } from './statement-kind.js'

const TIMESTAMP = /^\d{4}-\d\d-\d\d [\d:.+-]+$/
const FNV_OFFSET = 0x81_1c_9d_c5
const FNV_PRIME = 0x01_00_01_93

/** The engine might not be known until the run writes an event, so keep a checksum for each reading of the SQL. */
type Checksums = Readonly<Record<Dialect, number>>

const runs = new WeakMap<object, CallbackRun>()

/** Returns undefined unless `database.transaction` started `tx`. */
export const findCallbackRun = (tx: object): CallbackRun | undefined => runs.get(tx)

/** One run of a transaction callback. It stores checksums because results can be large and callers can modify them. */
export class CallbackRun {
  /** The error that ended this run and caused the next one. */
  error: unknown
  /** If this run's commit was rejected, the earlier run that had more events. */
  stoppedBy: CallbackRun | undefined

  readonly #log: RunLog
  readonly #earlierRuns: readonly CallbackRun[]
  readonly #results: Checksums[] = []
  /** The SQL of the statements that changed rows. */
  readonly #changes: Checksums[] = []

  constructor(tx: object, earlierRuns: readonly CallbackRun[]) {
    this.#log = startRunLog(tx)
    this.#earlierRuns = earlierRuns
    runs.set(tx, this)
  }

  noteResult(statement: SqlStatement, result: SqlResult): void {
    if (!this.#log.isRecording || isLibraryStatement(statement)) {
      return
    }

    const postgres = readSql(statement.sql, 'postgres')
    const mysql = readSql(statement.sql, 'mysql')
    this.#results.push({
      postgres: computeResultChecksum(postgres, statement, result),
      mysql: computeResultChecksum(mysql, statement, result),
    })
    if (result.updatedRows > 0) {
      this.#changes.push({
        postgres: addToChecksum(FNV_OFFSET, postgres.text),
        mysql: addToChecksum(FNV_OFFSET, mysql.text),
      })
    }
  }

  /** Returns an earlier run that tried to write more events although the database gave it the same results. */
  findRunWithLostEvents(dialect: Dialect): CallbackRun | undefined {
    return this.#listRunsWithMoreEvents().find((run) => startsWith(this.#results, run.#results, dialect))
  }

  /** Returns whether this run repeated an earlier run's changes without any of its events. */
  mightHaveLostEvents(dialect: Dialect): boolean {
    const repeatsChanges = this.#listRunsWithMoreEvents().some((run) =>
      startsWith(this.#changes, run.#changes, dialect),
    )
    return repeatsChanges && this.#log.eventCount === 0
  }

  #listRunsWithMoreEvents(): readonly CallbackRun[] {
    if (!this.#log.isRecording || this.#changes.length === 0) {
      return []
    }
    return this.#earlierRuns.filter((run) => run.#log.eventCount > this.#log.eventCount)
  }
}

const startsWith = (checksums: readonly Checksums[], prefix: readonly Checksums[], dialect: Dialect): boolean =>
  prefix.every((checksum, index) => checksum[dialect] === checksums[index]?.[dialect])

function computeResultChecksum(
  reading: Reading,
  { parameters }: SqlStatement,
  { rows, updatedRows }: SqlResult,
): number {
  let checksum = addToChecksum(FNV_OFFSET, `${updatedRows} ${rows.length} ${reading.text}`)
  if (rows.length === 0 || returnsOnlyGeneratedValues(reading)) {
    return checksum
  }

  const sentValues = new Set<unknown>(Object.values(parameters ?? {}))
  const generatesId = isInsert(reading)
  for (const row of rows) {
    const values = updatedRows > 0 ? maskGeneratedValues(row, sentValues, generatesId) : Object.values(row)
    checksum = values.reduce(addToChecksum, checksum)
  }
  return checksum
}

/** New IDs and timestamps differ on every run. Keep only what they equal, which shows whether an upsert inserted. */
function maskGeneratedValues(row: SqlRow, sentValues: ReadonlySet<unknown>, generatesId: boolean): unknown[] {
  return Object.entries(row).map(([column, value]) => {
    const isId = generatesId && column === 'id'
    if (typeof value !== 'string') {
      return isId ? undefined : value
    }
    return isId || TIMESTAMP.test(value) ? [sentValues.has(value), Object.values(row).indexOf(value)] : value
  })
}

/** Uses FNV-1a so that the client also loads in runtimes without `node:crypto`. The length separates the values. */
function addToChecksum(checksum: number, value: unknown): number {
  const text = Buffer.isBuffer(value) ? value.toString('latin1') : String(value)
  let hash = Math.imul(checksum ^ (value === null ? -1 : text.length), FNV_PRIME)
  for (let index = 0; index < text.length; index++) {
    hash = Math.imul(hash ^ text.charCodeAt(index), FNV_PRIME)
  }
  return hash
}
