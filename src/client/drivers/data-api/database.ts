import { ConfigurationError } from '../../../core/model/errors.js'
import type { SqlCallOptions, SqlStatement } from '../../../core/ports/index.js'
import { createRdsDataClient } from '../../../db/data-api/client.js'
import {
  createDataApiDatabase as create,
  type DataApiDatabase,
  type DataApiDatabaseOptions,
} from '../../../db/data-api/database.js'
import { addMissingGrant } from '../../../db/data-api/missing-grant.js'
import { checkKeepsTransaction } from '../../../db/data-api/transaction-control.js'
import { createRingAfterCommit } from '../../doorbell/ring.js'
import { checkOptionNames } from '../../shared/option-names.js'
import { withIdleWarning } from './idle-transaction.js'
import { checkOutsideHandler } from './running-handler.js'
import { encodeValues } from './values.js'

const variables = {
  resourceArn: 'OUTBOX_CLUSTER_ARN',
  secretArn: 'OUTBOX_SECRET_ARN',
  database: 'OUTBOX_DATABASE',
} as const

/**
 * The options for a database that's identified by environment variables. You can specify any of the
 * `DataApiDatabaseOptions` except `resourceArn`, `secretArn` and `database`.
 *
 * @hidden
 */
export type WithoutTarget = Omit<DataApiDatabaseOptions, keyof typeof variables> &
  Partial<Record<keyof typeof variables, never>>

/**
 * Connects to a database through the RDS Data API using the `OUTBOX_CLUSTER_ARN`, `OUTBOX_SECRET_ARN` and
 * `OUTBOX_DATABASE` environment variables. `DataApiUser.attachTo` and `outbox local` set them for you. You can pass any
 * of the optional `DataApiDatabaseOptions`.
 *
 * If a variable is missing, the variables are read again on first use, which throws a `ConfigurationError` if one is
 * still missing. This lets unit tests import your module without setting them.
 *
 * If `OUTBOX_RING_AFTER_COMMIT` is `on`, the relay is invoked after you commit a transaction that wrote events.
 *
 * @example
 * const database = createDataApiDatabase()
 */
export function createDataApiDatabase(options?: WithoutTarget): DataApiDatabase
/**
 * To connect without environment variables, specify `resourceArn`, `secretArn` and `database`.
 *
 * Calls that are safe to retry (see `SqlFailureKind`) are retried with exponential backoff and jitter until their
 * deadline. Other failures throw a `SqlError`. Using a client with SDK retries enabled causes a `ConfigurationError`.
 *
 * @example
 * const database = createDataApiDatabase({ resourceArn, secretArn, database: 'orders' })
 * const { rows } = await database.execute({ sql: 'SELECT count(*) AS orders FROM orders', repeatable: true })
 */
export function createDataApiDatabase(options: DataApiDatabaseOptions): DataApiDatabase
export function createDataApiDatabase(options: DataApiDatabaseOptions | WithoutTarget = {}): DataApiDatabase {
  const database: DataApiDatabase = connectWhenConfigured(options, (target) =>
    create(target, {
      createClient: () => withIdleWarning(createRdsDataClient()),
      encodeValues,
      explainFailure: addMissingGrant,
      checkStatement: checkKeepsTransaction,
      checkSeparateCommit: () => checkOutsideHandler(database),
      checkTransactionOptions: (workOptions) => checkOptionNames(workOptions, ['maxAttempts']),
      ring: createRingAfterCommit(),
    }),
  )
  return database
}

/** Connects immediately, or on first use if an environment variable is missing. */
function connectWhenConfigured(
  options: DataApiDatabaseOptions | WithoutTarget,
  connect: (target: DataApiDatabaseOptions) => DataApiDatabase,
): DataApiDatabase {
  // Never mix options with environment variables. Otherwise, an accidentally undefined option could select a different
  // user.
  if (Object.keys(variables).some((key) => key in options)) {
    checkHasArns(options)
    return connect(options as DataApiDatabaseOptions)
  }

  let database: DataApiDatabase | undefined
  const open = (): DataApiDatabase =>
    (database ??= connect({
      ...options,
      resourceArn: readVariable('resourceArn'),
      secretArn: readVariable('secretArn'),
      database: readVariable('database'),
    }))

  if (Object.values(variables).every((name) => process.env[name])) {
    return open()
  }
  return {
    serverVersion: async (...call) => open().serverVersion(...call),
    execute: async (statement: SqlStatement, callOptions?: SqlCallOptions) => open().execute(statement, callOptions),
    begin: async (...call) => open().begin(...call),
    transaction: async (...call) => open().transaction(...call),
    joinTransaction: (...call) => open().joinTransaction(...call),
  }
}

/** An undefined value passes because a unit test with a mock client often doesn't set the variable that it comes from. */
function checkHasArns(options: object): void {
  const missing = ['resourceArn', 'secretArn'].find((key) => !(key in options))
  if (missing !== undefined) {
    const fix = 'pass resourceArn, secretArn and database together, or omit all three to use the environment variables'
    throw new ConfigurationError(missing, `${missing} is missing: ${fix}`)
  }
}

function readVariable(option: keyof typeof variables): string {
  const name = variables[option]
  const value = process.env[name] ?? ''
  if (value !== '') {
    return value
  }

  const fix =
    'attach a DataApiUser to the function, run it under "outbox local", or pass resourceArn, secretArn and database'
  throw new ConfigurationError(name, `${name} is not set: ${fix}`)
}
