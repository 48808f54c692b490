import { z } from 'zod'
import { ConfigurationError } from '../../core/model/errors.js'
import { arn, keyArn, property } from './config-property.js'
import type { ErrorAdvice } from './kind.js'

/** Names the credential properties in messages. The construct replaces this phrase with its `secret` prop. */
export const SECRET_PROPERTY_NAMES = 'secretArn or secretEnv'

/** Properties that reference a destination's credentials. They never contain the credentials themselves. */
export const credentialProperties = {
  secretArn: property(
    arn(
      /^arn:[^:]+:secretsmanager:[^:]+:\d{12}:secret:[\w/+=.@!-]+$/,
      'a secret (arn:aws:secretsmanager:<region>:<account>:secret:<name>)',
    ),
    'The Secrets Manager secret that holds the credentials. If its name ends in a hyphen and six characters, as `kafka-broker` does, use the complete ARN with its random suffix',
    'none',
  ),
  keyArn: property(keyArn, 'The customer managed KMS key that encrypts the secret', 'none'),
  // Require uppercase so that an accidentally pasted secret is rejected before it reaches a template or log.
  secretEnv: property(
    z.string().regex(/^[A-Z_][A-Z0-9_]{0,127}$/, 'must be the name of an environment variable, in uppercase'),
    'The environment variable that holds the credentials for a relay process. On Lambda, use `secretArn`',
    'none',
  ),
}

/** A placeholder for a secret ARN that isn't resolved until deployment. */
export const credentialPlaceholders = {
  secretArn: `arn:aws-us-gov:secretsmanager:ap-southeast-10:000000000000:secret:${'x'.repeat(519)}`,
}

export interface CredentialSource {
  readonly secretArn?: string | undefined
  readonly keyArn?: string | undefined
  readonly secretEnv?: string | undefined
}

/** @throws ConfigurationError if the credentials have two sources, or a KMS key is set without a secret. */
export function checkCredentials(config: CredentialSource, path: string): void {
  if (config.secretArn !== undefined && config.secretEnv !== undefined) {
    throw new ConfigurationError(path, `${path} has both secretArn and secretEnv. Remove one of them`)
  }
  if (config.keyArn !== undefined && config.secretArn === undefined) {
    throw new ConfigurationError(
      `${path}.keyArn`,
      `${path}.keyArn can only be used with ${path}.secretArn. Remove keyArn`,
    )
  }
}

const SECRET_ADVICE = {
  SecretUnreadable: {
    kind: 'permission',
    advice:
      'check that the secret exists, and that the relay can reach Secrets Manager and has secretsmanager:GetSecretValue',
  },
  SecretNotSet: {
    kind: 'configuration',
    advice: 'set the environment variable specified in secretEnv and restart the relay',
  },
  SecretInvalid: { kind: 'configuration', advice: "correct the content of the destination's secret" },
} as const satisfies Record<string, ErrorAdvice>

export type SecretErrorCode = keyof typeof SECRET_ADVICE

/** Explains a failure to read credentials, for every kind of destination. */
export function adviseOnSecret(code: string): ErrorAdvice | undefined {
  return Object.hasOwn(SECRET_ADVICE, code) ? SECRET_ADVICE[code as SecretErrorCode] : undefined
}

/** Quotes a name from a secret or URL. Redacts it if it looks like an accidentally pasted secret value. */
export function quoteOrRedactName(name: string): string {
  return /^(?!whsec_)[A-Za-z_$][A-Za-z_. -]{0,39}\d{0,3}$/.test(name) ? `"${name}"` : '(not shown)'
}
