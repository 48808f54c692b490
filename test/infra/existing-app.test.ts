// Synthesizes the manual's examples for apps with their own services, queues and policies.
import { readFileSync } from 'node:fs'
import * as cdk from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { AttributeType, TableV2 } from 'aws-cdk-lib/aws-dynamodb'
import { Vpc } from 'aws-cdk-lib/aws-ec2'
import { EventBus } from 'aws-cdk-lib/aws-events'
import * as iam from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import * as lambda from 'aws-cdk-lib/aws-lambda'
import { SqsEventSource } from 'aws-cdk-lib/aws-lambda-event-sources'
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs'
import { HIPAASecurityChecks } from 'cdk-nag'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue, DataApiUser, OutboxRelay } from '../../lib/index.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { runExample } from '../support/manual/run-example.js'
import { buildFunctionProps, createExistingApp } from './existing-app.js'
import { findRoleStatements, lintedTemplate } from './network-support.js'
import {
  buildOutboxProps,
  getFunctionEnvironment,
  getSynthesisMessages,
  getWarningIds,
  otherStack,
  resource,
} from './synthesis.js'

const { Aspects, Duration, PropertyInjectors, RemovalPolicy, Validations } = cdk
const imports = {
  AttributeType,
  ConsumerQueue,
  DataApiUser,
  Duration,
  EventBus,
  EmailSubscription,
  iam,
  Key,
  lambda,
  LogGroup,
  OutboxRelay,
  PropertyInjectors,
  Queue,
  QueueEncryption,
  RemovalPolicy,
  RetentionDays,
  SqsEventSource,
  TableV2,
  Topic,
  Validations,
}

const addToStack = (stack: cdk.Stack, blocks: readonly string[], variables: object) =>
  runExample(blocks.join('\n').replaceAll(/\bthis\b/g, 'stack'), { ...imports, ...variables, stack })
const createFunction = (stack: cdk.Stack, id = 'Handler') => new lambda.Function(stack, id, buildFunctionProps())
const findMessages = (stack: cdk.Stack, text: string) =>
  getSynthesisMessages(stack).filter((message) => message.includes(text))

it("the existing app's service is deployed after the migration and the consumer's queue", async () => {
  const { stack, cluster, bus, addFunction } = createExistingApp()
  const orderService = addFunction('Orders')
  const stockFunction = addFunction('Stock')
  cluster.connections.allowDefaultPortFrom(orderService)
  cluster.connections.allowDefaultPortFrom(stockFunction)

  const blocks = blocksBelow('docs/guide/existing-app.md', '## Deploy', 'ts')
  await addToStack(stack, blocks, { cluster, bus, orderService, stockFunction })

  const { DependsOn } = resource(Template.fromStack(stack), 'AWS::Lambda::Function', 'Orders')
  expect(DependsOn).toContainEqual(expect.stringMatching(/^OutboxMigration/))
  expect(DependsOn).toContainEqual(expect.stringMatching(/^Outbox.*stock.*Queue/i))
})

it("the bus guide's consumer gets a rule, a database user and the missed-events alarm", async () => {
  const stack = otherStack()
  const { cluster } = buildOutboxProps(stack, {}, 'Existing')
  const stockFunction = createFunction(stack)

  const headings = ['# Publish to EventBridge, SQS and SNS', '## Subscribe to a bus or topic']
  const blocks = headings.flatMap((heading) => blocksBelow('docs/guide/aws-destinations.md', heading, 'ts'))
  await addToStack(stack, blocks, { cluster, stockFunction })

  const template = Template.fromStack(stack)
  template.hasResourceProperties('AWS::Events::Rule', { EventPattern: { 'detail-type': ['OrderPlaced'] } })
  template.hasResourceProperties('AWS::CloudWatch::Alarm', { MetricName: 'MissedEvents' })
  expect(getFunctionEnvironment(template, 'Handler')).toHaveProperty('OUTBOX_SECRET_ARN')
  expect(getWarningIds(stack)).toEqual([])
})

