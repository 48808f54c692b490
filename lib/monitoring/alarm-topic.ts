import { Resource, Stack } from 'aws-cdk-lib'
import { PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import type { IKey } from 'aws-cdk-lib/aws-kms'
import { type ITopic, Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import type { Construct } from 'constructs'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { isAwsManaged } from '../shared/key-permissions.js'
import { atSynthesis, extendPolicy, isCrossAccount, policiesOf } from '../shared/resource-policy.js'
import { warn } from '../shared/warnings.js'

/**
 * Returns the given alarm topic, or creates one with an optional email subscription.
 *
 * @throws ConfigurationError if both are given
 */
export function alarmTopicOf(
  scope: Construct,
  id: string,
  { topic, email }: { readonly topic?: ITopic | undefined; readonly email?: string | undefined },
): ITopic {
  if (topic === undefined) return createAlarmTopic(scope, id, email)
  if (email === undefined) {
    admitCloudWatch(scope, topic)
    return topic
  }
  throw new ConfigurationError(
    'alarms.email',
    `alarms.email is "${email}", but alarms go to a topic of yours. Remove alarms.email and subscribe the address to that topic`,
  )
}

/**
 * A topic that only alarms of this account can publish to. It has no key: CloudWatch may not use the one that SNS manages, and one of its
 * own costs a dollar a month. Alarms carry names and ages, nothing of an event.
 */
function createAlarmTopic(scope: Construct, id: string, email: string | undefined): Topic {
  const topic = new Topic(scope, id, { enforceSSL: true })
  // enforceSSL adds a policy, which replaces the default one that lets CloudWatch publish.
  topic.addToResourcePolicy(allowAlarms(scope, topic))
  // A property injector may have given it a key.
  if (topic.masterKey !== undefined) admitToKey(scope, topic.masterKey)
  if (email !== undefined) topic.addSubscription(new EmailSubscription(email))
  return topic
}

/** Lets CloudWatch publish to a user's topic where the app controls its policy and its key, and warns where it does not. */
function admitCloudWatch(scope: Construct, topic: ITopic): void {
  if (topic.fifo)
    warn(scope, 'alarmTopicFifo', 'the alarm topic is a FIFO topic, to which CloudWatch cannot publish. Use a standard topic')

  const isOwned = Resource.isOwnedResource(topic)
  atSynthesis(isOwned ? topic : scope, () => {
    const hasDefaultPolicy = isOwned && policiesOf(topic).length === 0
    if (hasDefaultPolicy && !isCrossAccount(topic.env.account, Stack.of(scope).account)) return
    if (extendPolicy(topic, allowAlarms(scope, topic))) return
    warn(
      scope,
      'alarmTopicPolicy',
      'the policy of the alarm topic cannot be checked or changed from here. No alarm arrives unless it allows ' +
        'cloudwatch.amazonaws.com sns:Publish, and its key, if any, is a customer managed one that CloudWatch may use. ' +
        'Test it with aws cloudwatch set-alarm-state',
    )
  })
  if (topic.masterKey !== undefined) admitToKey(scope, topic.masterKey)
}

function admitToKey(scope: Construct, key: IKey): void {
  const actions = ['kms:Decrypt', 'kms:GenerateDataKey*']
  const needed = `allows cloudwatch.amazonaws.com ${actions.join(' and ')}`
  const statement = new PolicyStatement({
    principals: [new ServicePrincipal('cloudwatch.amazonaws.com')],
    actions,
    resources: ['*'],
    // Not every service tells KMS the source account, and a denied call would drop the alarm silently.
    conditions: { StringEqualsIfExists: { 'aws:SourceAccount': Stack.of(scope).account } },
  })
  if (isAwsManaged(key))
    warn(
      scope,
      'alarmTopicKey',
      `the alarm topic has an AWS managed key, so it rejects every alarm. Use no key, or one that ${needed}`,
    )
  else if (!key.addToResourcePolicy(statement).statementAdded)
    warn(scope, 'alarmTopicKey', `the key of the alarm topic is imported. No alarm arrives unless its policy ${needed}`)
}

/** Returns a topic policy statement for the alarms of the outbox's account and region. */
function allowAlarms(scope: Construct, topic: ITopic): PolicyStatement {
  const stack = Stack.of(scope)
  return new PolicyStatement({
    principals: [new ServicePrincipal('cloudwatch.amazonaws.com')],
    actions: ['sns:Publish'],
    resources: [topic.topicArn],
    conditions: {
      StringEquals: { 'aws:SourceAccount': stack.account },
      ArnLike: { 'aws:SourceArn': stack.formatArn({ service: 'cloudwatch', resource: 'alarm:*' }) },
    },
  })
}
