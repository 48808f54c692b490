import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus, Rule } from 'aws-cdk-lib/aws-events'
import { CfnEventBus } from 'aws-cdk-lib/aws-eventsv2'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, it } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { exampleTemplate, otherStack, buildOutboxProps, resource } from './synthesis.js'

/** Searches the whole template because the setting moves to a secret if there are many destinations. */
const findUnsubscribed = (template: Template): unknown =>
  /OUTBOX_UNSUBSCRIBED[\\":=]+\[(.*?)\]/.exec(JSON.stringify(template))?.[1]?.match(/\w+/g)

it('every bus and topic that the app creates is marked to be paused if it is replaced (OUTBOX_UNSUBSCRIBED)', () => {
  const stack = otherStack()
  const deployedEarlier = new Stack(stack.node.root, 'earlier', {
    env: { account: stack.account, region: stack.region },
  })
  const destinations = {
    bus: new EventBus(stack, 'OwnBus'),
    busWithRule: new EventBus(stack, 'BusWithRule', { eventBusName: 'named' }),
    busOfOtherStack: new EventBus(deployedEarlier, 'Bus'),
    importedBus: EventBus.fromEventBusName(stack, 'ImportedBus', 'imported'),
    v2: new CfnEventBus(stack, 'V2', { name: 'v2' }),
    topic: new Topic(stack, 'Topic'),
    topicWithQueue: new Topic(stack, 'TopicWithQueue'),
    importedTopic: Topic.fromTopicArn(stack, 'ImportedTopic', 'arn:aws:sns:eu-central-1:111122223333:imported'),
    queue: new Queue(stack, 'Queue'),
  }
  new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations, routes: [] }))
  new Rule(stack, 'Rule', { eventBus: destinations.busWithRule, eventPattern: { source: ['shop'] } })
  destinations.topicWithQueue.addSubscription(new SqsSubscription(destinations.queue))

  expect(findUnsubscribed(Template.fromStack(stack))).toEqual([
    'bus',
    'busWithRule',
    'busOfOtherStack',
    'v2',
    'topic',
    'topicWithQueue',
  ])
})

it('a stack that creates a bus and a topic sets OUTBOX_UNSUBSCRIBED and outputs PausedDestinations', () => {
  const destinations = Object.fromEntries(['eventbridge', 'sns', 'sqs'].map((type) => [type, { type, create: {} }]))
  const template = exampleTemplate({ destinations, routes: [] })

  expect(findUnsubscribed(template)).toEqual(['eventbridge', 'sns'])
  expect(resource(template, 'Custom::OutboxMigration', 'OutboxMigration').Properties.Settings).toHaveProperty(
    'OUTBOX_UNSUBSCRIBED',
  )
  expect(JSON.stringify(template.findOutputs('*'))).toMatch(/"OutboxMigration\w*","PausedDestinations"/)
})
