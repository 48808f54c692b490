import { z } from 'zod'
import { ConfigurationError } from '../../core/model/errors.js'
import { RETRY_AFTER } from '../../core/model/outcome.js'
import { arn, kafkaTopic, property, networkProperties } from '../shared/config-property.js'
import {
  checkCredentials,
  credentialPlaceholders,
  credentialProperties,
  SECRET_PROPERTY_NAMES,
} from '../shared/credentials.js'
import { isLoopback } from '../shared/endpoint-url.js'
import { checkRecordOptions, recordProperties } from '../shared/kafka-options.js'
import { commonProperties, defineKind, type ErrorAdvice } from '../shared/kind.js'

/** The maximum number of mapped headers. This is only a sanity check because Kafka itself has no limit. */
const MAX_HEADERS = 50

const schema = z.strictObject({
  type: property(z.literal('kafka'), 'A Kafka topic', 'required'),
  bootstrapServers: property(
    z
      .string()
      .refine((text) => splitServers(text).every(isServer), 'must be <host>:<port>, or a comma-separated list of them'),
    'The bootstrap brokers, such as `host1:9096,host2:9096`',
    'required',
  ),
  topic: property(kafkaTopic, 'An existing topic', 'required'),
  tls: property(z.boolean(), 'Whether to use TLS. Certificates are always verified', 'true, except on localhost'),
  auth: property(
    z.enum(['iam', 'scram-sha-512', 'scram-sha-256', 'plain']),
    'The SASL mechanism. `iam` is for Amazon MSK. The other mechanisms require a secret',
    'none',
  ),
  clusterArn: property(
    arn(
      /^arn:[^:]+:kafka:[a-z\d-]+:\d{12}:cluster\/[\w-]+\/[\w-]+$/,
      'an MSK cluster (arn:aws:kafka:<region>:<account>:cluster/<name>/<id>)',
    ),
    'The MSK cluster',
    'required with `iam`',
  ),
  ...credentialProperties,
  ...networkProperties,
  ...commonProperties,
  ...recordProperties(MAX_HEADERS),
})

const checkedSchema = schema.superRefine(checkRecordOptions)

export type KafkaDestination = Readonly<z.output<typeof schema>>

const ADVICE = {
  KafkaUnavailable: {
    kind: 'other',
    advice:
      "check that the relay can reach every broker's advertised address, and that the tls and auth settings match the broker's listener",
    ifOthersAccepted:
      "restore the leader broker for these events' partitions, or make its advertised address reachable",
  },
  KafkaTlsFailed: {
    kind: 'configuration',
    advice:
      'check that the tls setting matches the broker listener and that the certificates are valid. For a private CA, set "ca" in the secret',
  },
  KafkaAuthenticationFailed: {
    kind: 'permission',
    advice:
      "check the auth setting and the destination's secret. For IAM, grant kafka-cluster:Connect to the relay's role",
  },
  KafkaAuthorizationFailed: {
    kind: 'permission',
    advice:
      'allow the relay to write to the topic: grant the Write ACL, or kafka-cluster:DescribeTopic and kafka-cluster:WriteData',
  },
  KafkaTopicNotFound: { kind: 'not-found', advice: "create the topic, or correct the destination's topic" },
  KafkaNoLeader: {
    kind: 'other',
    advice: 'check for offline partitions if the error persists after a leader election',
  },
  KafkaNotEnoughReplicas: {
    kind: 'other',
    advice: 'restore the brokers until the number of in-sync replicas reaches min.insync.replicas',
  },
  KafkaRecordTooLarge: { kind: 'configuration', advice: "raise the topic's max.message.bytes" },
  KafkaInvalidRecord: {
    kind: 'configuration',
    advice: 'make sure that every event routed to a compacted topic has an ordering key',
  },
  KafkaClientMissing: {
    kind: 'configuration',
    advice: 'install the dependency mentioned in the error and restart the relay',
  },
  KafkaError: { kind: 'other', advice: "look for this error in the brokers' logs" },
} as const satisfies Record<string, ErrorAdvice>

const QUOTA_ADVICE: ErrorAdvice = {
  kind: 'throttling',
  advice: "raise the brokers' quota for the relay's user, or for the outbox-relay client ID",
}

export type KafkaErrorCode = keyof typeof ADVICE

export const kafka = defineKind({
  configSchema: checkedSchema,
  settingsSchema: checkedSchema,
  placeholders: {
    ...credentialPlaceholders,
    bootstrapServers: Array.from({ length: 3 }, () => `${'x'.repeat(130)}:9098`).join(),
    topic: 'x'.repeat(249),
    clusterArn: `arn:aws-us-gov:kafka:ap-southeast-10:000000000000:cluster/${'x'.repeat(64)}/${'x'.repeat(40)}`,
  },
  checkConfig(config, path) {
    checkCredentials(config, path)
    const problem = findAuthProblem(config)
    if (problem !== undefined) {
      throw new ConfigurationError(path, `${path} ${problem}`)
    }
  },
  toSettings: (config) => config,
  target: ({ bootstrapServers, topic }) => `kafka://${splitServers(bootstrapServers).join()}/${topic}`,
  advise(code, target) {
    if (code === RETRY_AFTER && target.startsWith('kafka://')) {
      return QUOTA_ADVICE
    }
    return Object.hasOwn(ADVICE, code) ? ADVICE[code as KafkaErrorCode] : undefined
  },
})

export function splitServers(bootstrapServers: string): string[] {
  return bootstrapServers.split(',').map((server) => server.trim())
}

export function usesTls({ tls, bootstrapServers }: KafkaDestination): boolean {
  return tls ?? !isLocal(bootstrapServers)
}

function isServer(server: string): boolean {
  return /^([\w.-]+|\[[\da-f:.]+\]):[1-9]\d*$/i.test(server) && URL.canParse(`kafka://${server}`)
}

function isLocal(bootstrapServers: string): boolean {
  return splitServers(bootstrapServers).every((server) => isServer(server) && isLoopback(new URL(`kafka://${server}`)))
}

function findAuthProblem({
  auth,
  clusterArn,
  secretArn,
  secretEnv,
  tls,
  bootstrapServers,
}: KafkaDestination): string | undefined {
  if (auth === 'iam' && clusterArn === undefined) {
    return 'requires clusterArn when auth is "iam"'
  }
  if (auth !== 'iam' && clusterArn !== undefined) {
    return 'supports clusterArn only when auth is "iam"'
  }
  if (auth !== undefined && auth !== 'iam' && (secretArn ?? secretEnv) === undefined) {
    return `sets auth to "${auth}", which requires ${SECRET_PROPERTY_NAMES}`
  }
  if ((auth === 'iam' || auth === 'plain') && tls === false && !isLocal(bootstrapServers)) {
    return `sets auth to "${auth}" and tls to false, which would send the credentials unencrypted. Remove tls`
  }
  return undefined
}
