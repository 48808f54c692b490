// The libraries that /sql knows. It recognises them by their members, because it imports none of them.
import { SqlError } from '../../core/model/errors.js'
import type { SqlParameter } from '../../core/ports/index.js'
import type { EngineName } from '../../store/shared/engine-name.js'
import { numbered } from './tagged.js'

/** An open transaction of any library. `parameters` are numbered `$1` on PostgreSQL, and `?` on MySQL. */
export interface AnyTransaction {
  /** Runs one statement in the transaction. */
  query(sql: string, parameters: unknown[]): PromiseLike<unknown>
}

/** The `tx` of postgres.js's `sql.begin()`. */
export interface PostgresJsTransaction {
  /** Runs one statement in the transaction, and binds its parameters. */
  unsafe(sql: string, parameters: never[]): PromiseLike<unknown>
  /** Only a transaction has this method, so the compiler rejects a pool in its place. */
  readonly savepoint: unknown
}

/** The `trx` of `knex.transaction()`. */
export interface KnexTransaction {
  /** Runs one statement in the transaction. */
  raw(sql: string, parameters: never[]): PromiseLike<unknown>
  /** Only a transaction has this method, so the compiler rejects a pool in its place. */
  isCompleted(): boolean
}

/** The `transaction` of `sequelize.transaction()`. */
export interface SequelizeTransaction {
  /** Only a transaction has this method, so the compiler rejects anything else in its place. */
  afterCommit(hook: () => void): void
}

/** The `em` of MikroORM's `em.transactional()`, or one after `em.begin()`. */
export interface MikroOrmTransaction {
  /** Says whether the entity manager has an open transaction. */
  isInTransaction(): boolean
}

/** A transaction of any library that `/sql` supports. */
export type SqlLibraryTransaction =
  | AnyTransaction
  | PostgresJsTransaction
  | KnexTransaction
  | SequelizeTransaction
  | MikroOrmTransaction

/** The members that the libraries have at run time, of which their types show only some. */
interface Members extends AnyTransaction, PostgresJsTransaction, KnexTransaction, SequelizeTransaction, MikroOrmTransaction {
  execute(sql: string, parameters: unknown[]): PromiseLike<unknown>
  readonly sequelize: { query(sql: string, options: object): PromiseLike<unknown> }
  readonly finished: string
  readonly transaction: unknown
  readonly target: unknown
  readonly manager: Partial<Members>
  readonly queryRunner: Partial<Members>
  readonly isTransactionActive: boolean
}

interface Library {
  /** False if the library knows that this is no open transaction. */
  readonly isOpen: boolean
  query(texts: readonly string[], values: SqlParameter[], engine: EngineName): PromiseLike<unknown>
}

/** Sequelize applies the `query` option of its constructor to every statement, and these would change the result. */
const plainResult = { type: 'RAW', plain: false, nest: false }

export function libraryOf(given: SqlLibraryTransaction): Library {
  const tx = given as Members
  const may = given as Partial<Members>
  const isCallable = typeof given === 'function'
  // postgres.js
  if (isCallable && may.unsafe)
    return {
      isOpen: may.savepoint !== undefined,
      query: (texts, values) => tx.unsafe(numbered(texts, 'postgres'), values as never[]),
    }
  // Knex
  if (isCallable && may.raw)
    return { isOpen: may.isCompleted?.() === false, query: (texts, values) => tx.raw(texts.join('?'), values as never[]) }
  // Sequelize numbers its parameters on both engines.
  if (may.afterCommit && may.sequelize)
    return {
      isOpen: may.finished === undefined,
      query: (texts, bind) => tx.sequelize.query(numbered(texts, 'postgres'), { ...plainResult, transaction: tx, bind }),
    }
  // MikroORM
  if (may.isInTransaction && may.execute && !may.query)
    return { isOpen: tx.isInTransaction(), query: (texts, values) => tx.execute(texts.join('?'), values) }
  return {
    isOpen: typeof may.query === 'function' && !isOutsideTransaction(may),
    query: async (texts, values, engine) => {
      try {
        return await tx.query(numbered(texts, engine), values)
      } catch (cause) {
        // PostgreSQL's syntax error for a statement of MySQL shows that the row with the server's version never arrived.
        if (engine === 'postgres' || (cause as { readonly code?: unknown } | null)?.code !== '42601') throw cause
        throw new SqlError('permanent', 'query() must return the rows', { errorName: 'UnexpectedAnswer', cause })
      }
    },
  }
}

/**
 * Whatever begins transactions is a database, except for the manager of an open TypeORM transaction. A repository of TypeORM
 * runs its statements through its manager, and a manager through its query runner.
 */
function isOutsideTransaction(tx: Partial<Members>): boolean {
  const manager = (tx.target === undefined ? tx : tx.manager) ?? tx
  if (typeof manager.transaction === 'function') return manager.queryRunner?.isTransactionActive !== true
  return tx.isTransactionActive === false
}
