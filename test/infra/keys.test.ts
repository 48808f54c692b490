// Tests each combination of encrypted resource, way of setting its key and kind of key.
import { runInNewContext } from 'node:vm'
import * as cdk from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus, type IEventBus } from 'aws-cdk-lib/aws-events'
import { CfnEventBus } from 'aws-cdk-lib/aws-eventsv2'
import { AnyPrincipal, PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Alias, type IKey, Key } from 'aws-cdk-lib/aws-kms'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { type CfnTopic, Topic } from 'aws-cdk-lib/aws-sns'
import { type CfnQueue, Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs'
import type { IConstruct } from 'constructs'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue, OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { resolveAlarmTopic } from '../../lib/monitoring/alarm-topic.js'
import {
  getSynthesisMessages,
  getSynthesisOutcome,
  otherStack,
  policyStatements,
  buildOutboxProps,
  resource,
  temporaryApp,
} from './synthesis.js'

const env = { account: '111122223333', region: 'eu-central-1' }
const KEY_ARN = 'arn:aws:kms:eu-central-1:111122223333:key/1234abcd'

const keys = {
  'in the same stack': (stack: cdk.Stack) => new Key(stack, 'Key'),
  'in an earlier stack': (stack: cdk.Stack) => new Key(new cdk.Stack(stack.node.root, 'Keys', { env }), 'Key'),
  'that is imported': (stack: cdk.Stack) => Key.fromKeyArn(stack, 'Key', KEY_ARN),
  'that AWS manages': (stack: cdk.Stack) => Alias.fromAliasName(stack, 'Key', 'alias/aws/sqs'),
} satisfies Record<string, (stack: cdk.Stack) => IKey>

const findQueuesAndTopics = (scope: IConstruct) =>
  scope.node
    .findAll()
    .filter(
      (construct) => cdk.CfnResource.isCfnResource(construct) && /::(Queue|Topic)$/.test(construct.cfnResourceType),
    ) as (CfnQueue | CfnTopic)[]

type Way = 'a prop' | 'an injector' | 'an aspect' | 'an escape hatch'

/**
 * Calls `build` and sets the key on the stack's queues and topics. `build` only receives the key if `way` is a prop.
 */
function encrypt<Built>(stack: cdk.Stack, way: Way, key: IKey, build: (prop: IKey | undefined) => Built): Built {
  const inject = (constructUniqueId: string, props: object) =>
    cdk.PropertyInjectors.of(stack).add({
      constructUniqueId,
      inject: (originalProps: object) => ({ ...originalProps, ...props }),
    })
  if (way === 'an injector') {
    inject(Queue.PROPERTY_INJECTION_ID, { encryption: QueueEncryption.KMS, encryptionMasterKey: key })
    inject(Topic.PROPERTY_INJECTION_ID, { masterKey: key })
  }

  if (way === 'an aspect') {
    cdk.Aspects.of(stack).add({
      visit(node) {
        if (node.node.children.length === 0) {
          for (const cfnResource of findQueuesAndTopics(node)) {
            cfnResource.kmsMasterKeyId = key.keyArn
          }
        }
      },
    })
  }

  const built = build(way === 'a prop' ? key : undefined)
  // The escape hatch specifies the key by ID instead of ARN.
  if (way === 'an escape hatch') {
    for (const cfnResource of findQueuesAndTopics(stack)) {
      cfnResource.addPropertyOverride('KmsMasterKeyId', key.keyId)
    }
  }
  return built
}

function createConsumer(stack: cdk.Stack, source: 'bus' | 'topic' | IEventBus, encryptionKey?: IKey) {
  const code = Code.fromInline('exports.handler = () => {}')
  const handler = new LambdaFunction(stack, 'Stock', { runtime: Runtime.NODEJS_26_X, handler: 'index.handler', code })
  const importTopic = (id: string) => Topic.fromTopicArn(stack, id, `arn:aws:sns:eu-central-1:111122223333:${id}`)
  const from = source === 'bus' ? new EventBus(stack, 'Orders') : source === 'topic' ? importTopic('orders') : source
  const props = {
    from,
    events: ['OrderPlaced'],
    handler,
    alarmTopic: importTopic('alarms'),
    ...(encryptionKey && { encryptionKey }),
  }
  return new ConsumerQueue(stack, 'Consumer', props)
}

/** Creates an outbox whose alarm topic may have any key, because separate tests cover that. */
function createOutbox(stack: cdk.Stack, changes: object = {}) {
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, changes))
  cdk.Annotations.of(outbox).acknowledgeWarning('aurora-outbox-relay:alarmTopicKey')
  return outbox
}

