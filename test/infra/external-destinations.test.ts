import { readFileSync } from 'node:fs'
import { Fn } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { SecurityGroup } from 'aws-cdk-lib/aws-ec2'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { beforeAll, describe, expect, it } from 'vitest'
import { OutboxDestination, OutboxRelay, type WebhookDestinationProps } from '../../lib/index.js'
import type { OutboxRelayStack } from '../../lib/stack/outbox-relay-stack.js'
import { getIngressRules, isolatedVpc, findNatMessage, findRoleStatements } from './network-support.js'
import { getFunctionEnvironment, exampleStack, otherStack, buildOutboxProps, getResourcesByType } from './synthesis.js'

const url = 'https://example.com/events'
const secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:AmazonMSK_audit-a1B2c3'
const keyArn = 'arn:aws:kms:eu-central-1:111122223333:key/audit'

describe('brokers and webhooks in the configuration file', () => {
  const scram = {
    type: 'kafka',
    bootstrapServers: 'kafka.example.com:9096',
    topic: 'audit',
    auth: 'scram-sha-512',
    secretArn,
  }
  let stack: OutboxRelayStack
  let template: Template
  beforeAll(() => {
    const example = JSON.parse(readFileSync('examples/config/rds-with-brokers.json', 'utf8')) as {
      readonly destinations: object
    }
    const audit = { ...scram, keyArn, securityGroupId: 'sg-0bbbbbbbbbbbbbbbb' }
    const destinations = { ...example.destinations, audit, copy: audit, feed: { type: 'debezium', topic: 'feed' } }
    stack = exampleStack({ ...example, destinations, dashboard: 'on', canary: 'on' })
    template = Template.fromStack(stack)
  })

  it("the relay's Kafka permissions are limited to one MSK cluster and one topic", () => {
    const buildMskArn = (type: string): string =>
      `arn:aws:kafka:eu-central-1:111122223333:${type}/main/11111111-2222-3333-4444-555555555555-2`

    expect(findRoleStatements(template, 'OutboxRelay', 'kafka')).toEqual([
      { Effect: 'Allow', Action: 'kafka-cluster:Connect', Resource: buildMskArn('cluster') },
      {
        Effect: 'Allow',
        Action: ['kafka-cluster:DescribeTopic', 'kafka-cluster:WriteData'],
        Resource: `${buildMskArn('topic')}/shipments`,
      },
    ])
  })

  it.each([
    ['secret:warehouse', 'secretsmanager:GetSecretValue'],
    ['secret:carrier', 'secretsmanager:GetSecretValue'],
    [secretArn, 'secretsmanager:GetSecretValue'],
    [keyArn, 'kms:Decrypt'],
  ])("only the relay's role can use %s", (resource, Action) => {
    expect(findRoleStatements(template, 'OutboxRelay', resource)).toMatchObject([{ Action }])
    for (const other of ['Migrate', 'Monitor', 'Cleanup']) {
      expect(findRoleStatements(template, `Outbox${other}`, resource)).toEqual([])
    }
  })

  it("OUTBOX_DESTINATIONS contains a secret's ARN instead of its value", () => {
    const { audit } = JSON.parse(getFunctionEnvironment(template, 'OutboxRelayFunction').OUTBOX_DESTINATIONS!) as {
      readonly audit: unknown
    }

    expect(audit).toEqual(scram)
    expect(JSON.stringify(template)).not.toContain('{{resolve:')
  })

  it('each security group gets one ingress rule per port', () => {
    expect(getIngressRules(template)).toEqual([
      'sg-0aaaaaaaaaaaaaaaa 5432',
      'sg-0bbbbbbbbbbbbbbbb 9096',
      'sg-0bbbbbbbbbbbbbbbb 9098',
      'sg-0cccccccccccccccc 5671',
    ])
  })

  it('synthesis lists the VPC endpoints and routes that subnets without NAT need', () => {
    expect(findNatMessage(stack)).toMatch(/^If .* for lambda, s3, secretsmanager, and a route to destinations.carrier$/)
  })

  it('each destination gets a backlog alarm and dashboard graphs', () => {
    expect([...stack.outbox.backlogAlarms.keys()]).toEqual(['stream', 'warehouse', 'carrier', 'audit', 'copy', 'feed'])
    expect(JSON.stringify(getResourcesByType(template, 'AWS::CloudWatch::Dashboard'))).toContain('carrier p99')
  })

  it('no canary function is created, even if canary is "on"', () => {
    expect(stack.outbox.canaryFunction).toBeUndefined()
  })

  it.each([
    [
      'secretEnv instead of secretArn',
      /^destinations.one.secretEnv cannot be deployed.*set secretArn/,
      { type: 'webhook', url, secretEnv: 'KEY' },
    ],
    [
      'a security group but no network',
      /^network is missing, but destinations.one has a security group/,
      { ...scram, securityGroupId: 'sg-aaaaaaaa' },
    ],
  ])('a destination is rejected if it has %s', (_, message, one) => {
    expect(() => exampleStack({ destinations: { one }, routes: undefined })).toThrow(message)
  })
})

