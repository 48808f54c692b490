// An ignored name would hide a typo, or a setting that a release has removed.
import { CfnParameter } from 'aws-cdk-lib'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ConsumerQueue, DataApiUser, OutboxDestination, OutboxRelay, OutboxRelayStack } from '../../lib/index.js'
import { parseSettings } from '../../src/config/parse.js'
import { cleanupSettings } from '../../src/config/settings.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { readLocalConfig } from '../../src/local/config/local-config.js'
import { startLocalConsumer, startLocalStack } from '../../src/local/index.js'
import { checkStackOptions, checkVariableNames } from '../../src/local/setup/options.js'
import { sqsEvent } from '../../src/local/testing.js'
import { runRelay } from '../../src/runtime/process/index.js'
import { buildOutboxProps, otherStack } from './synthesis.js'

const cluster = {
  clusterArn: 'arn:aws:rds:eu-west-1:111122223333:cluster:shop',
  secretArn: 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:shop-AbCdEf',
  database: 'shop',
}
const orders = { type: 'sqs', create: {} }
const config = { installation: 'shop', cluster, destinations: { orders } }

function createOutbox(changes: object = {}): OutboxRelay {
  const stack = otherStack()
  return new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, changes))
}

/** Creates the stack from a configuration that `parseStackConfig` hasn't seen. */
function createStack(changes: object): OutboxRelayStack {
  return new OutboxRelayStack(otherStack().node.root, 'Unparsed', { config: { ...config, ...changes } as never })
}

function startConsumer(options: object): Promise<unknown> {
  // The options are checked before the first request.
  vi.stubEnv('AWS_ENDPOINT_URL', 'http://127.0.0.1:0')
  onTestFinished(() => void vi.unstubAllEnvs())
  return startLocalConsumer({ name: 'stock', from: 'bus', handler: () => Promise.resolve(), ...options })
}

const entryPoints = {
  OutboxRelay: createOutbox,
  OutboxRelayStack: createStack,
  'OutboxDestination.queue': (options: object) => OutboxDestination.queue(new Queue(otherStack(), 'Queue'), options),
  ConsumerQueue: (props: object) => new ConsumerQueue(otherStack(), 'Consumer', props as never),
  DataApiUser: (props: object) => new DataApiUser(otherStack(), 'User', props as never),
  startLocalStack: (options: object) => startLocalStack({ port: 0, ...options }),
  startLocalConsumer: startConsumer,
  sqsEvent: (options: object) => sqsEvent([], options),
  runRelay: (options: object) => runRelay({ config: { installation: 'shop', destinations: {} }, ...options }),
}

