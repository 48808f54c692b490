import { Fn, Token } from 'aws-cdk-lib'
import type { Connections } from 'aws-cdk-lib/aws-ec2'
import { PolicyStatement } from 'aws-cdk-lib/aws-iam'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import { z } from 'zod'
import { throwConfigError } from '../../src/config/problem.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { type Destination, getDestinationKind } from '../../src/destinations/kinds.js'
import { SECRET_PROPERTY_NAMES } from '../../src/destinations/shared/credentials.js'
import { parseProps } from '../shared/unresolved-props.js'
import { reportPartialArn } from '../shared/warnings.js'
import { toDestinationSettings } from './destination-options.js'
import { estimateDestination } from './environment.js'
import { buildSecretPermissions } from './permissions.js'
import { cdkConnectionsSchema, duration, cdkSecretSchema } from './setting-props.js'

type ExternalType = 'debezium' | 'kafka' | 'rabbitmq' | 'webhook'
type KafkaSettings = Extract<Destination, { type: 'kafka' }>

/** A broker's security groups and the ports to open in them. */
export interface BrokerNetwork {
  /** The broker's security groups. */
  readonly connections: Connections
  /** The TCP ports that the broker listens on. */
  readonly ports: readonly number[]
}

/** The settings, permissions and network access for a destination that isn't a CDK resource. */
export interface ExternalDestination {
  readonly settings: Destination
  readonly statements: readonly PolicyStatement[]
  readonly network: BrokerNetwork | undefined
}

const resourcePropsSchema = z.looseObject({
  secret: cdkSecretSchema.optional(),
  connections: cdkConnectionsSchema.optional(),
  backlogAge: duration.optional(),
})

/**
 * Maps configuration file properties to the props to use instead. The file properties are rejected because they
 * wouldn't grant the relay any access.
 */
const fileProperties = {
  secretArn: 'secret',
  secretEnv: 'secret',
  keyArn: 'secret',
  securityGroupId: 'connections',
} as const

/** @throws ConfigurationError if a prop is invalid. */
export function describeExternal(type: ExternalType, props: object): ExternalDestination {
  const name = `OutboxDestination.${type}`
  const { secret, connections, ...options } = parseProps(resourcePropsSchema, props, name) as {
    secret?: ISecret
    connections?: Connections
  }
  for (const [key, prop] of Object.entries(fileProperties)) {
    if (key in options) {
      throwConfigError(key, `is not a prop of ${name}. Use ${prop}`)
    }
  }
  if (secret !== undefined) {
    reportPartialArn(secret)
  }

  const settings = {
    type,
    ...toDestinationSettings(options),
    ...(secret && { secretArn: secret.secretArn }),
  } as Destination
  checkUrl(settings)
  checkSettings(name, settings)

  const statements: PolicyStatement[] = []
  if (settings.type === 'kafka') {
    statements.push(...buildMskPermissions(settings))
  }
  if (secret !== undefined) {
    statements.push(...buildSecretPermissions(secret, ['secretsmanager:GetSecretValue'], ['kms:Decrypt']))
  }

  return { settings, statements, network: connections && { connections, ports: getPorts(settings) } }
}

/** Checks the original URL. Schema validation only sees a placeholder if the URL contains a CDK token. */
function checkUrl(settings: Destination): void {
  if ('url' in settings && /^\w+:\/\/[^/]*@/.test(settings.url)) {
    throwConfigError(
      'url',
      'must not contain a username or password because it is visible in the template. Use the secret prop instead',
    )
  }
  if (
    settings.type === 'webhook' &&
    settings.allowHttp !== true &&
    Token.isUnresolved(/^http:\/\/([^/:]*)/.exec(settings.url)?.[1])
  ) {
    throwConfigError('url', 'must be an https:// URL. Set allowHttp to true to send events unencrypted')
  }
}

/** Applies the configuration file's rules, using the `secret` prop's name in errors. */
function checkSettings(name: string, settings: Destination): void {
  const kind = getDestinationKind(settings)
  // A property with a placeholder accepts tokens, so its errors have another cause.
  const originalSettings = { ...settings, ...kind.placeholders }
  const config = parseProps(kind.configSchema, estimateDestination(settings), name, originalSettings)
  try {
    kind.checkConfig?.(config, name)
  } catch (error) {
    if (!(error instanceof ConfigurationError)) {
      throw error
    }
    throw new ConfigurationError(error.setting, error.message.replace(SECRET_PROPERTY_NAMES, 'secret'), {
      cause: error,
    })
  }
}

/** An MSK topic ARN is the cluster ARN with the `topic` resource type, followed by the topic name. */
function buildMskPermissions({ clusterArn, topic }: KafkaSettings): readonly PolicyStatement[] {
  if (clusterArn === undefined) {
    return []
  }

  const topics = Fn.join(':topic/', Fn.split(':cluster/', clusterArn))
  return [
    new PolicyStatement({ actions: ['kafka-cluster:Connect'], resources: [clusterArn] }),
    new PolicyStatement({
      actions: ['kafka-cluster:DescribeTopic', 'kafka-cluster:WriteData'],
      resources: [`${topics}/${topic}`],
    }),
  ]
}

/** Returns the ports in the address. Falls back to the default port if the address has no port or is a token. */
function getPorts(settings: Destination): readonly number[] {
  if (settings.type === 'kafka') {
    const ports = [...settings.bootstrapServers.matchAll(/:(\d+)\s*(?:,|$)/g)].map(([, port]) => Number(port))
    return ports.length > 0 ? [...new Set(ports)] : [getMskPort(settings)]
  }
  if (!('url' in settings)) {
    return []
  }

  const port = /^\w+:\/\/[^/?#]*:(\d+)(?:[/?#]|$)/.exec(settings.url)?.[1]
  if (port !== undefined) {
    return [Number(port)]
  }

  if (settings.type === 'webhook') {
    return [settings.url.startsWith('http://') ? 80 : 443]
  }
  return [settings.url.startsWith('amqp://') ? 5672 : 5671]
}

/** Returns the in-VPC MSK port for the authentication method. */
function getMskPort({ auth, tls }: KafkaSettings): number {
  if (auth === undefined) {
    return tls === false ? 9092 : 9094
  }
  return auth === 'iam' ? 9098 : 9096
}