describe('brokers and webhooks in the construct', () => {
  it('ingress rules and permissions are created for deploy-time addresses and a secret imported by name', () => {
    const stack = otherStack()
    const vpc = isolatedVpc(stack)
    const { connections } = new SecurityGroup(stack, 'Broker', { vpc })
    const secret = Secret.fromSecretNameV2(stack, 'Login', 'login')
    const deployTimeValue = Fn.importValue('Later')

    const destinations = {
      stream: OutboxDestination.kafka({
        bootstrapServers: deployTimeValue,
        topic: 'orders',
        auth: 'iam',
        clusterArn: deployTimeValue,
        connections,
      }),
      work: OutboxDestination.rabbitmq({ url: deployTimeValue, exchange: 'orders', secret, connections }),
      hook: OutboxDestination.webhook({ url: `https://${deployTimeValue}:8443/events`, connections }),
      plain: OutboxDestination.webhook({ url: `http://${deployTimeValue}/events`, allowHttp: true, connections }),
    }

    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { vpc, destinations, routes: [] }))
    const template = Template.fromStack(stack)

    expect(getIngressRules(template)).toEqual(['Broker 5671', 'Broker 80', 'Broker 8443', 'Broker 9098'])
    expect(JSON.stringify(findRoleStatements(template, 'OutboxRelay', 'WriteData'))).toMatch(
      /:topic\/.*:cluster\/.*Later.*\/orders/,
    )
    expect(findRoleStatements(template, 'OutboxRelay', 'secret:login-??????')).toHaveLength(1)
  })

  it.each([
    [
      'a URL that contains a password',
      'url must not contain a username or password',
      { url: `https://me:hunter2@${Fn.importValue('Host')}` },
    ],
    ['an HTTP URL', 'url must be an https:// URL', { url: 'http://example.com/hunter2' }],
    [
      'an HTTP URL with a deploy-time host',
      'Set allowHttp to true',
      { url: `http://${Fn.importValue('Host')}/hunter2` },
    ],
    ['a string as the secret', 'secret must be a CDK secret', { url, secret: 'hunter2' }],
    ['secretEnv', 'secretEnv is not a prop of OutboxDestination.webhook. Use secret', { url, secretEnv: 'KEY' }],
    ['a misspelled prop', 'Did you mean format?', { url, fromat: 'raw' }],
  ])('OutboxDestination.webhook rejects %s', (_, message, props) => {
    const create = (): OutboxDestination => OutboxDestination.webhook(props as WebhookDestinationProps)

    expect(create).toThrow(message)
    expect(create).not.toThrow('hunter2')
  })

  it('OutboxDestination.kafka requires a secret if auth is "plain"', () => {
    expect(() => OutboxDestination.kafka({ bootstrapServers: 'a:1', topic: 't', auth: 'plain' })).toThrow(
      /which requires secret$/,
    )
  })

  it('OutboxRelay rejects a destination that sets secretEnv through fromSettings', () => {
    const stack = otherStack()
    const hook = OutboxDestination.fromSettings({ type: 'webhook', url, secretEnv: 'KEY' })

    expect(() => new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations: { hook } }))).toThrow(
      'secretEnv cannot be deployed',
    )
  })
})
