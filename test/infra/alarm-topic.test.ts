import { CfnParameter, type Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Alias, Key } from 'aws-cdk-lib/aws-kms'
import { CfnTopicPolicy, type ITopic, Topic, TopicPolicy } from 'aws-cdk-lib/aws-sns'
import { StringParameter } from 'aws-cdk-lib/aws-ssm'
import { describe, expect, it } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { resolveAlarmTopic } from '../../lib/monitoring/alarm-topic.js'
import {
  buildOutboxProps,
  exampleTemplate,
  otherStack,
  policyStatements,
  resource,
  getWarningIds,
} from './synthesis.js'

describe('the alarm topic', () => {
  it("allows this account's alarms to publish and requires TLS", () => {
    const template = exampleTemplate()
    template.resourceCountIs('AWS::KMS::Key', 0)

    const { Properties } = resource(template, 'AWS::SNS::TopicPolicy', 'OutboxAlarmTopic')
    expect((Properties.PolicyDocument as { readonly Statement: unknown }).Statement).toEqual([
      expect.objectContaining({
        Effect: 'Deny',
        Principal: '*',
        Action: 'sns:Publish',
        Condition: { Bool: { 'aws:SecureTransport': 'false' } },
      }),
      expect.objectContaining({
        Effect: 'Allow',
        Principal: { Service: 'cloudwatch.amazonaws.com' },
        Action: 'sns:Publish',
        Condition: {
          StringEquals: { 'aws:SourceAccount': '111122223333' },
          ArnLike: { 'aws:SourceArn': 'arn:aws:cloudwatch:eu-central-1:111122223333:alarm:*' },
        },
      }),
    ])
  })

  it('has a subscription for alarms.email', () => {
    exampleTemplate({ alarms: { email: 'on-call@example.com', backlogAgeSeconds: 120 } }).hasResourceProperties(
      'AWS::SNS::Subscription',
      {
        Protocol: 'email',
        Endpoint: 'on-call@example.com',
      },
    )
  })

  it.each<[string, (stack: Stack) => string]>([
    ['one address', () => "o'neil+on-call@example.com"],
    ['a parameter', (stack) => new CfnParameter(stack, 'Email').valueAsString],
    ['a dynamic reference', () => '{{resolve:ssm:/on-call}}'],
    ['a pending lookup', (stack) => StringParameter.valueFromLookup(stack, '/on-call')],
  ])('gets a subscription if alarms.email is %s', (_, getEmail) => {
    const stack = otherStack()

    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { alarms: { email: getEmail(stack) } }))

    Template.fromStack(stack).resourceCountIs('AWS::SNS::Subscription', 1)
  })

  it.each([
    'on-call@example.com,dba@example.com',
    'on-call;dba@example.com',
    'On call <on-call@example.com>',
    'undefined',
  ])('rejects %j as alarms.email', (email) => {
    const stack = otherStack()

    expect(() => new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { alarms: { email } }))).toThrow(
      `alarms.email is "${email}", but must be one email address`,
    )
  })

  it('is not created if alarms.topicArn specifies an existing topic', () => {
    const topicArn = 'arn:aws:sns:eu-central-1:111122223333:on-call'
    const template = exampleTemplate({ alarms: { topicArn } })

    template.resourceCountIs('AWS::SNS::Topic', 0)
    template.hasResourceProperties('AWS::CloudWatch::Alarm', { AlarmActions: [topicArn], OKActions: [topicArn] })
  })
})

describe('a topic passed as alarms.topic', () => {
  const forCloudWatch = { Effect: 'Allow', Principal: { Service: 'cloudwatch.amazonaws.com' } }

  it('gets topic and KMS key policies that allow CloudWatch to publish', () => {
    const stack = otherStack()
    const masterKey = new Key(stack, 'Key').addAlias('alarms')

    resolveAlarmTopic(stack, 'Alarms', { topic: new Topic(stack, 'Topic', { enforceSSL: true, masterKey }) })
    const template = Template.fromStack(stack)

    expect(policyStatements(template, 'AWS::SNS::TopicPolicy')).toMatchObject([{ Effect: 'Deny' }, forCloudWatch])
    expect(policyStatements(template, 'AWS::KMS::Key')).toMatchObject([{ Action: 'kms:*' }, forCloudWatch])
    expect(getWarningIds(stack)).toEqual([])
  })

  it('gets no topic policy if the app has not defined one', () => {
    const stack = otherStack()
    resolveAlarmTopic(stack, 'Alarms', { topic: new Topic(stack, 'Topic') })

    expect(policyStatements(Template.fromStack(stack), 'AWS::SNS::TopicPolicy')).toEqual([])
  })

  it('does not get a second policy if the app adds one later', () => {
    const stack = otherStack()
    const topic = resolveAlarmTopic(stack, 'Alarms', { topic: new Topic(stack, 'Topic') })
    new TopicPolicy(stack, 'Policy', { topics: [topic], enforceSSL: true })
    const template = Template.fromStack(stack)

    template.resourceCountIs('AWS::SNS::TopicPolicy', 1)
    expect(policyStatements(template, 'AWS::SNS::TopicPolicy')).toMatchObject([{ Effect: 'Deny' }, forCloudWatch])
  })

  const withAlias =
    (name: string) =>
    (stack: Stack): ITopic =>
      new Topic(stack, 'Topic', { masterKey: Alias.fromAliasName(stack, 'Key', name) })
  function withRawPolicy(stack: Stack): ITopic {
    const topic = new Topic(stack, 'Topic')
    new CfnTopicPolicy(stack, 'Policy', { topics: [topic.topicArn], policyDocument: {} })
    return topic
  }

  it.each<[string, string, (stack: Stack) => ITopic]>([
    ['has an imported key', 'alarmTopicKey', withAlias('alias/alarms')],
    ['has a policy that is defined as a CloudFormation resource', 'alarmTopicPolicy', withRawPolicy],
    [
      'is imported',
      'alarmTopicPolicy',
      (stack) => Topic.fromTopicArn(stack, 'Topic', 'arn:aws:sns:eu-central-1:111122223333:a'),
    ],
  ])('causes a warning if it %s', (_, id, create) => {
    const stack = otherStack()

    resolveAlarmTopic(stack, 'Alarms', { topic: create(stack) })
    Template.fromStack(stack)

    expect(getWarningIds(stack)).toEqual([id])
  })

  it.each<[string, RegExp, (stack: Stack) => ITopic]>([
    ['has the AWS managed key', /has an AWS managed key.*alarmTopicKey/, withAlias('alias/aws/sns')],
    ['is FIFO', /^alarms.topic is a FIFO topic/, (stack) => new Topic(stack, 'Topic', { fifo: true })],
  ])('is refused if it %s', (_, message, create) => {
    const stack = otherStack()
    const props = buildOutboxProps(stack, { alarms: { topic: create(stack) } })

    expect(() => Template.fromStack(new OutboxRelay(stack, 'Outbox', props).node.scope as Stack)).toThrow(message)
  })
})
