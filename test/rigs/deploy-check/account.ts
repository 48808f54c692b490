import assert from 'node:assert'
import {
  CloudFormationClient,
  DescribeStackEventsCommand,
  DescribeStackResourcesCommand,
  DescribeStacksCommand,
  type Stack,
} from '@aws-sdk/client-cloudformation'
import {
  CreateEventBusCommand,
  EventBridgeClient,
  ListEventBusesCommand,
  PutRuleCommand,
  PutTargetsCommand,
} from '@aws-sdk/client-eventbridge'
import {
  CreateQueueCommand,
  DeleteMessageCommand,
  ListQueuesCommand,
  ReceiveMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs'
import { waitFor } from '../../../scripts/support/poll.js'
import { ACCOUNT, REGION } from '../../../src/local/protocol/service-call.js'
import { credentials } from './cdk.js'

/** The schedule fires every 60 s and MiniStack polls it every 10 s. The rest is a margin for a busy machine. */
export const TICK_SECONDS = 150

export interface Queue {
  readonly url: string
  readonly arn: string
}

/** Creates prerequisite resources and inspects the account using the AWS APIs. */
export interface Account {
  queue(name: string): Promise<Queue>
  /** Creates a bus with a rule that sends events from `source` to the returned queue. */
  bus(name: string, source: string): Promise<{ readonly arn: string; readonly target: Queue }>
  /** Finds a stack's queue by its name prefix. */
  queueLike(name: string): Promise<Queue>
  /** Finds a stack's bus by its name prefix and forwards all of its events to a new queue. */
  listenToBusLike(name: string): Promise<Queue>
  /** Waits for the event to arrive in the queue, deletes the message and returns its body. */
  received(queue: Queue, eventId: string): Promise<string>
  /** The reasons in a stack's events, newest first. */
  stackEvents(stackName: string): Promise<readonly string[]>
  /** Returns undefined if the stack doesn't exist. */
  stackStatus(stackName: string): Promise<string | undefined>
  /** Lists the resources that a stack has now. */
  stackResources(stackName: string): Promise<readonly Record<'type' | 'logicalId' | 'physicalId', string>[]>
  /** Returns the outputs of a stack by their names. */
  stackOutputs(stackName: string): Promise<Readonly<Record<string, string | undefined>>>
}

export function openAccount(endpoint: string, signal: AbortSignal): Account {
  const options = { endpoint, region: REGION, credentials }
  const sqs = new SQSClient(options)
  const events = new EventBridgeClient(options)
  const cloudFormation = new CloudFormationClient(options)

  async function findStack(name: string): Promise<Stack | undefined> {
    const { Stacks = [] } = await cloudFormation.send(new DescribeStacksCommand())
    return Stacks.find(({ StackName }) => StackName === name)
  }

  async function queue(name: string): Promise<Queue> {
    const { QueueUrl = '' } = await sqs.send(new CreateQueueCommand({ QueueName: name }))
    return { url: QueueUrl, arn: `arn:aws:sqs:${REGION}:${ACCOUNT}:${name}` }
  }

  async function forwardEvents(bus: string, target: Queue, pattern: object): Promise<void> {
    const rule = { EventBusName: bus, Name: 'all' }
    await events.send(new PutRuleCommand({ ...rule, EventPattern: JSON.stringify(pattern) }))
    await events.send(
      new PutTargetsCommand({ EventBusName: bus, Rule: rule.Name, Targets: [{ Id: 'queue', Arn: target.arn }] }),
    )
  }

  return {
    queue,
    async bus(name, source) {
      const target = await queue(`${name}-target`)
      const { EventBusArn = '' } = await events.send(new CreateEventBusCommand({ Name: name }))
      await forwardEvents(name, target, { source: [source] })
      return { arn: EventBusArn, target }
    },
    async queueLike(name) {
      const { QueueUrls = [] } = await sqs.send(new ListQueuesCommand({ QueueNamePrefix: name }))
      const [url] = QueueUrls
      assert(url, `no queue begins with ${name}`)
      return { url, arn: `arn:aws:sqs:${REGION}:${ACCOUNT}:${url.slice(url.lastIndexOf('/') + 1)}` }
    },
    async listenToBusLike(name) {
      const { EventBuses = [] } = await events.send(new ListEventBusesCommand({ NamePrefix: name }))
      const bus = EventBuses[0]?.Name
      assert(bus, `no bus begins with ${name}`)
      const target = await queue(`${name}-target`)
      await forwardEvents(bus, target, { 'detail-type': [{ exists: true }] })
      return target
    },
    received: ({ url }, eventId) =>
      waitFor(`event ${eventId} in ${url}`, { seconds: TICK_SECONDS, signal }, async () => {
        const { Messages = [] } = await sqs.send(
          new ReceiveMessageCommand({ QueueUrl: url, MaxNumberOfMessages: 10, WaitTimeSeconds: 1 }),
        )
        for (const { ReceiptHandle } of Messages) {
          await sqs.send(new DeleteMessageCommand({ QueueUrl: url, ReceiptHandle }))
        }
        return Messages.find(({ Body }) => Body?.includes(eventId))?.Body
      }),
    async stackEvents(StackName) {
      const { StackEvents = [] } = await cloudFormation.send(new DescribeStackEventsCommand({ StackName }))
      return StackEvents.flatMap(({ ResourceStatusReason }) => ResourceStatusReason ?? [])
    },
    async stackResources(StackName) {
      const { StackResources = [] } = await cloudFormation.send(new DescribeStackResourcesCommand({ StackName }))
      return StackResources.map(({ ResourceType = '', LogicalResourceId = '', PhysicalResourceId = '' }) => ({
        type: ResourceType,
        logicalId: LogicalResourceId,
        physicalId: PhysicalResourceId,
      }))
    },
    async stackOutputs(stackName) {
      const { Outputs = [] } = (await findStack(stackName)) ?? {}
      return Object.fromEntries(Outputs.map(({ OutputKey = '', OutputValue }) => [OutputKey, OutputValue]))
    },
    stackStatus: async (stackName) => (await findStack(stackName))?.StackStatus,
  }
}
