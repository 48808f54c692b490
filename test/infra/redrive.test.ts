// What the constructs provide for `outbox retry --consumer`. The `iam` stage simulates the requests themselves.
import { CfnParameter, type CfnResource, type Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { SqsEventSource } from 'aws-cdk-lib/aws-lambda-event-sources'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { type IQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue, type ConsumerQueueProps, OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { buildFunctionProps } from './existing-app.js'
import { buildOutboxProps, getFunctionEnvironment, getResourcesByType, otherStack } from './synthesis.js'

const QUEUE_ACTIONS = ['sqs:GetQueueAttributes', 'sqs:GetQueueUrl', 'sqs:SendMessage']
const DEAD_LETTER_ACTIONS = [
  'sqs:DeleteMessage',
  'sqs:GetQueueAttributes',
  'sqs:GetQueueUrl',
  'sqs:ListDeadLetterSourceQueues',
  'sqs:ListMessageMoveTasks',
  'sqs:ReceiveMessage',
  'sqs:StartMessageMoveTask',
]

function createApp() {
  const stack = otherStack()
  const onCall = new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() })
  const createHandler = (id: string) => new LambdaFunction(stack, id, buildFunctionProps())
  const handler = createHandler('Handler')
  const shared = { from: new EventBus(stack, 'Source'), alarmTopic: new Topic(stack, 'Pages'), events: ['Placed'] }

  return {
    stack,
    onCall,
    handler,
    createHandler,
    createOutbox: (changes?: Partial<OutboxRelayProps>) =>
      new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, changes)),
    subscribe: (id: string, changes?: Partial<ConsumerQueueProps>) =>
      new ConsumerQueue(stack, id, { ...shared, handler, ...changes }),
  }
}

function createQueue(stack: Stack, id: string, maxReceiveCount = 5) {
  const deadLetterQueue = new Queue(stack, `${id}DeadLetters`)
  const queue = new Queue(stack, id, { deadLetterQueue: { queue: deadLetterQueue, maxReceiveCount } })
  return { queue, deadLetterQueue }
}

/** Returns a function that lists the `OnCall` role's actions on a resource. */
function readGrants(stack: Stack): (arn: string) => string[] {
  const policies = Object.entries(getResourcesByType(Template.fromStack(stack), 'AWS::IAM::Policy'))
  const [, policy] = policies.find(([id]) => id.startsWith('OnCall'))!
  const { Statement } = policy.Properties['PolicyDocument'] as { Statement: { Action: string[]; Resource: unknown }[] }

  return (arn) =>
    Statement.filter(({ Resource }) => JSON.stringify(Resource).includes(JSON.stringify(stack.resolve(arn))))
      .flatMap(({ Action }) => Action)
      .sort()
}

describe('grantRedrive', () => {
  it("covers an outbox's consumers and destination queues, including those that are added later", () => {
    const { stack, onCall, createHandler, createOutbox } = createApp()
    const billing = createQueue(stack, 'Billing')
    const outbox = createOutbox({ destinations: { billing: billing.queue } })
    const add = (name: string) =>
      outbox.addConsumer(name, { handler: createHandler(name), events: ['Placed'], inbox: true })

    const stock = add('stock')
    outbox.grantRedrive(onCall)
    const mail = add('mail')

    const getActions = readGrants(stack)
    for (const { queue, deadLetterQueue } of [billing, stock, mail]) {
      expect(getActions(queue.queueArn)).toEqual(QUEUE_ACTIONS)
      expect(getActions(deadLetterQueue.queueArn)).toEqual(DEAD_LETTER_ACTIONS)
    }
  })

  it("covers a ConsumerQueue's queues and their key, but not another consumer's", () => {
    const { stack, onCall, subscribe } = createApp()
    const encryptionKey = new Key(stack, 'Key')
    const stock = subscribe('Stock', { encryptionKey })
    const mail = subscribe('Mail')

    stock.grantRedrive(onCall)

    const getActions = readGrants(stack)
    expect(getActions(stock.queue.queueArn)).toEqual(QUEUE_ACTIONS)
    expect(getActions(stock.deadLetterQueue.queueArn)).toEqual(DEAD_LETTER_ACTIONS)
    expect(getActions(encryptionKey.keyArn)).toEqual(['kms:Decrypt', 'kms:GenerateDataKey'])
    expect(getActions(mail.deadLetterQueue.queueArn)).toEqual([])
  })

  it('is rejected if the outbox has no queue to grant', () => {
    const { stack, onCall, createOutbox } = createApp()

    createOutbox().grantRedrive(onCall)

    expect(() => Template.fromStack(stack)).toThrow(/grantRedrive has no effect.*For a ConsumerQueue/)
  })
})

describe('OUTBOX_MAX_RECEIVE_COUNT', () => {
  type App = ReturnType<typeof createApp>
  const setLimit = ({ node }: IQueue, limit: number) =>
    (node.defaultChild as CfnResource).addPropertyOverride('RedrivePolicy.maxReceiveCount', limit)
  const addSource = ({ handler, subscribe }: App, queue: IQueue) => {
    subscribe('Stock', { maxReceiveCount: 3 })
    handler.addEventSource(new SqsEventSource(queue))
  }

  it.each<[string, (app: App) => unknown, string | undefined]>([
    [
      'is the limit of a consumer from addConsumer',
      ({ createOutbox, handler }) =>
        createOutbox().addConsumer('stock', { handler, events: ['Placed'], inbox: true, maxReceiveCount: 7 }),
      '7',
    ],
    [
      'is the largest limit of multiple queues',
      ({ subscribe }) => [3, 12, 4].map((maxReceiveCount) => subscribe(`Queue${maxReceiveCount}`, { maxReceiveCount })),
      '12',
    ],
    ['follows an escape hatch', ({ subscribe }) => setLimit(subscribe('Stock').queue, 9), '9'],
    ["includes the app's own event source", (app) => addSource(app, createQueue(app.stack, 'Own', 20).queue), '20'],
    [
      'is omitted if the function also reads an imported queue',
      (app) => addSource(app, Queue.fromQueueArn(app.stack, 'Own', 'arn:aws:sqs:us-east-1:111122223333:own')),
      undefined,
    ],
    [
      'is omitted if a limit is a parameter',
      ({ stack, subscribe }) =>
        setLimit(subscribe('Stock').queue, new CfnParameter(stack, 'Limit', { type: 'Number' }).valueAsNumber),
      undefined,
    ],
  ])('%s', (_title, arrange, expected) => {
    const app = createApp()

    arrange(app)

    expect(getFunctionEnvironment(Template.fromStack(app.stack), 'Handler')['OUTBOX_MAX_RECEIVE_COUNT']).toBe(expected)
  })
})
