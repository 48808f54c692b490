// The libraries that /sql supports. They're detected by their members to avoid importing them.
import { SqlError } from '../../../core/model/errors.js'
import type { SqlParameter } from '../../../core/ports/index.js'
import type { EngineName } from '../../../store/shared/engine-name.js'
import { isMysql2Connection, isPgClient } from '../connections/connections.js'
import { joinWithPlaceholders } from '../shared/tagged.js'

/** An open transaction from any library. Placeholders are `$1` on PostgreSQL and `?` on MySQL. */
export interface AnyTransaction {
  /** Runs one statement in the transaction. */
  query(sql: string, parameters: unknown[]): PromiseLike<unknown>
}

/** The `tx` of postgres.js's `sql.begin()`. */
export interface PostgresJsTransaction {
  /** Runs one statement in the transaction and binds its parameters. */
  unsafe(sql: string, parameters: never[], options?: { prepare?: boolean }): PromiseLike<unknown>
  /** Only transactions have this method, so passing a pool is a compile error. */
  readonly savepoint: unknown
}

/** The `trx` of `knex.transaction()`. */
export interface KnexTransaction {
  /** Runs one statement in the transaction. */
  raw(sql: string, parameters: never[]): PromiseLike<unknown>
  /** Only transactions have this method, so passing a pool is a compile error. */
  isCompleted(): boolean
}

/** The `transaction` of `sequelize.transaction()`. */
export interface SequelizeTransaction {
  /** Only transactions have this method, so passing anything else is a compile error. */
  afterCommit(hook: () => void): void
}

/** A MikroORM entity manager inside `em.transactional()` or after `em.begin()`. */
export interface MikroOrmTransaction {
  /** Returns whether the entity manager has an open transaction. */
  isInTransaction(): boolean
}

/** A transaction from any library that `/sql` supports. */
export type SqlLibraryTransaction =
  | AnyTransaction
  | PostgresJsTransaction
  | KnexTransaction
  | SequelizeTransaction
  | MikroOrmTransaction

/** The libraries' runtime members, including some that their types don't expose. */
interface Members
  extends AnyTransaction, PostgresJsTransaction, KnexTransaction, SequelizeTransaction, MikroOrmTransaction {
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
  /** False if the library can detect that this isn't an open transaction. */
  readonly isOpen: boolean
  /** True for a wrapper or an unlisted library, which might send its statements to a pool. */
  readonly isUnknown?: boolean
  query(texts: readonly string[], values: SqlParameter[], engine: EngineName): PromiseLike<unknown>
}

/** Overrides any `query` defaults from the Sequelize constructor that would change the shape of the result. */
const plainResult = { type: 'RAW', plain: false, nest: false }

export function detectLibrary(transaction: SqlLibraryTransaction): Library {
  const tx = transaction as Members
  const members = transaction as Partial<Members>
  const isCallable = typeof transaction === 'function'

  // postgres.js
  if (isCallable && members.unsafe) {
    return {
      isOpen: members.savepoint !== undefined,
      // With parameters, an unprepared statement takes two round trips. A pool's `prepare: false`, which some poolers
      // need, overrides this. Statements without parameters can be unique, so they would pile up on the server.
      query: (texts, values) =>
        tx.unsafe(joinWithPlaceholders(texts, 'postgres'), values as never[], { prepare: values.length > 0 }),
    }
  }

  // Knex
  if (isCallable && members.raw) {
    return {
      isOpen: members.isCompleted?.() === false,
      query: (texts, values) => tx.raw(texts.join('?'), values as never[]),
    }
  }

  // Sequelize, which uses `$1` placeholders on both engines.
  if (members.afterCommit && members.sequelize) {
    return {
      isOpen: members.finished === undefined,
      query: (texts, bind) =>
        tx.sequelize.query(joinWithPlaceholders(texts, 'postgres'), { ...plainResult, transaction: tx, bind }),
    }
  }

  // MikroORM
  if (members.isInTransaction && members.execute && !members.query) {
    return { isOpen: tx.isInTransaction(), query: (texts, values) => tx.execute(texts.join('?'), values) }
  }

  const isTypeOrm = members.manager !== undefined || members.queryRunner !== undefined
  return {
    isOpen: typeof members.query === 'function' && !isOutsideTransaction(members),
    isUnknown: !isTypeOrm && !isPgClient(tx) && !isMysql2Connection(tx),
    query: async (texts, values, engine) => {
      try {
        return await tx.query(joinWithPlaceholders(texts, engine), values)
      } catch (cause) {
        // A PostgreSQL syntax error means that we wrongly assumed MySQL because the version query returned no rows.
        if (engine === 'postgres' || (cause as { readonly code?: unknown } | null)?.code !== '42601') {
          throw cause
        }
        throw new SqlError('permanent', 'query() must return the rows', { errorName: 'UnexpectedAnswer', cause })
      }
    },
  }
}

/**
 * Treats any object that can start transactions as a database, except for the manager of an open TypeORM transaction.
 * In TypeORM, a repository delegates to its manager, which delegates to its query runner.
 */
function isOutsideTransaction(tx: Partial<Members>): boolean {
  const manager = (tx.target === undefined ? tx : tx.manager) ?? tx
  if (typeof manager.transaction === 'function') {
    return manager.queryRunner?.isTransactionActive !== true
  }
  return tx.isTransactionActive === false
}
