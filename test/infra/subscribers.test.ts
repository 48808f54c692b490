import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { CfnRule, EventBus, Rule } from 'aws-cdk-lib/aws-events'
import { CfnEventBus, CfnSubscriber } from 'aws-cdk-lib/aws-eventsv2'
import { type CfnTopic, Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription, SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, it } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { exampleTemplate, otherStack, propsOf, resource } from './synthesis.js'

/** The setting is in the function's environment, or with many destinations in a secret. */
const unsubscribedIn = (template: Template): unknown =>
  /OUTBOX_UNSUBSCRIBED[\\":=]+\[(.*?)\]/.exec(JSON.stringify(template))?.[1]?.match(/\w+/g)

it('tells the migration of each bus and topic that the app creates and does not subscribe to', () => {
  const stack = otherStack()
  const deployedLater = new Stack(stack.node.root, 'later', { env: { account: stack.account, region: stack.region } })
  const destinations = {
    bus: new EventBus(stack, 'OwnBus'),
    busWithRule: new EventBus(stack, 'BusWithRule', { eventBusName: 'named' }),
    busWithCfnRule: new EventBus(stack, 'BusWithCfnRule'),
    busWithLaterRule: new EventBus(stack, 'BusWithLaterRule'),
    importedBus: EventBus.fromEventBusName(stack, 'ImportedBus', 'imported'),
    v2: new CfnEventBus(stack, 'V2', { name: 'v2' }),
    v2WithSubscriber: new CfnEventBus(stack, 'V2WithSubscriber', { name: 'subscribed' }),
    topic: new Topic(stack, 'Topic'),
    topicWithQueue: new Topic(stack, 'TopicWithQueue'),
    topicWithEmail: new Topic(stack, 'TopicWithEmail'),
    topicWithInline: new Topic(stack, 'TopicWithInline'),
    queue: new Queue(stack, 'Queue'),
  }
  new OutboxRelay(stack, 'Outbox', propsOf(stack, { destinations, routes: [], canary: 'on' }))

  const eventPattern = { source: ['shop'] }
  new Rule(stack, 'Rule', { eventBus: destinations.busWithRule, eventPattern })
  new CfnRule(stack, 'CfnRule', { eventBusName: destinations.busWithCfnRule.eventBusArn, eventPattern })
  new Rule(deployedLater, 'Rule', { eventBus: destinations.busWithLaterRule, eventPattern })
  new CfnSubscriber(stack, 'Subscriber', {
    name: 'billing',
    eventBusArn: destinations.v2WithSubscriber.attrEventBusArn,
    invokeConfiguration: { targetArn: destinations.queue.queueArn, roleArn: 'arn:aws:iam::111122223333:role/billing' },
  })
  destinations.topicWithQueue.addSubscription(new SqsSubscription(destinations.queue))
  destinations.topicWithEmail.addSubscription(new EmailSubscription('billing@example.com'))
  const inline = destinations.topicWithInline.node.defaultChild as CfnTopic
  inline.subscription = [{ protocol: 'email', endpoint: 'billing@example.com' }]

  expect(unsubscribedIn(Template.fromStack(stack))).toEqual(['bus', 'busWithLaterRule', 'v2', 'topic'])
})

it('covers what the stack creates, and shows in an output what the migration has paused', () => {
  const destinations = Object.fromEntries(['eventbridge', 'sns', 'sqs'].map((type) => [type, { type, create: {} }]))
  const template = exampleTemplate({ destinations, routes: [] })
  expect(unsubscribedIn(template)).toEqual(['eventbridge', 'sns'])
  expect(resource(template, 'Custom::OutboxMigration', 'OutboxMigration').Properties.Settings).toHaveProperty(
    'OUTBOX_UNSUBSCRIBED',
  )
  expect(JSON.stringify(template.findOutputs('*'))).toMatch(/"OutboxMigration\w*","PausedDestinations"/)
})