/**
 * Returns the levels of the messages about keys that match a pattern. Acknowledges a refusal so that the other messages
 * and the template can be read.
 */
function getMessageLevels(stack: cdk.Stack, pattern: RegExp): string {
  const messages = [...getSynthesisOutcome(stack)]
  const [, refusedId] = /acknowledgeWarning\('(.+?)'\)/.exec(messages[0] ?? '') ?? []
  if (refusedId !== undefined) {
    cdk.Annotations.of(stack).acknowledgeWarning(refusedId)
    messages.push(...getSynthesisMessages(stack))
  }

  return messages
    .filter((message) => pattern.test(message) && !message.includes('alarmTopicPolicy'))
    .map((message) => message.split(':')[0])
    .join(' ')
}

/** Returns the service principals in the key's policy. */
const getAllowedServices = (key: IKey): unknown[] =>
  policyStatements(Template.fromStack(cdk.Stack.of(key)), 'AWS::KMS::Key').flatMap(
    ({ Principal }) => (Principal as { Service?: string }).Service ?? [],
  )

const usesKey = (stack: cdk.Stack, role: string, action: string): boolean =>
  JSON.stringify(resource(Template.fromStack(stack), 'AWS::IAM::Policy', `${role}RoleDefaultPolicy`)).includes(action)

/** The levels of the messages for each kind of key, in the order of `keys`. */
type Row = readonly [Way, string, string, string, string]
const MESSAGE_LABELS: Readonly<Record<string, string>> = {
  '': 'no message',
  info: 'an info message',
  'info info': 'two info messages',
  'info info info': 'three info messages',
  warning: 'a warning',
  refusal: 'a refusal',
  'refusal info': 'a refusal and an info message',
}
const buildCases = (rows: readonly Row[]) =>
  rows.flatMap(([way, ...levels]) =>
    Object.entries(keys).map(([kind, keyIn], index) => {
      const expected = levels[index]!
      const label = `${MESSAGE_LABELS[expected] ?? expected} if ${way} sets a KMS key ${kind}`
      return [label, { way, kind, keyIn, expected }] as const
    }),
  )

describe.each([
  ['bus', 'events.amazonaws.com'],
  ['topic', 'sns.amazonaws.com'],
] as const)('a ConsumerQueue that subscribes to a %s', (source, service) => {
  it.each(
    buildCases([
      ['a prop', '', '', 'info', 'refused'],
      ['an injector', '', '', 'info', 'refusal'],
      // The second message is about the handler.
      ['an aspect', 'refusal info', 'refusal info', 'info info', 'refusal'],
      ['an escape hatch', 'refusal info', 'refusal info', 'info info', 'refusal'],
    ]).filter(([, { expected }]) => expected !== 'refused'),
  )('synthesis emits %s', (_, { way, keyIn, expected }) => {
    const stack = otherStack()
    const key = keyIn(stack)

    encrypt(stack, way, key, (prop) => createConsumer(stack, source, prop))
    expect(getMessageLevels(stack, /key/)).toBe(expected)
    expect(getAllowedServices(key).includes(service)).toBe(expected === '')

    const allowStatements = policyStatements(Template.fromStack(stack), 'AWS::SQS::QueuePolicy').filter(
      ({ Effect }) => Effect === 'Allow',
    )
    const ownSource: unknown = expect.stringMatching(/aws:Source(Arn|Account)/)
    expect(allowStatements.map(({ Condition }) => JSON.stringify(Condition))).toEqual([ownSource, ownSource])
  })

  it.each(
    (['an aspect', 'an escape hatch'] as const).flatMap((way) =>
      (['in the same stack', 'in an earlier stack'] as const).map((kind) => [way, kind] as const),
    ),
  )('can use a KMS key that %s sets if the key is defined %s and also passed as encryptionKey', (way, kind) => {
    const stack = otherStack()
    const key = keys[kind](stack)
    encrypt(stack, way, key, () => createConsumer(stack, source, key))

    expect(getMessageLevels(stack, /key/)).toBe('')
    expect(getAllowedServices(key)).toEqual([service])
    expect(usesKey(stack, 'StockService', 'kms:Decrypt')).toBe(true)
  })

  it('rejects an AWS managed key as its encryptionKey', () => {
    const stack = otherStack()

    expect(() => createConsumer(stack, source, keys['that AWS manages'](stack))).toThrow(
      `encryptionKey is alias/aws/sqs, which ${service} cannot use`,
    )
  })

  it('restricts every sender to an encrypted queue by source ARN or account', () => {
    const stack = otherStack()
    createConsumer(stack, source, new Key(stack, 'Key'))
    const allowStatements = policyStatements(Template.fromStack(stack), 'AWS::SQS::QueuePolicy').filter(
      ({ Effect }) => Effect === 'Allow',
    )

    expect(
      allowStatements.map(({ Condition }) => /aws:Source(Arn|Account)/.test(JSON.stringify(Condition ?? {}))),
    ).toEqual([true, true])
  })
})

