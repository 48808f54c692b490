import { SqlError } from '../../core/model/errors.js'
import type { CheckStatement } from './connection.js'
import { parseDialect } from './sql-code.js'
import { commitsOnMysql, controlsTransaction } from './statement-kind.js'

export const createTransactionControlError = (message: string): SqlError =>
  new SqlError('permanent', message, { errorName: 'TransactionControl' })

/** Rejects a statement that would end a service's transaction early and separate its changes from their events. */
export const checkKeepsTransaction: CheckStatement = async (sql, connection, options) => {
  if (controlsTransaction(sql)) {
    throw createTransactionControlError(
      "BEGIN, COMMIT and ROLLBACK can't be sent in a transaction: return to commit, throw to roll back, or use a savepoint",
    )
  }

  if (commitsOnMysql(sql) && parseDialect(await connection.serverVersion(options)) === 'mysql') {
    throw createTransactionControlError(
      'this statement would make MySQL commit the transaction early: run it with database.execute, outside the transaction',
    )
  }
}
