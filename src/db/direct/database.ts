import type { SqlFailureKind } from '../../core/model/errors.js'
import type { SqlCallOptions } from '../../core/ports/index.js'
import type { Deadline } from '../../platform/deadline.js'
import { systemClock, systemRandom } from '../../platform/system-clock.js'
import { type CommonDatabaseOptions, type DatabaseHandle, resolveCallDeadline } from '../shared/handle.js'
import { callWithRetries, failuresWithoutEffect, transientFailures, type RetryOptions } from '../shared/retry.js'
import { ATTEMPT_TIMEOUT_MS, createConnector, unwrapFailure } from './connector.js'
import { createCredentials } from './credentials.js'
import { plainQuery, type DriverLoaders } from './driver.js'
import { createTransaction } from './transaction.js'
import { parseDatabaseUrl } from './url.js'

/** Options for connecting directly to PostgreSQL or MySQL. */
export interface DirectOptions extends CommonDatabaseOptions {
  readonly kind: 'direct'
  /**
   * A `postgres://` or `mysql://` URL. The `sslmode` and `sslrootcert` parameters configure TLS, and `auth=iam` enables
   * IAM database authentication. Never print the URL because it can contain a password.
   */
  readonly url: string
  /**
   * A secret with a `username` and `password` that override the URL's credentials. Reloaded when authentication fails.
   */
  readonly secretArn?: string | undefined
}

/** Opens a database over a pool of connections. The first call loads the driver. */
export function openDirect(options: DirectOptions, drivers: DriverLoaders): DatabaseHandle {
  const url = parseDatabaseUrl(options.url)
  const connector = createConnector(
    { url, credentials: createCredentials(url, options.secretArn) },
    drivers[url.engine],
  )

  const deadlineOf = (call: SqlCallOptions | undefined): Deadline =>
    resolveCallDeadline(systemClock, call?.deadline, options)
  const buildRetryOptions = (retryOn: readonly SqlFailureKind[], call: SqlCallOptions | undefined): RetryOptions => ({
    clock: systemClock,
    random: systemRandom,
    deadline: deadlineOf(call),
    retryOn,
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
    classify: unwrapFailure,
    onStall: options.onStall,
  })

  const execute: DatabaseHandle['execute'] = async (statement, call) => {
    const query = await connector.bind(statement)
    const retryOptions = buildRetryOptions(statement.repeatable ? transientFailures : failuresWithoutEffect, call)

    const { answer, repeated } = await callWithRetries(async (signal) => {
      const session = await connector.acquire(signal)
      const result = await connector.run(session, query, signal, statement)
      connector.pool.release(session)
      return result
    }, retryOptions)
    return { ...answer, repeated }
  }

  let version: string | undefined
  const serverVersion: DatabaseHandle['serverVersion'] = async (call) =>
    (version ??= String(
      (await execute({ sql: 'SELECT version() AS version', repeatable: true }, call)).rows[0]?.['version'],
    ))

  const begin: DatabaseHandle['begin'] = async (call) => {
    const retryOptions = buildRetryOptions(transientFailures, call)
    // Read the server version first. Later, open transactions might be holding every connection in the pool.
    const transactionOptions = { connector, deadlineOf, serverVersion: await serverVersion(retryOptions) }

    const { answer } = await callWithRetries(async (signal) => {
      const session = await connector.acquire(signal)
      await connector.run(session, plainQuery('START TRANSACTION'), signal)
      return createTransaction(session, transactionOptions)
    }, retryOptions)
    return answer
  }

  return {
    execute,
    serverVersion,
    begin,
    disconnect: () => connector.pool.disconnect(),
    close: () => connector.pool.close(),
  }
}
