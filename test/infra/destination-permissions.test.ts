import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Alias, Key } from 'aws-cdk-lib/aws-kms'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { buildDatabasePermissions } from '../../lib/props/permissions.js'
import { OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { otherStack, policyStatements, buildOutboxProps, resource, userSecretArn, getWarningIds } from './synthesis.js'

describe('IAM statements for encrypted queues, topics and secrets', () => {
  const stack = otherStack()
  const prefix = 'arn:aws:kms:eu-central-1:111122223333'
  const key = new Key(stack, 'Key')
  const byCondition = {
    resources: [`${prefix}:key/*`],
    conditions: { 'ForAnyValue:StringEquals': { 'kms:ResourceAliases': 'alias/shop' } },
  }

  it.each([
    ['created by the app', key.addAlias('shop'), { resources: [key.keyArn] }],
    ['imported by name', Alias.fromAliasName(stack, 'ByName', 'alias/shop'), byCondition],
    ['imported by ARN', Key.fromKeyArn(stack, 'ByArn', `${prefix}:alias/shop`), byCondition],
  ])('grant access to the key behind a KMS alias that is %s', (id, alias, expected) => {
    const secret = Secret.fromSecretAttributes(stack, `Secret ${id}`, {
      secretCompleteArn: userSecretArn('Shop'),
      encryptionKey: alias,
    })

    for (const statements of [
      OutboxDestination.queue(new Queue(stack, `Queue ${id}`, { encryptionMasterKey: alias })).statements,
      OutboxDestination.topic(new Topic(stack, `Topic ${id}`, { masterKey: alias })).statements,
      buildDatabasePermissions('arn:aws:rds:eu-central-1:111122223333:cluster:shop', secret, [
        'rds-data:ExecuteStatement',
      ]),
    ]) {
      expect(statements.at(-1)).toMatchObject(expected)
    }
  })
})

it("cross-account destinations grant access to the relay's role by tag instead of by name", () => {
  const stack = otherStack()
  const billing = new Stack(stack.node.root, 'billing', { env: { account: '444455556666', region: stack.region } })
  const bus = new EventBus(billing, 'Bus', { eventBusName: 'billing' })
  const destinations = {
    queue: new Queue(billing, 'Queue', { queueName: 'billing', encryptionMasterKey: new Key(billing, 'Key') }),
    topic: new Topic(billing, 'Topic', {
      topicName: 'billing',
      masterKey: Alias.fromAliasName(billing, 'Sns', 'alias/aws/sns'),
    }),
    bus,
    raw: OutboxDestination.eventBus(bus, { format: 'raw' }),
  }
  new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations, routes: [] }))

  const template = Template.fromStack(billing)
  const forRelay = (...Action: readonly string[]): object => ({
    Action,
    Principal: { AWS: 'arn:aws:iam::111122223333:root' },
    Condition: { StringEquals: { 'aws:PrincipalTag/aurora-outbox-relay:relay': 'shop_outbox' } },
  })

  expect(policyStatements(template, 'AWS::SQS::QueuePolicy')).toMatchObject([
    forRelay('sqs:SendMessage', 'sqs:GetQueueAttributes'),
  ])
  expect(policyStatements(template, 'AWS::KMS::Key').at(-1)).toMatchObject(
    forRelay('kms:GenerateDataKey', 'kms:Decrypt'),
  )
  expect(policyStatements(template, 'AWS::Events::EventBusPolicy')).toMatchObject([
    forRelay('events:PutEvents', 'events:DescribeEventBus'),
  ])
  expect(policyStatements(template, 'AWS::SNS::TopicPolicy')).toMatchObject([
    { Condition: { StringEquals: { 'AWS:SourceOwner': '444455556666' } } },
    forRelay('sns:Publish', 'sns:GetTopicAttributes'),
  ])

  const { Tags, RoleName } = resource(Template.fromStack(stack), 'AWS::IAM::Role', 'OutboxRelayRole').Properties
  expect(Tags).toEqual([{ Key: 'aurora-outbox-relay:relay', Value: 'shop_outbox' }])
  expect(RoleName).toBeUndefined()
  expect(getWarningIds(stack)).toEqual(['crossAccountKey'])
})
