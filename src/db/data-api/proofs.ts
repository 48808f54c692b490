// A transaction's events and inbox records show whether it has committed, and on MySQL whether it is still the one that began.
// A rollback to a savepoint removes them too, so a missing one proves something only if no savepoint can have undone it.
import { SqlError } from '../../core/model/errors.js'
import type { CommitProof, SqlResult, SqlStatement } from '../../core/ports/index.js'
import { mayUseSavepoints } from './statement-kind.js'

const TRANSACTION_IN_PROGRESS = 1568

type Query = (statement: SqlStatement) => Promise<SqlResult>

/** The queries for a commit whose response was lost. Any one of them can prove the commit. */
export interface CommitLookups {
  readonly statements: readonly SqlStatement[]
  /** Whether it proves a rollback if none of them finds its row. */
  readonly isAbsenceProof: boolean
}

/** A service's wrapper of a transaction passes on only what `proof()` returns, so that statement must lead to the others. */
const lookupsByProof = new WeakMap<SqlStatement, CommitLookups>()

export const lookupsOf = (proof: SqlStatement): CommitLookups =>
  lookupsByProof.get(proof) ?? { statements: [proof], isAbsenceProof: false }

interface Entry extends CommitProof {
  readonly mayFollowSavepoint: boolean
  mayBeUndone: boolean
}

/** The proofs of one transaction, in the order in which their rows were written. */
export class Proofs {
  readonly #entries: Entry[] = []
  #mayHaveSavepoint = false
  #isShared = false

  /** Whether another client knows the transaction's id, and so can send statements that we do not see. */
  get isShared(): boolean {
    return this.#isShared
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0
  }

  add({ statement, byRow }: CommitProof): void {
    this.#entries.push({ statement, byRow, mayFollowSavepoint: this.#mayHaveSavepoint, mayBeUndone: this.#isShared })
  }

  noteStatement(sql: string): void {
    if (mayUseSavepoints(sql)) this.#noteSavepoints()
  }

  noteSharing(): void {
    this.#isShared = true
    this.#noteSavepoints()
  }

  proof(): SqlStatement | undefined {
    const entries = this.#best()
    const certain = entries.findLast(({ mayBeUndone }) => !mayBeUndone)
    const statements = (certain ? [certain] : entries).map(({ statement }) => statement)
    const last = statements.at(-1)
    if (last !== undefined) lookupsByProof.set(last, { statements, isAbsenceProof: certain !== undefined })
    return last
  }

  /** Tells whether MySQL has rolled the transaction back since its first proof. A later row may have committed by itself. */
  async wasRolledBackOnMysql(query: Query): Promise<boolean> {
    const [first] = this.#best()
    if (first === undefined) return false
    first.mayBeUndone = (await query(first.statement)).rows.length === 0
    return first.mayBeUndone && !(first.mayFollowSavepoint && (await isOpenAfterSavepoint(query)))
  }

  #noteSavepoints(): void {
    this.#mayHaveSavepoint = true
    for (const entry of this.#entries) entry.mayBeUndone = entry.mayFollowSavepoint
  }

  #best(): readonly Entry[] {
    const byRow = this.#entries.filter((entry) => entry.byRow)
    return byRow.length > 0 ? byRow : this.#entries.slice(0, 1)
  }
}

/** Both questions are needed, because a session whose autocommit is off begins a new transaction after a deadlock. */
async function isOpenAfterSavepoint(query: Query): Promise<boolean> {
  const { rows } = await query({ sql: "SHOW SESSION STATUS LIKE 'Com_rollback_to_savepoint'", repeatable: true })
  if (Object.values(rows[0] ?? {}).includes('0')) return false
  try {
    // MySQL refuses this statement in a transaction, and has no other way to tell a user without privileges that one is open.
    await query({ sql: 'SET TRANSACTION READ WRITE', repeatable: true })
    return false
  } catch (error) {
    if (error instanceof SqlError && error.errorNumber === TRANSACTION_IN_PROGRESS) return true
    throw error
  }
}
