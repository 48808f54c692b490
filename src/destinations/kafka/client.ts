import type * as Kafka from '@platformatic/kafka'
import type * as Signer from 'aws-msk-iam-sasl-signer-js'
import { ConfigurationError } from '../../core/model/errors.js'
import { explainMissingPackage } from '../../core/model/optional-package.js'

const PACKAGE = '@platformatic/kafka@2.20.0'

export type KafkaClient = Pick<
  typeof Kafka,
  | 'Base'
  | 'kGetApi'
  | 'kGetBootstrapConnection'
  | 'kGetConnection'
  | 'compatibilityPartitioner'
  | 'protocolErrorsCodesById'
>

/** @throws ConfigurationError if the client is not installed. */
export async function loadClient(): Promise<KafkaClient> {
  try {
    const client = await import('@platformatic/kafka')
    checkClientVersion(client.clientSoftwareVersion as string | undefined)
    return client
  } catch (error) {
    return explainMissingPackage('A Kafka destination', PACKAGE)(error)
  }
}

/** Rejects unsupported client versions because delivery relies on version-specific connection and error handling. */
export function checkClientVersion(version = 'unknown'): void {
  const [major, minor = 0] = version.split('.').map(Number)
  if (major === 2 && minor >= 15) {
    return
  }

  throw new ConfigurationError(
    PACKAGE,
    `A Kafka destination requires @platformatic/kafka 2.x (2.15 or later), but found ${version}. Run npm install ${PACKAGE}`,
  )
}

/** @throws ConfigurationError if the signer is not installed. */
export async function loadSigner(): Promise<Pick<typeof Signer, 'generateAuthToken'>> {
  type Exports = Pick<typeof Signer, 'generateAuthToken'>
  try {
    const signer: Exports & { readonly default?: Exports } = await import('aws-msk-iam-sasl-signer-js')
    // In a bundle, a lazily loaded CommonJS package has only a default export.
    return signer.default ?? signer
  } catch (error) {
    return explainMissingPackage('A Kafka destination with auth "iam"', 'aws-msk-iam-sasl-signer-js')(error)
  }
}