describe('a ConsumerQueue with KMS encryption', () => {
  it('can decrypt with a key that is imported by alias', () => {
    const stack = otherStack()
    createConsumer(stack, 'bus', Alias.fromAliasName(stack, 'Key', 'alias/shop'))

    expect(usesKey(stack, 'StockService', '"kms:ResourceAliases":"alias/shop"')).toBe(true)
  })

  it('accepts a key from an earlier stack if the bus ARN is a parameter', () => {
    const stack = otherStack()
    const key = keys['in an earlier stack'](stack)
    createConsumer(
      stack,
      EventBus.fromEventBusArn(stack, 'Bus', new cdk.CfnParameter(stack, 'BusArn').valueAsString),
      key,
    )

    expect(getMessageLevels(stack, /key/)).toBe('')
    expect(getAllowedServices(key)).toEqual(['events.amazonaws.com'])
  })

  it('has a KMS key that the relay can use if the queue is also a destination', () => {
    const stack = otherStack()
    createOutbox(stack, { destinations: { stock: createConsumer(stack, 'bus', new Key(stack, 'Key')).queue } })

    expect(usesKey(stack, 'OutboxRelay', 'kms:GenerateDataKey')).toBe(true)
    expect(getMessageLevels(stack, /key/)).toBe('')
  })

  it('is refused if a property injector gives its dead-letter queue a separate KMS key', () => {
    const stack = otherStack()
    const inject = (originalProps: object) => ({ ...originalProps, encryption: QueueEncryption.KMS })
    cdk.PropertyInjectors.of(stack).add({ constructUniqueId: Queue.PROPERTY_INJECTION_ID, inject })
    createConsumer(stack, 'bus')

    expect(getMessageLevels(stack, /DeadLetters has the key .* events that cannot reach the queue are lost/)).toBe(
      'refusal',
    )
  })

  const sns = new ServicePrincipal('sns.amazonaws.com')
  const requiredActions = ['kms:Decrypt', 'kms:GenerateDataKey']
  const forTopic = (name: string) => ({
    ArnEquals: { 'aws:SourceArn': `arn:aws:sns:eu-central-1:111122223333:${name}` },
  })

  it.each<[string, string, object]>([
    ['no message if its key policy allows SNS', '', { principals: [sns], actions: requiredActions }],
    [
      'no message if its key policy allows its topic',
      '',
      { principals: [sns], actions: requiredActions, conditions: forTopic('orders') },
    ],
    [
      'an info message if its key policy only allows another topic',
      'info',
      { principals: [sns], actions: requiredActions, conditions: forTopic('invoices') },
    ],
    [
      'an info message if its key policy does not allow kms:GenerateDataKey',
      'info',
      { principals: [sns], actions: ['kms:Decrypt'] },
    ],
    [
      'an info message if its key policy allows any principal',
      'info',
      { principals: [new AnyPrincipal()], actions: requiredActions },
    ],
    [
      'a refusal if its key policy only adds a Deny statement',
      'refusal',
      { effect: 'Deny', principals: [new AnyPrincipal()], actions: ['kms:DisableKey'] },
    ],
    [
      'a refusal if its key policy only allows another service',
      'refusal',
      { principals: [new ServicePrincipal('events.amazonaws.com')], actions: requiredActions },
    ],
  ])('gets %s', (_, level, statement) => {
    const stack = otherStack()
    const key = new Key(stack, 'Key')
    key.addToResourcePolicy(new PolicyStatement({ resources: ['*'], ...statement }))

    encrypt(stack, 'an aspect', key, () => createConsumer(stack, 'topic'))

    expect(getMessageLevels(stack, /sns\.amazonaws\.com/)).toBe(level)
  })

  it("gets an info message if a condition selects its key policy's principal", () => {
    const stack = otherStack()
    const key = new Key(stack, 'Key')
    const Principal = cdk.Fn.conditionIf('IsProd', { Service: 'sns.amazonaws.com' }, { AWS: stack.account })
    const resource = key.node.defaultChild as cdk.CfnResource
    resource.addPropertyOverride('KeyPolicy', { Statement: [{ Effect: 'Allow', Action: 'kms:*', Principal }] })

    encrypt(stack, 'an aspect', key, () => createConsumer(stack, 'topic'))

    expect(getMessageLevels(stack, /sns\.amazonaws\.com/)).toBe('info')
  })

  it.each<[string, unknown, string]>([
    [
      'two info messages if its key is overridden with an intrinsic function',
      { 'Fn::ImportValue': 'key' },
      'info info',
    ],
    ['no message if its key is overridden with AWS::NoValue', cdk.Aws.NO_VALUE, ''],
  ])('synthesizes with %s', (_, value, levels) => {
    const stack = otherStack()
    for (const cfnResource of findQueuesAndTopics(createConsumer(stack, 'bus'))) {
      cfnResource.addPropertyOverride('KmsMasterKeyId', value)
    }

    expect(getMessageLevels(stack, /key/)).toBe(levels)
  })

  it('synthesizes after the app acknowledges consumerQueueKey', () => {
    const stack = otherStack()
    const consumer = encrypt(stack, 'an aspect', keys['that AWS manages'](stack), () => createConsumer(stack, 'bus'))
    cdk.Annotations.of(consumer).acknowledgeWarning('aurora-outbox-relay:consumerQueueKey')

    expect(getMessageLevels(stack, /key/)).toBe('')
  })
})

