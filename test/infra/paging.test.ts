import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { compileFunction } from 'node:vm'
import { Match } from 'aws-cdk-lib/assertions'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { expect, it } from 'vitest'
import * as cdk from '../../lib/index.js'
import { lintedTemplate } from './network-support.js'
import {
  exampleTemplate,
  otherStack,
  policyStatements,
  buildOutboxProps,
  resource,
  getResourcesByType,
  getWarningIds,
} from './synthesis.js'
import { findCodeBlocks } from '../support/manual/code-blocks.js'

const guide = readFileSync('docs/operate/alarms.md', 'utf8')
const billingTopic = 'arn:aws:sns:eu-central-1:111122223333:billing'
const requireModule = createRequire(import.meta.url)

/** Runs the guide's examples, one after the other, as the constructor of a stack. */
function createStackFromGuide() {
  const stack = otherStack()
  const { cluster, destinations } = buildOutboxProps(stack, {})
  const code = findCodeBlocks(guide, 'js')
    .join('\n')
    .replace(/^import (.+) from (.+)$/gm, 'const $1 = load($2);')

  const load = (name: string): unknown => (name === 'aurora-outbox-relay/cdk' ? cdk : requireModule(name))
  const billingOutbox = { alarmTopic: Topic.fromTopicArn(stack, 'Billing', billingTopic) }
  compileFunction(code, ['load', 'cluster', 'destinations', 'billingOutbox']).call(
    stack,
    load,
    cluster,
    destinations,
    billingOutbox,
  )
  return stack
}

const stack = createStackFromGuide()
const template = lintedTemplate(stack, 'paging')
const topic = { Ref: Object.keys(getResourcesByType(template, 'AWS::SNS::Topic'))[0] }

it('every alarm in the alarms.md example notifies the topic on ALARM and OK, with a runbook link', () => {
  const alarms = Object.values(getResourcesByType(template, 'AWS::CloudWatch::Alarm'))

  expect(alarms.length).toBeGreaterThan(5)
  for (const { Properties } of alarms) {
    expect(Properties).toMatchObject({ AlarmActions: [topic], OKActions: [topic] })
    expect(JSON.stringify(Properties.AlarmDescription)).toMatch(/example\.com\/outbox\/runbook\.md#[a-z-]+"/)
  }
})

it('CloudWatch can publish to the encrypted alarm topic in the alarms.md example', () => {
  const forCloudWatch = (type: string) =>
    policyStatements(template, type).filter((statement) =>
      JSON.stringify(statement).includes('cloudwatch.amazonaws.com'),
    )

  expect(resource(template, 'AWS::SNS::Topic', 'Alarms').Properties.KmsMasterKeyId).toBeDefined()
  expect(forCloudWatch('AWS::KMS::Key')).toMatchObject([{ Action: ['kms:Decrypt', 'kms:GenerateDataKey*'] }])
  expect(forCloudWatch('AWS::SNS::TopicPolicy')).toMatchObject([{ Action: 'sns:Publish' }])
  expect(getWarningIds(stack)).toEqual([])
})

it('the PagerDuty subscription in alarms.md uses the SNS envelope and keeps its URL out of the template', () => {
  template.hasResourceProperties('AWS::SNS::Subscription', {
    TopicArn: topic,
    Protocol: 'https',
    Endpoint: '{{resolve:secretsmanager:pagerduty/outbox:SecretString:::}}',
    RawMessageDelivery: Match.absent(),
  })
})

it("the Slack channel in alarms.md subscribes to two outboxes' alarm topics with a guardrail policy", () => {
  template.hasResourceProperties('AWS::Chatbot::SlackChannelConfiguration', {
    SnsTopicArns: [topic, billingTopic],
    GuardrailPolicies: [{ Ref: Match.stringLikeRegexp('^ReadAlarms') }],
  })
})

it('the stack has the output that docs/operate/alarms.md refers to', () => {
  expect(Object.keys(exampleTemplate().findOutputs('*'))).toContain(/output `(\w+)`/.exec(guide)![1])
})
