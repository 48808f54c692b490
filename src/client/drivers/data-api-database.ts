import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlStatement } from '../../core/ports/index.js'
import { createDataApiDatabase as create, type DataApiDatabase, type DataApiDatabaseOptions } from '../../db/data-api/database.js'
import { addMissingGrant } from '../../db/data-api/missing-grant.js'
import { ringAfterCommit } from '../doorbell/ring.js'

const variables = { resourceArn: 'OUTBOX_CLUSTER_ARN', secretArn: 'OUTBOX_SECRET_ARN', database: 'OUTBOX_DATABASE' } as const

type WithoutTarget = Omit<DataApiDatabaseOptions, keyof typeof variables> & Partial<Record<keyof typeof variables, never>>

/**
 * Connects through the RDS Data API to the database that `DataApiUser.attachTo` or `outbox local` has named in the variables
 * `OUTBOX_CLUSTER_ARN`, `OUTBOX_SECRET_ARN` and `OUTBOX_DATABASE`. If one is missing, they are read at the first call instead, which
 * then throws `ConfigurationError`. A unit test can therefore import your module without them.
 *
 * If `OUTBOX_RING_AFTER_COMMIT` is `on`, a transaction that has written events rings the relay after its commit.
 *
 * @example
 * const database = createDataApiDatabase()
 */
export function createDataApiDatabase(options?: WithoutTarget): DataApiDatabase
/**
 * Connects to a database through the RDS Data API. Calls that are safe to retry (see `SqlFailureKind`) are retried until their
 * deadline, with exponential backoff and jitter. Other failures throw `SqlError`. A client that has the SDK's retries enabled
 * causes a `ConfigurationError`.
 *
 * @example
 * const database = createDataApiDatabase({ resourceArn, secretArn, database: 'orders' })
 * const { rows } = await database.execute({ sql: 'SELECT count(*) AS orders FROM orders', repeatable: true })
 */
export function createDataApiDatabase(options: DataApiDatabaseOptions): DataApiDatabase
export function createDataApiDatabase(options: DataApiDatabaseOptions | WithoutTarget = {}): DataApiDatabase {
  const connect = (target: DataApiDatabaseOptions): DataApiDatabase =>
    create(target, { explainFailure: addMissingGrant, ring: ringAfterCommit() })
  // Options and variables are never mixed, so that an option which is undefined by mistake cannot select another user.
  if (Object.keys(variables).some((key) => key in options)) return connect(options as DataApiDatabaseOptions)
  let opened: DataApiDatabase | undefined
  const open = (): DataApiDatabase =>
    (opened ??= connect({
      ...options,
      resourceArn: read('resourceArn'),
      secretArn: read('secretArn'),
      database: read('database'),
    }))
  if (Object.values(variables).every((name) => process.env[name])) return open()
  return {
    serverVersion: async (...call) => open().serverVersion(...call),
    execute: async (statement: SqlStatement, callOptions?: SqlCallOptions) => open().execute(statement, callOptions),
    begin: async (...call) => open().begin(...call),
    transaction: async (...call) => open().transaction(...call),
    joinTransaction: (...call) => open().joinTransaction(...call),
  }
}

function read(option: keyof typeof variables): string {
  const name = variables[option]
  const value = process.env[name] ?? ''
  if (value !== '') return value
  const cure = 'attach a DataApiUser to the function, run it under "outbox local", or pass resourceArn, secretArn and database'
  throw new ConfigurationError(name, `${name} is not set: ${cure}`)
}