describe.each(['created', 'provided by the app'])('an alarm topic that is %s', (origin) => {
  const createAlarmTopic = (stack: cdk.Stack, masterKey: IKey | undefined) =>
    resolveAlarmTopic(
      stack,
      'Alarms',
      origin === 'provided by the app' ? { topic: new Topic(stack, 'Topic', { masterKey }) } : {},
    )

  it.each(
    buildCases([
      ...(origin === 'provided by the app' ? [['a prop', '', '', 'warning', 'refusal'] as const] : []),
      ['an injector', '', '', 'warning', 'refusal'],
      ['an aspect', 'refusal', 'refusal', 'info', 'refusal'],
      ['an escape hatch', 'refusal', 'refusal', 'info', 'refusal'],
    ]),
  )('synthesis emits %s', (_, { way, keyIn, expected }) => {
    const stack = otherStack()
    const key = keyIn(stack)

    encrypt(stack, way, key, (prop) => createAlarmTopic(stack, prop))

    expect(getMessageLevels(stack, /key/)).toBe(expected)
    expect(getAllowedServices(key).includes('cloudwatch.amazonaws.com')).toBe(expected === '')
  })
})

it("synthesis does not warn about an alarm topic's AWS managed key if an aspect replaces it", () => {
  const stack = otherStack()
  const key = new Key(stack, 'Own')
  key.grantEncryptDecrypt(new ServicePrincipal('cloudwatch.amazonaws.com'))
  const topic = new Topic(stack, 'Topic', { masterKey: keys['that AWS manages'](stack) })

  encrypt(stack, 'an aspect', key, () => resolveAlarmTopic(stack, 'Alarms', { topic }))

  expect(getMessageLevels(stack, /key/)).toBe('')
})

