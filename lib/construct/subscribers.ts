import { CfnResource, Stack } from 'aws-cdk-lib'
import type { IConstruct } from 'constructs'
import { targetOf } from '../../src/destinations/kinds.js'
import type { OutboxDestination } from './destination.js'
import { resourceBehind } from './resource-behind.js'

/** Maps the resource type of each kind of bus or topic to that of its subscribers, and the property in which they name it. */
const subscriberKinds: Readonly<Record<string, { readonly type: string; readonly property: string }>> = {
  'AWS::Events::EventBus': { type: 'AWS::Events::Rule', property: 'eventBusName' },
  'AWS::EventsV2::EventBus': { type: 'AWS::EventsV2::Subscriber', property: 'eventBusArn' },
  'AWS::SNS::Topic': { type: 'AWS::SNS::Subscription', property: 'topicArn' },
}

/**
 * Returns the names of the destinations whose bus or topic the app creates, and to which it subscribes nothing. Whenever such a
 * target is replaced, the new one accepts events and passes them on to nobody. Call it at synthesis.
 *
 * A subscriber counts only in the stack of its target or of the outbox. Another stack may be deployed after the relay has begun.
 *
 * @param ignored constructs whose subscriptions serve no consumer, such as the canary's rules.
 */
export function findUnsubscribed(
  outbox: IConstruct,
  destinations: ReadonlyMap<string, OutboxDestination>,
  ignored: readonly IConstruct[],
): readonly string[] {
  const resources = outbox.node.root.node.findAll().filter((one) => CfnResource.isCfnResource(one))
  return [...destinations]
    .filter(([, { settings }]) => {
      const target = resourceBehind(targetOf(settings))
      const kind = target && subscriberKinds[target.cfnResourceType]
      if (target === undefined || kind === undefined || hasInlineSubscription(target)) return false
      return !resources.some(
        (one) =>
          one.cfnResourceType === kind.type &&
          [target.stack, Stack.of(outbox)].includes(one.stack) &&
          !one.node.scopes.some((scope) => ignored.includes(scope)) &&
          refersTo(Reflect.get(one, kind.property), target),
      )
    })
    .map(([name]) => name)
}

function hasInlineSubscription(topic: CfnResource): boolean {
  const subscriptions: unknown = Reflect.get(topic, 'subscription')
  return Array.isArray(subscriptions) && subscriptions.length > 0
}

function refersTo(value: unknown, target: CfnResource): boolean {
  return typeof value === 'string' && resourceBehind(value) === target
}