it.each(['the same', 'another'])("the SQS guide's example connects a function in %s stack", async (location) => {
  const stack = otherStack()
  const env = { account: stack.account, region: stack.region }
  const consumerStack = location === 'another' ? new cdk.Stack(stack.node.root, 'billing', { env }) : stack
  const { cluster } = buildOutboxProps(stack, {})

  const blocks = blocksBelow('docs/guide/aws-destinations.md', '## Publish to your own queue', 'ts')
  await addToStack(stack, blocks, { cluster, billingFunction: createFunction(consumerStack) })

  Template.fromStack(consumerStack).hasResourceProperties('AWS::Lambda::EventSourceMapping', {
    BatchSize: 1,
    FunctionResponseTypes: ['ReportBatchItemFailures'],
  })
  const retainedQueues = Template.fromStack(stack).findResources('AWS::SQS::Queue', {
    UpdateReplacePolicy: 'Retain',
    Properties: { FifoQueue: true, MessageRetentionPeriod: 14 * 24 * 60 * 60 },
  })
  expect(Object.keys(retainedQueues)).toHaveLength(2)
  expect(getWarningIds(stack)).toEqual([])
})

it('the consumer without SQL gets a table with the attributes that Powertools uses', async () => {
  const stack = otherStack()
  const blocks = blocksBelow('docs/guide/other-consumers.md', '## Without a SQL database', 'ts')

  await addToStack(stack, blocks, { receiptFunction: createFunction(stack) })

  const template = Template.fromStack(stack)
  expect(getFunctionEnvironment(template, 'Handler')).toHaveProperty('TABLE_NAME')
  template.hasResourceProperties('AWS::DynamoDB::GlobalTable', {
    KeySchema: [{ AttributeName: 'id' }],
    TimeToLiveSpecification: { AttributeName: 'expiration' },
  })
})

describe("the policy guide's stack", async () => {
  const stack = otherStack()
  const vpc = Vpc.fromVpcAttributes(stack, 'Vpc', {
    vpcId: 'vpc-12345678',
    availabilityZones: ['eu-central-1a'],
    privateSubnetIds: ['subnet-12345678'],
    privateSubnetRouteTableIds: ['rtb-12345678'],
  })
  const { cluster } = buildOutboxProps(stack, {})
  const example = readFileSync('examples/cdk/policy-checks.mjs', 'utf8')
  const addOutbox = (await runExample(example, imports)) as (stack: cdk.Stack, props: object) => void
  addOutbox(stack, {
    vpc,
    cluster,
    bus: new EventBus(stack, 'Events'),
    stockProps: buildFunctionProps(),
  })
  const template = lintedTemplate(stack, 'policy-checks')

  it('has no unacknowledged HIPAA findings', () => {
    expect(new HIPAASecurityChecks().validateScope(stack).violations).toEqual([])
  })

  it("lets the user's setup function join the injected VPC without warnings", () => {
    expect(findRoleStatements(template, 'StockUsershopstockSetUp', 'ec2:CreateNetworkInterface')).toMatchObject([
      { Effect: 'Allow' },
      { Effect: 'Deny' },
    ])
    expect(getWarningIds(stack)).toEqual([])
  })
})

it.each([
  { limit: 0, messages: [] },
  { limit: 1, messages: [expect.stringMatching(/^info: .* Set it to 2 or more$/)] },
  { limit: 2, messages: [] },
])('an aspect that reserves $limit executions is reported only if it throttles the relay', ({ limit, messages }) => {
  const stack = otherStack()
  new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))

  Aspects.of(stack).add({
    visit(construct) {
      if (construct instanceof lambda.CfnFunction) {
        construct.reservedConcurrentExecutions = limit
      }
    },
  })

  expect(findMessages(stack, 'reserved concurrency')).toEqual(messages)
})