it.each<[entryPoint: keyof typeof entryPoints, field: string, input: object, fix: string]>([
  ['OutboxRelay', 'defaultDestination', { defaultDestination: 'orders' }, 'Remove it'],
  ['OutboxRelay', 'relay.keyRows', { relay: { keyRows: 5 } }, 'Remove it'],
  ['OutboxRelay', 'alarms.leaseLost', { alarms: { leaseLost: 1 } }, 'Remove it'],
  ['OutboxRelay', 'relay.maxAtempts', { relay: { maxAtempts: 5 } }, 'Did you mean maxAttempts?'],
  [
    'OutboxRelay',
    'proxy.conections',
    { proxy: { endpoint: 'proxy.example.com', conections: {} } },
    'mean connections?',
  ],
  ['OutboxRelayStack', 'default', { default: 'orders' }, 'Remove it'],
  ['OutboxRelayStack', 'cluster.schema', { cluster: { ...cluster, schema: 'billing' } }, 'Remove it'],
  ['OutboxRelayStack', 'retentionDay', { retentionDay: 30 }, 'Did you mean retentionDays?'],
  ['OutboxRelayStack', 'relay.maxShards', { relay: { maxShards: 4 } }, 'Remove it'],
  ['OutboxRelayStack', 'alarms.emial', { alarms: { emial: 'a@example.com' } }, 'Remove it'],
  [
    'OutboxRelayStack',
    'destinations.orders.create.ordr',
    { destinations: { orders: { ...orders, create: { ordr: 'fifo' } } } },
    'Did you mean order?',
  ],
  ['OutboxDestination.queue', 'formt', { formt: 'raw' }, 'Did you mean format?'],
  ['ConsumerQueue', 'handlr', { handlr: {} }, 'Did you mean handler?'],
  ['DataApiUser', 'roles', { roles: 'shop' }, 'Did you mean role?'],
  ['startLocalStack', 'configFile', { configFile: 'outbox.json' }, 'Valid options: config,'],
  ['startLocalStack', 'relay', { relay: 0 }, 'Did you mean relays?'],
  ['startLocalStack', 'monitr', { periods: { monitr: 5 } }, 'Did you mean monitor?'],
  ['startLocalStack', 'claimRows', { config: { claimRows: 5 } }, 'Remove it'],
  ['startLocalStack', 'OUTBOX_CLEANUP_ROW', { environment: { OUTBOX_CLEANUP_ROW: '5' } }, 'mean OUTBOX_CLEANUP_ROWS?'],
  ['startLocalConsumer', 'maxRecieveCount', { maxRecieveCount: 2 }, 'Did you mean maxReceiveCount?'],
  ['sqsEvent', 'fifo', { fifo: true }, 'Valid options: order'],
  ['runRelay', 'databaseUri', { databaseUri: 'x' }, 'Did you mean databaseUrl?'],
  ['runRelay', 'default', { config: { ...config, default: 'orders' } }, 'Remove it'],
])('%s rejects %s', async (entryPoint, field, input, fix) => {
  const call = Promise.resolve().then(() => entryPoints[entryPoint](input))

  await expect(call).rejects.toThrow(ConfigurationError)
  await expect(call).rejects.toThrow(`${field} is not a valid`)
  await expect(call).rejects.toThrow(fix)
})

it('sqsEvent rejects a string instead of options', () => {
  expect(() => sqsEvent([], 'fifo' as never)).toThrow('the options of sqsEvent must be an object: { order }')
})

it('metricBacklogAge rejects options instead of a destination', () => {
  expect(() => createOutbox().metricBacklogAge({ label: 'age' } as never)).toThrow('Specify a destination')
})

it('metric rejects an unknown name', () => {
  expect(() => createOutbox().metric('FailedEvent' as never)).toThrow('Did you mean FailedEvents?')
})

describe('a correct program', () => {
  it('can specify tokens and undefined values in an unparsed configuration', () => {
    const stack = otherStack()
    const team = new CfnParameter(stack, 'Team').valueAsString
    const { roleArn } = new Role(stack, 'Role', { assumedBy: new ServicePrincipal('lambda.amazonaws.com') })
    const changes = { tags: { team, owner: roleArn }, permissionsBoundaryArn: roleArn, retentionDays: undefined }

    expect(createStack(changes).outbox.installation).toBe('shop')
  })

  it('can set any local option to undefined', () => {
    const options = { config: undefined, periods: undefined, configFile: undefined }

    expect(() => checkStackOptions(options)).not.toThrow()
    expect(sqsEvent([], { order: undefined })).toEqual({ Records: [] })
  })

  it('can pass settings, credentials and its own environment to the local functions', () => {
    vi.stubEnv('OUTBOX_RING_AFTER_COMMIT', 'on')
    onTestFinished(() => void vi.unstubAllEnvs())
    const hook = { type: 'webhook', url: 'https://localhost', secretEnv: 'OUTBOX_HOOK_KEY' } as const
    const environment = {
      OUTBOX_RING_AFTER_COMMIT: 'on',
      OUTBOX_CLEANUP_ROWS: '5',
      OUTBOX_HOOK_KEY: '{}',
      OUTBOX_SECRET_BROKER: '{}',
      OTEL_TRACES_SAMPLER: 'always_on',
    }

    expect(() => checkVariableNames(environment, readLocalConfig({ destinations: { hook } }))).not.toThrow()
  })

  it("can leave a newer release's variable in a handler's environment", () => {
    const { cleanupRows } = cleanupSettings
    const environment = { OUTBOX_CLEANUP_ROWS: '5', OUTBOX_NEWER_SETTING: 'on' }

    expect(parseSettings({ cleanupRows }, environment)).toEqual({ cleanupRows: 5 })
  })
})
