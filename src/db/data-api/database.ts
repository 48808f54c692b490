import { BeginTransactionCommand, type RDSDataClient } from '@aws-sdk/client-rds-data'
import type { Clock, Random } from '../../core/model/clock.js'
import { SqlError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlDatabase, SqlResult, SqlRow, SqlStatement } from '../../core/ports/index.js'
import type { CommonDatabaseOptions, DatabaseHandle } from '../shared/handle.js'
import { failuresWithoutEffect, transientFailures } from '../shared/retry.js'
import { systemClock, systemRandom } from '../shared/system-clock.js'
import type { Target } from './advice.js'
import { createRdsDataClient, type RdsDataClientOptions } from './client.js'
import { connect, type ExplainFailure } from './connection.js'
import { joinTransaction, type DataApiTransaction } from './transaction.js'
import { runUnitOfWork, type UnitOfWorkOptions } from './unit-of-work.js'
import { writesEvents } from './writes-events.js'

/** The options of `createDataApiDatabase`. */
export interface DataApiDatabaseOptions extends CommonDatabaseOptions {
  /** The default is `createRdsDataClient()`. A client that has the SDK's retries enabled is rejected. */
  readonly client?: RDSDataClient | undefined
  /** ARN of the Aurora cluster; its Data API must be enabled. */
  readonly resourceArn: string
  /** ARN of the secret with the database user's name and password. */
  readonly secretArn: string
  /** Name of the database in the cluster. */
  readonly database: string
  /** For tests. Default: the system's. */
  readonly clock?: Clock | undefined
  /** For tests. Default: the system's. */
  readonly random?: Random | undefined
}

/** A database behind Aurora's Data API. `createDataApiDatabase` returns one. */
export interface DataApiDatabase extends SqlDatabase {
  /** Runs one statement in a transaction of its own. The type argument describes a row, and is not checked. */
  execute<Row = SqlRow>(statement: SqlStatement, options?: SqlCallOptions): Promise<SqlResult<NoInfer<Row>>>
  // A stub with fixed rows fits only overloads, and gets the types of its parameters only if their type parameters are the same.
  // `ReturnType` reads the last overload, with `unknown` for `Row`.
  execute<Row = SqlRow>(statement: SqlStatement, options?: SqlCallOptions): Promise<SqlResult<unknown extends Row ? SqlRow : Row>>
  /** Begins a transaction that you must end yourself. `transaction` does that for you, and retries. */
  begin(options?: SqlCallOptions): Promise<DataApiTransaction>
  /** Joins a transaction that another client began on the same cluster with `BeginTransaction`. */
  joinTransaction(transactionId: string): DataApiTransaction
  /**
   * Runs `work` in a transaction and commits it, or rolls back if `work` throws. It resolves only when the commit is certain. If
   * the response to the commit is lost, it looks up the events that the transaction wrote or that `inbox.handle` recorded.
   *
   * After a transient failure (deadlock, serialization failure, lock timeout, lost connection) the transaction is retried, so
   * `work` must have no side effect that a rollback does not undo.
   *
   * Throws the error of `work`, or `SqlError`. Its kind is `ambiguous` only if the outcome of the commit cannot be determined.
   */
  transaction<Value>(work: (tx: DataApiTransaction) => Promise<Value>, options?: UnitOfWorkOptions): Promise<Value>
}

interface ServiceHooks {
  readonly explainFailure?: ExplainFailure
  /** Follows each commit that may have written events. It must not reject. */
  readonly ring?: (() => Promise<void>) | undefined
}

/** Connects to the database that the options name. Services get the variant in `src/client/drivers/data-api-database.ts`. */
export function createDataApiDatabase(
  options: DataApiDatabaseOptions,
  { explainFailure, ring }: ServiceHooks = {},
): DataApiDatabase {
  const { resourceArn, secretArn, database } = options
  const client = options.client ?? createRdsDataClient()
  const connection = connect(
    client,
    { resourceArn, secretArn, database },
    {
      clock: options.clock ?? systemClock,
      random: options.random ?? systemRandom,
      defaultDeadlineMs: options.defaultDeadlineMs,
      maxCallMs: options.maxCallMs,
      onStall: options.onStall,
      explainFailure,
    },
  )

  const it: DataApiDatabase = {
    serverVersion: (callOptions) => connection.serverVersion(callOptions),

    execute: async (statement: SqlStatement, callOptions?: SqlCallOptions) => {
      // This is an easy mistake in JavaScript because a transaction's `execute` accepts a string.
      if (typeof statement === 'string') {
        const message =
          "database.execute expects { sql, repeatable } but got a string. Example: { sql: 'SELECT 1', repeatable: true }"
        throw new SqlError('permanent', message, { errorName: 'InvalidParameter' })
      }
      return connection
        .execute(statement, {
          retryOn: statement.repeatable ? transientFailures : failuresWithoutEffect,
          deadline: callOptions?.deadline,
        })
        .finally(ring !== undefined && writesEvents(statement.sql) ? ring : undefined)
    },

    begin: async (callOptions) => {
      // A retry is safe: a transaction whose id was lost holds no lock, and times out after 3 idle minutes.
      const command = new BeginTransactionCommand(connection.inputWith({ database }))
      const policy = { retryOn: transientFailures, deadline: callOptions?.deadline }
      const { answer } = await connection.send((abortSignal) => client.send(command, { abortSignal }), policy)
      if (answer.transactionId === undefined) {
        throw new SqlError('ambiguous', 'BeginTransaction returned no transaction id', {
          errorName: 'UnreadableAnswer',
        })
      }
      return joinTransaction(connection, answer.transactionId, 'us', ring)
    },

    joinTransaction: (transactionId) => joinTransaction(connection, transactionId, 'another client', ring),

    transaction: (work, workOptions) => runUnitOfWork(it, connection, work, workOptions),
  }
  return it
}

export interface DataApiOptions extends CommonDatabaseOptions, Target {
  readonly kind: 'data-api'
  /** Overrides the AWS SDK's default endpoint, region or credentials. */
  readonly clientOptions?: RdsDataClientOptions | undefined
}

/** Opens a database through the RDS Data API, with an SDK client that the handle owns. */
export function openDataApi(options: DataApiOptions): DatabaseHandle {
  const client = createRdsDataClient(options.clientOptions)
  return {
    ...createDataApiDatabase({ ...options, client }),
    close() {
      client.destroy()
      return Promise.resolve()
    },
  }
}
