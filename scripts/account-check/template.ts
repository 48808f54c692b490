// Defines the account check's stack: the trial with a bus, a topic, a service, two observing queues and an expiry.
import assert from 'node:assert'
import {
  Annotations,
  Aws,
  CfnDeletionPolicy,
  CfnOutput,
  CfnResource,
  CfnWaitCondition,
  type App,
  type Stack,
} from 'aws-cdk-lib'
import { EventBus, Match, Rule } from 'aws-cdk-lib/aws-events'
import { SqsQueue } from 'aws-cdk-lib/aws-events-targets'
import { PolicyDocument, PolicyStatement, Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { CfnDBCluster } from 'aws-cdk-lib/aws-rds'
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { OutboxRelayStack, parseStackConfig } from '../../lib/index.js'
import { DATABASE, FAILING_RESOURCE, type Plan } from './plan.js'
import { ATTRIBUTE_HEADER, DECLARED_CONSUMERS, EVENT_TYPES } from './service/contract.js'
import { addService } from './service/template.js'

/** The `failing` variant swaps the routes and then fails, so CloudFormation must roll the routes back. */
export type Variant = 'working' | 'failing'

export function createCheckStack(app: App, plan: Plan, variant: Variant): OutboxRelayStack {
  const isFailing = variant === 'failing'
  // These are the trial's settings. Don't read them from its file, where a user may have entered their own resources.
  const config = parseStackConfig({
    installation: plan.installation,
    cluster: {
      create: { deletionProtection: 'off', maxCapacity: 2, engineVersion: plan.engineVersion },
      database: DATABASE,
    },
    relay: { maxHelpers: 0 },
    destinations: {
      events: { type: 'sqs', create: {} },
      bus: { type: 'eventbridge', create: {} },
      topic: { type: 'sns', create: { order: 'fifo' }, headers: { note: { header: ATTRIBUTE_HEADER } } },
    },
    // This is the shortest period that a deployment allows.
    alarms: { consumers: DECLARED_CONSUMERS, missedAfterSeconds: 900 },
    routes: [
      { eventType: 'Topic*', to: 'topic', onFailure: 'block' },
      { eventType: 'Bus*', to: isFailing ? 'events' : 'bus' },
      { eventType: '*', to: isFailing ? 'bus' : 'events' },
    ],
  })
  const env = { account: plan.account, region: plan.region }
  const stack = new OutboxRelayStack(app, plan.stackName, { config, env })

  const constructs = stack.node.findAll()
  const bus = constructs.find((construct) => construct instanceof EventBus)
  const topic = constructs.filter((construct) => construct instanceof Topic).find(({ fifo }) => fifo)
  // A rule without a bus would read the account's default bus.
  assert(bus && topic && stack.database, 'the stack is missing its bus, topic or cluster')

  addObservingQueues(stack, bus)
  addService(stack, { outbox: stack.outbox, cluster: stack.database, bus, topic })
  makeDisposable(stack, createExpiry(stack, plan.expiresAt))

  if (isFailing) {
    // The swapped routes cut off the bus's consumer on purpose.
    for (const type of [EVENT_TYPES.bus.healthy, EVENT_TYPES.bus.undeclared]) {
      Annotations.of(stack.outbox).acknowledgeWarning(`aurora-outbox-relay:routedElsewhere:${type}`)
    }

    const failing = new CfnWaitCondition(stack, FAILING_RESOURCE)
    failing.cfnOptions.creationPolicy = { resourceSignal: { timeout: 'PT10S' } }
    failing.node.addDependency(stack.outbox)
  }
  return stack
}

function addObservingQueues(stack: OutboxRelayStack, eventBus: EventBus): void {
  const busQueue = new Queue(stack, 'BusQueue')
  new Rule(stack, 'BusRule', {
    eventBus,
    eventPattern: { source: Match.prefix('') },
    targets: [new SqsQueue(busQueue)],
  })
  new CfnOutput(stack, 'BusQueueArn', { value: busQueue.queueArn })

  const alarmQueue = new Queue(stack, 'AlarmQueue')
  stack.outbox.alarmTopic.addSubscription(new SqsSubscription(alarmQueue, { rawMessageDelivery: true }))
  new CfnOutput(stack, 'AlarmQueueArn', { value: alarmQueue.queueArn })
}

/**
 * Creates a schedule that deletes the stack. CloudFormation deletes the resources using the stack's service role, so
 * the schedule needs only one action and no `iam:PassRole`. It repeats because a stack can't be deleted during an
 * update.
 */
function createExpiry(stack: Stack, expiresAt: string): CfnSchedule {
  const deletion = new PolicyStatement({ actions: ['cloudformation:DeleteStack'], resources: [Aws.STACK_ID] })
  const role = new Role(stack, 'ExpiryRole', {
    assumedBy: new ServicePrincipal('scheduler.amazonaws.com', {
      conditions: { StringEquals: { 'aws:SourceAccount': Aws.ACCOUNT_ID } },
    }),
    inlinePolicies: { expire: new PolicyDocument({ statements: [deletion] }) },
  })

  return new CfnSchedule(stack, 'Expiry', {
    startDate: expiresAt,
    scheduleExpression: 'rate(30 minutes)',
    flexibleTimeWindow: { mode: 'OFF' },
    target: {
      arn: `arn:${stack.partition}:scheduler:::aws-sdk:cloudformation:deleteStack`,
      roleArn: role.roleArn,
      input: stack.toJsonString({ StackName: Aws.STACK_ID }),
    },
  })
}

/**
 * Ensures that deleting the stack leaves nothing behind, including the queues and alarms that `addConsumer` retains.
 * This has to happen in the template because the expiry can only delete the stack.
 */
function makeDisposable(stack: Stack, expiry: CfnSchedule): void {
  for (const resource of stack.node.findAll().filter((construct) => CfnResource.isCfnResource(construct))) {
    if (resource.cfnOptions.deletionPolicy !== undefined) {
      resource.cfnOptions.deletionPolicy = CfnDeletionPolicy.DELETE
      resource.cfnOptions.updateReplacePolicy = CfnDeletionPolicy.DELETE
    }

    if (CfnDBCluster.isCfnDBCluster(resource)) {
      // RDS would create a log group that doesn't belong to the stack.
      resource.addPropertyDeletionOverride('EnableCloudwatchLogsExports')
      // If a failed deletion removes the functions' schedules but keeps the cluster, the cluster pauses. The
      // configuration rejects this capacity because a running relay keeps the cluster awake.
      resource.addPropertyOverride('ServerlessV2ScalingConfiguration.MinCapacity', 0)
      // The expiry is created before the cluster and deleted after it.
      resource.node.addDependency(expiry)
    }
  }
}
