import { describe, expect, it } from 'vitest'
import { parseStackConfig } from '../../src/config/file/parse.js'
import { catchExampleError, type Mistake } from './synthesis.js'

const mistakes: readonly Mistake[] = [
  ['no installation', { installation: undefined }, 'installation is missing. It must be a string'],
  [
    'an installation name with a space',
    { installation: 'my orders' },
    'installation must be 1 to 63 letters, digits, "-" or "_". Received: "my orders"',
  ],
  ['an unknown property', { retention: 7 }, 'retention is not a valid property. Did you mean retentionDays?'],
  [
    'a source that AWS reserves',
    { source: 'aws.orders' },
    'source must not begin with "aws.", which EventBridge reserves. Received: "aws.orders"',
  ],
  [
    'a route to an unknown destination',
    { routes: [{ eventType: 'Order*', to: 'orders' }] },
    'routes[0].to sends "Order*" to "orders", which is not configured. Configured destinations: bus, billing, shipping',
  ],
  [
    'a route to one known and one unknown destination',
    { routes: [{ eventType: 'Order*', to: ['bus', 'audit'] }] },
    'routes[0].to sends "Order*" to "audit", which is not configured. Configured destinations: bus, billing, shipping',
  ],
  [
    'an unknown onFailure value',
    { routes: [{ eventType: 'Order*', to: 'bus', onFailure: 'ignore' }] },
    'routes[0].onFailure must be one of "block", "skip". Received: "ignore"',
  ],
  [
    'an unknown profile',
    { profile: 'fast' },
    'profile must be one of "continuous", "drain", "on-demand". Received: "fast"',
  ],
  [
    'a passSeconds that leaves a gap between runs',
    { relay: { passSeconds: 55 } },
    'relay.passSeconds is 55, but must exceed the schedule interval (60 s) or delivery would stop between runs. Set it to 75 or shorten the interval',
  ],
  [
    'a schedule interval longer than a run',
    { tickMinutes: 5 },
    'relay.passSeconds is 75, but must exceed the schedule interval (300 s) or delivery would stop between runs. Set it to 315 or shorten the interval',
  ],
  [
    'a passSeconds above 840',
    { relay: { passSeconds: 900 } },
    'relay.passSeconds must be at most 840. Received: 900 (s)',
  ],
  ['a fractional claimRows', { relay: { claimRows: 0.5 } }, 'relay.claimRows must be an integer. Received: 0.5 (rows)'],
  [
    'an unknown relay setting',
    { relay: { batchSize: 10 } },
    'relay.batchSize is not a valid property. Remove it. For valid properties, see docs/reference/configuration.md',
  ],
  ['a string for claimRows', { relay: { claimRows: '100' } }, 'relay.claimRows must be a number. Received: "100"'],
  [
    'a request timeout that is too long for the lease',
    { relay: { requestTimeoutMs: 8000 } },
    'relay.requestTimeoutMs is 8000, but must be below 8000 so that requests finish before the 15 s lease expires. Reduce it or increase relay.leaseSeconds',
  ],
  [
    'a retryBaseMs above retryCapMs',
    { relay: { retryBaseMs: 5000, retryCapMs: 1000 } },
    'relay.retryBaseMs is 5000, but must not exceed relay.retryCapMs (1000)',
  ],
  [
    'a one-minute schedule interval with the drain profile',
    { profile: 'drain', tickMinutes: 1 },
    'tickMinutes is 1 minute, but the "drain" profile requires one of 10, 12, 15, 20, 30, 60 minutes',
  ],
  [
    'a backlog threshold that is too low for the drain profile',
    { profile: 'drain', alarms: { backlogAgeSeconds: 659 } },
    'alarms.backlogAgeSeconds is 659 s, but must exceed the schedule interval (600 s) by at least a minute. With the "drain" profile, events normally wait for the next run and for the cluster to resume. Set it to 660 s or more',
  ],
  [
    'both an email address and a topic for alarms',
    { alarms: { email: 'on-call@example.com', topicArn: 'arn:aws:sns:eu-central-1:111122223333:on-call' } },
    'alarms.email is "on-call@example.com", but you also specified an alarm topic. Remove alarms.email and subscribe the address to that topic',
  ],
  ['more than eight relays', { relays: 9 }, 'relays must be at most 8. Received: 9'],
  [
    'too little reserved concurrency for overlapping runs',
    { reservedConcurrency: 1 },
    'reservedConcurrency is 1, but the relay running for up to 90 s every 60 s may need 2 concurrent executions. Throttling would stall delivery. Set it to 2 or more, or omit it',
  ],
  [
    'an unknown schemaManagement value',
    { schemaManagement: 'managed' },
    'schemaManagement must be one of "at-deployment", "managed-elsewhere". Received: "managed"',
  ],
  [
    'an alarm topic in another region',
    { alarms: { topicArn: 'arn:aws:sns:us-east-1:111122223333:on-call' } },
    'alarms.topicArn is in us-east-1 (arn:aws:sns:us-east-1:111122223333:on-call), but the cluster and the stack are in eu-central-1. Use a resource in eu-central-1',
  ],
  [
    'password rotation for a schema that is managed elsewhere',
    { schemaManagement: 'managed-elsewhere', passwordRotationDays: 7 },
    'passwordRotationDays is 7 days, but rotation requires the migrate function, which is not created when the schema is managed elsewhere. Remove the rotation setting, or set schemaManagement to "at-deployment"',
  ],
  [
    'takeOverFrom for a schema that is managed elsewhere',
    { schemaManagement: 'managed-elsewhere', takeOverFrom: 'shop' },
    'takeOverFrom is "shop", but the schema is managed elsewhere. Remove takeOverFrom, set source to the value that consumers expect, and run npx --no-install aurora-outbox-relay migrate --installation orders --take-over-from shop',
  ],
  [
    'a role ARN as the permissions boundary',
    { permissionsBoundaryArn: 'arn:aws:iam::111122223333:role/developers' },
    'permissionsBoundaryArn must be the ARN of an IAM policy (arn:aws:iam::<account>:policy/<name>). Received: "arn:aws:iam::111122223333:role/developers"',
  ],
  ['a number as a tag value', { tags: { 'cost-centre': 42 } }, 'tags["cost-centre"] must be a string. Received: 42'],
  [
    'a tag name that AWS reserves',
    { tags: { 'aws:owner': 'shop' } },
    'tags["aws:owner"]: its name must be 1 to 128 letters, digits, spaces or any of "_.:/=+-@", not beginning with "aws:"',
  ],
  ['a boolean for canary', { canary: true }, 'canary must be one of "on", "off". Received: true'],
  [
    'an interval for a disabled canary',
    { canaryMinutes: 10 },
    'canaryMinutes is 10 minutes, but the canary is off. Remove this setting, or set canary to "on"',
  ],
  ['a canary interval above 60 minutes', { canaryMinutes: 90 }, 'canaryMinutes must be at most 60. Received: 90'],
  [
    'a string as an alarm threshold',
    { alarms: { relayErrors: '3' } },
    'alarms.relayErrors must be a number. Received: "3"',
  ],
  [
    'a queue ARN as the alarm topic',
    { alarms: { topicArn: 'arn:aws:sqs:eu-central-1:111122223333:on-call' } },
    'alarms.topicArn must be the ARN of an SNS topic (arn:aws:sns:<region>:<account>:<name>). Received: "arn:aws:sqs:eu-central-1:111122223333:on-call"',
  ],
  [
    'an invalid runbook URL',
    { alarms: { runbookUrl: 'wiki' } },
    'alarms.runbookUrl must be a valid url. Received: "wiki"',
  ],
  [
    'an invalid email address',
    { alarms: { email: 'on-call' } },
    'alarms.email must be a valid email. Received: "on-call"',
  ],
  [
    'a log retention period that CloudWatch does not support',
    { logRetentionDays: 10 },
    'logRetentionDays must be one of 1, 3, 5, 7, 14, 30, 60, 90, 180, 365, 731. Received: 10',
  ],
  ['a failedRetentionDays of 0', { failedRetentionDays: 0 }, 'failedRetentionDays must be at least 0.001. Received: 0'],
  ['negative retention', { retentionDays: -1 }, 'retentionDays must be at least 0.001. Received: -1'],
]

describe('a configuration that is not an object', () => {
  it.each([
    ['an array', [], 'config must be an object. Received: []'],
    ['null', null, 'config must be an object. Received: null'],
  ])('is rejected: %s', (_what, value, message) => {
    expect(() => parseStackConfig(value)).toThrow(message)
  })
})

describe('an invalid configuration', () => {
  it.each(mistakes)('is rejected with a one-line error: %s', (_mistake, changes, message) => {
    expect(catchExampleError(changes)).toMatchObject({ name: 'ConfigurationError', message })
  })
})