describe('KMS keys on destinations and the FailedInvocations queue', () => {
  const build = (stack: cdk.Stack, key?: IKey) =>
    createOutbox(stack, {
      destinations: {
        queue: new Queue(stack, 'Queue', { encryptionMasterKey: key }),
        topic: new Topic(stack, 'Topic', { masterKey: key }),
      },
      routes: [],
    })

  it.each(
    buildCases([
      ['a prop', '', '', '', ''],
      ['an injector', '', '', '', ''],
      ['an aspect', 'info info info', 'info info info', 'info info info', ''],
      ['an escape hatch', 'info info info', 'info info info', 'info info info', ''],
    ]),
  )('synthesis emits %s', (_, { way, kind, keyIn, expected }) => {
    const stack = otherStack()
    encrypt(stack, way, keyIn(stack), (prop) => build(stack, prop))
    expect(getMessageLevels(stack, /destinations\.\w+ uses a KMS key set|failed invocations/)).toBe(expected)
    expect(usesKey(stack, 'OutboxRelay', 'kms:GenerateDataKey')).toBe(expected === '' && kind !== 'that AWS manages')

    // SQS rejects a queue that specifies both kinds of encryption.
    const { Properties } = resource(Template.fromStack(stack), 'AWS::SQS::Queue', 'OutboxFailedInvocations')
    expect(Properties.SqsManagedSseEnabled).toBe(way === 'a prop' ? true : undefined)
  })

  it.each(['in the same stack', 'in an earlier stack', 'that is imported'] as const)(
    'the grants that synthesis suggests let the functions use a key %s',
    (kind) => {
      const synthesize = (calls: readonly string[]) => {
        const stack = otherStack()
        const key = keys[kind](stack)
        const outbox = encrypt(stack, 'an aspect', key, () => build(stack))
        for (const call of calls) {
          runInNewContext(call.replace('!', ''), { key, outbox, ServicePrincipal })
        }
        return stack
      }
      const calls = getSynthesisMessages(synthesize([])).flatMap(
        (message) => message.match(/key\.grant[^;[]+\)/g) ?? [],
      )
      const stack = synthesize(calls)

      expect(getMessageLevels(stack, /key/)).toBe(kind === 'that is imported' ? 'info' : '')
      for (const role of ['Relay', 'Cleanup', 'Migrate']) {
        expect(usesKey(stack, `Outbox${role}`, 'kms:GenerateDataKey')).toBe(true)
      }
    },
  )

  it('synthesis reports that a queue in another account needs a customer managed key', () => {
    const app = temporaryApp()
    const partner = new cdk.Stack(app, 'Partner', { env: { ...env, account: '444455556666' } })
    const queue = encrypt(
      partner,
      'an aspect',
      keys['that AWS manages'](partner),
      () => new Queue(partner, 'Queue', { queueName: 'a' }),
    )
    const stack = new cdk.Stack(app, 'Shop', { env })
    createOutbox(stack, { destinations: { queue } })

    expect(getMessageLevels(stack, /account 444455556666\. It needs a customer managed key/)).toBe('info')
  })

  it.each([
    ["an info message if a Custom Event Bus's overridden key is not passed to eventBusV2", 'not passed on', 'info'],
    ["no message if a Custom Event Bus's overridden key is passed to eventBusV2", 'passed on', ''],
  ])('synthesis emits %s', (_, state, level) => {
    const stack = otherStack()
    const [key, bus] = [new Key(stack, 'Key'), new CfnEventBus(stack, 'V2', { name: 'shop' })]
    createOutbox(stack, {
      destinations: { bus: OutboxDestination.eventBusV2(bus, state === 'passed on' ? { key } : {}) },
    })
    bus.addPropertyOverride('EncryptionConfiguration.KmsKeyIdentifier', key.keyArn)

    expect(getMessageLevels(stack, /eventBusV2\(bus, \{ key \}\)/)).toBe(level)
  })
})
