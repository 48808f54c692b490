import { RDSDataClient, type RDSDataClientConfig } from '@aws-sdk/client-rds-data'
import { ConfigurationError } from '../../core/model/errors.js'

/** The Data API cancels a statement after 45 s, so a response that takes longer than this is lost. */
const requestTimeoutMs = 50_000

/** The options of `createRdsDataClient`. By default the AWS SDK reads them from the environment. */
export type RdsDataClientOptions = Pick<RDSDataClientConfig, 'endpoint' | 'region' | 'credentials'>

/**
 * Creates a client for `createDataApiDatabase`. It disables the SDK's retries, which would resend a statement whose outcome is
 * unknown. The connection timeout is 3 s and the request timeout 50 s.
 *
 * The endpoint, region and credentials default to the AWS SDK's configuration, including `AWS_ENDPOINT_URL` and
 * `AWS_ENDPOINT_URL_RDS_DATA`.
 *
 * @example
 * const database = createDataApiDatabase({ client: createRdsDataClient({ region: 'eu-west-1' }), ...arns })
 */
export function createRdsDataClient(options: RdsDataClientOptions = {}): RDSDataClient {
  return new RDSDataClient({
    ...options,
    maxAttempts: 1,
    requestHandler: { connectionTimeout: 3_000, requestTimeout: requestTimeoutMs, throwOnRequestTimeout: true },
  })
}

/** Throws `ConfigurationError` if the client has the SDK's retries enabled. */
export async function requireSingleAttempt(client: RDSDataClient): Promise<void> {
  const attempts = await client.config.maxAttempts()
  if (attempts === 1) return
  throw new ConfigurationError(
    'client',
    `client: its maxAttempts is ${attempts}, allowed is 1, because the SDK's retries re-send statements that may have run; ` +
      'create it with createRdsDataClient()',
  )
}
