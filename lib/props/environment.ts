import { Aws, Token } from 'aws-cdk-lib'
import { toEnvironment } from '../../src/config/parse.js'
import { throwConfigError } from '../../src/config/problem.js'
import {
  directSettings,
  type Settings,
  type SettingValues,
  databaseSettings,
  migrateSettings,
  relaySettings,
} from '../../src/config/settings.js'
import { type Destination, type Destinations, getDestinationKind } from '../../src/destinations/kinds.js'
import { isDummy } from '../shared/lookups.js'

/** An environment variable of a function. */
export interface Variable {
  readonly name: string
  /** The value, which may contain tokens. */
  readonly value: string
  /**
   * The value with each token replaced by a placeholder that is at least as long as what CloudFormation will fill in.
   */
  readonly estimate: string
  /** Whether the value is a list or a map, which grows with the installation. */
  readonly isCollection: boolean
}

/** The longest pseudo parameter values in public regions. */
const pseudoParameters = [
  [Aws.PARTITION, 'aws-us-gov'],
  [Aws.REGION, 'ap-southeast-10'],
  [Aws.ACCOUNT_ID, '000000000000'],
  [Aws.URL_SUFFIX, 'amazonaws.com.cn'],
] as const

const buildPlaceholderArn = (service: string, prefix: string, nameLength: number): string =>
  `arn:aws-us-gov:${service}:ap-southeast-10:000000000000:${prefix}${'x'.repeat(nameLength)}`

/** Placeholders use each service's maximum name length, except for secrets, which have much shorter generated names. */
const placeholders = {
  cluster: buildPlaceholderArn('rds', 'cluster:', 63),
  secret: buildPlaceholderArn('secretsmanager', 'secret:', 128),
  databaseUrl: `postgres://${'x'.repeat(253)}:65535/${'x'.repeat(64)}?sslmode=verify-full&auth=iam`,
  other: buildPlaceholderArn('events', 'event-bus/', 256),
}

/** The assumed size of a CDK token after CloudFormation resolves it. */
export const MAX_TOKEN_BYTES = placeholders.other.length

/**
 * Returns a handler's environment variables. Deploy-time values are replaced with placeholders for validation.
 *
 * @throws ConfigurationError if the handler would reject a value.
 */
export function buildHandlerEnvironment<S extends Settings>(
  handlerSettings: S,
  providedValues: Partial<SettingValues<S>>,
): readonly Variable[] {
  const settings: Settings = { ...directSettings, ...handlerSettings }
  const values: Readonly<Record<string, unknown>> = providedValues
  const estimates = toEnvironment(
    settings,
    mapValues<unknown>(values, (value, key) => estimateSetting(key, settings[key]?.env, value)),
  )

  return Object.entries(settings).flatMap(([key, { env: name }]) => {
    const value = values[key]
    const estimate = estimates[name]
    if (estimate === undefined) {
      return []
    }
    return [
      {
        name,
        estimate,
        value: typeof value === 'string' ? value : JSON.stringify(value),
        isCollection: typeof value === 'object',
      },
    ]
  })
}

/** Returns environment variables that are passed through without validation. */
export function buildPlainEnvironment(values: Readonly<Record<string, string>> = {}): readonly Variable[] {
  return Object.entries(values).map(([name, value]) => ({
    name,
    value,
    estimate: estimateText(value, placeholders.other),
    isCollection: false,
  }))
}

function estimateSetting(key: string, variable: string | undefined, value: unknown): unknown {
  if (variable === relaySettings.destinations.env) {
    return mapValues(value as Destinations, estimateDestination)
  }
  if (variable === migrateSettings.userSecrets.env) {
    return mapValues(value as Record<string, string>, () => placeholders.secret)
  }

  if (!Token.isUnresolved(value)) {
    return value
  }

  if (variable === directSettings.databaseUrl.env) {
    return placeholders.databaseUrl
  }
  if (variable === databaseSettings.resourceArn.env) {
    return estimateText(value as string, placeholders.cluster)
  }
  if (variable === databaseSettings.secretArn.env) {
    return estimateText(value as string, placeholders.secret)
  }

  throwConfigError(key, `is an unresolved token. Specify a value that is known at synthesis`)
}

/** Replaces each value that is known only at deployment, or after a lookup, with its placeholder. */
export function estimateDestination(destination: Destination): Destination {
  const kindPlaceholders = getDestinationKind(destination).placeholders ?? {}
  return JSON.parse(JSON.stringify(destination), (key, value: unknown) => {
    if (isDummy(value) && key in kindPlaceholders) {
      return kindPlaceholders[key]
    }
    return typeof value === 'string' ? estimateText(value, kindPlaceholders[key] ?? placeholders.other) : value
  }) as Destination
}

function estimateText(text: string, placeholder: string): string {
  const filled = pseudoParameters.reduce((result, [token, longest]) => result.replaceAll(token, longest), text)
  return Token.isUnresolved(filled) ? placeholder : filled
}

function mapValues<Value>(
  record: Readonly<Record<string, Value>>,
  map: (value: Value, key: string) => Value,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value, key)]))
}
