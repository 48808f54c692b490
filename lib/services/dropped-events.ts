import { Annotations, Arn, ArnFormat, Duration, Fn, Stack, Token, TokenComparison } from 'aws-cdk-lib'
import { Metric, Stats } from 'aws-cdk-lib/aws-cloudwatch'
import type { IEventBus, Rule } from 'aws-cdk-lib/aws-events'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import type { Construct } from 'constructs'

const SNS_METRIC = 'NumberOfNotificationsFailedToRedriveToDlq'

/**
 * Returns the metric of the events that not even the dead-letter queue took, unless an alarm of this stack cannot see it.
 *
 * @param filter the rule or the subscription
 */
export function droppedMetricOf(scope: Construct, from: IEventBus | ITopic, filter: Construct): Metric | undefined {
  const options = { statistic: Stats.SUM, period: Duration.minutes(5) }
  if (!('topicArn' in from)) {
    // `ruleName` is "<bus>|<rule>" on a custom bus, and "<rule>" on the default one. Doubled, its second part is the rule in both.
    const { ruleName } = filter as Rule
    const RuleName = Fn.select(1, Fn.split('|', `${ruleName}|${ruleName}`))
    const dimensionsMap = { RuleName, ...(from.eventBusName !== 'default' && { EventBusName: from.eventBusName }) }
    return new Metric({ namespace: 'AWS/Events', metricName: 'InvocationsFailedToBeSentToDlq', dimensionsMap, ...options })
  }
  // SNS counts for a whole topic, in that topic's account and region.
  const part = (['account', 'region'] as const).find(
    (one) => Token.compareStrings(from.env[one], Stack.of(scope)[one]) === TokenComparison.DIFFERENT,
  )
  // The subscription has the ARN already, whereas `topicName` would need a further export from the topic's stack.
  const TopicName = Arn.split(from.topicArn, ArnFormat.NO_RESOURCE_NAME).resource
  if (part === undefined)
    return new Metric({ namespace: 'AWS/SNS', metricName: SNS_METRIC, dimensionsMap: { TopicName }, ...options })
  Annotations.of(scope).addInfo(
    `from is a topic in ${part} ${from.env[part]}, so this consumer has no alarm on dropped events. Create one there, on the ` +
      `topic's metric ${SNS_METRIC}`,
  )
  return undefined
}
