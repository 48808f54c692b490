import { Annotations, Arn, ArnFormat, Duration, Fn, Stack, Token, TokenComparison } from 'aws-cdk-lib'
import { type IMetric, MathExpression, Metric, Stats } from 'aws-cdk-lib/aws-cloudwatch'
import type { IEventBus, Rule } from 'aws-cdk-lib/aws-events'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import type { Construct } from 'constructs'

const SNS_METRICS = {
  undelivered: 'NumberOfNotificationsFailedToRedriveToDlq',
  unfilterable: 'NumberOfNotificationsFilteredOut-InvalidAttributes',
} as const

/**
 * Returns the metric for events that reached neither the queue nor its dead-letter queue, or undefined if `from` is a
 * topic in another account or region.
 *
 * @param filter The rule or subscription.
 */
export function buildDroppedEventsMetric(
  scope: Construct,
  from: IEventBus | ITopic,
  filter: Construct,
): IMetric | undefined {
  const options = { statistic: Stats.SUM, period: Duration.minutes(5) }
  if (!('topicArn' in from)) {
    // `ruleName` is "<bus>|<rule>" on a custom bus and "<rule>" on the default bus. Repeating it puts the rule at index
    // 1 in both.
    const { ruleName } = filter as Rule
    const RuleName = Fn.select(1, Fn.split('|', `${ruleName}|${ruleName}`))
    const dimensionsMap = { RuleName, ...(from.eventBusName !== 'default' && { EventBusName: from.eventBusName }) }
    return new Metric({
      namespace: 'AWS/Events',
      metricName: 'InvocationsFailedToBeSentToDlq',
      dimensionsMap,
      ...options,
    })
  }

  // SNS reports its metrics per topic, in the topic's account and region.
  const part = (['account', 'region'] as const).find(
    (key) => Token.compareStrings(from.env[key], Stack.of(scope)[key]) === TokenComparison.DIFFERENT,
  )
  // Parse the ARN, which the subscription already imports. Using `topicName` would require another export.
  const TopicName = Arn.split(from.topicArn, ArnFormat.NO_RESOURCE_NAME).resource
  if (part === undefined) {
    const buildMetric = (metricName: string): Metric =>
      new Metric({ namespace: 'AWS/SNS', metricName, dimensionsMap: { TopicName }, ...options })
    return new MathExpression({
      label: 'Dropped events',
      // Addition treats a missing value as 0. FILL would also fill the latest period, which can hide a late data point.
      expression: 'undelivered + unfilterable',
      usingMetrics: {
        undelivered: buildMetric(SNS_METRICS.undelivered),
        unfilterable: buildMetric(SNS_METRICS.unfilterable),
      },
      period: options.period,
    })
  }

  Annotations.of(scope).addInfo(
    `from is a topic in ${part} ${from.env[part]}, so this consumer has no alarm on dropped events. Create an alarm in that ${part} using the ` +
      `topic's ${SNS_METRICS.undelivered} and ${SNS_METRICS.unfilterable} metrics`,
  )
  return undefined
}
