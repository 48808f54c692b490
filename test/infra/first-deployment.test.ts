// Tests the synthesis messages about things that would be missing from a first deployment.
import { Aspects, CfnParameter, Duration, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { SlackChannelConfiguration } from 'aws-cdk-lib/aws-chatbot'
import { SubnetType } from 'aws-cdk-lib/aws-ec2'
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam'
import * as rds from 'aws-cdk-lib/aws-rds'
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { type ITopic, Subscription, SubscriptionProtocol, Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { describe, expect, it } from 'vitest'
import { DataApiUser, OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { isolatedVpc } from './network-support.js'
import { getSynthesisMessages, otherStack, buildOutboxProps, getResourcesByType } from './synthesis.js'

const createOutbox = (stack: Stack, changes: object = {}) =>
  new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, changes))
const findMessages = (stack: Stack, pattern: RegExp) =>
  getSynthesisMessages(stack).filter((message) => pattern.test(message))
const clusterArn = 'arn:aws:rds:eu-central-1:111122223333:cluster:shop'

describe('the message that nothing subscribes to the alarm topic', () => {
  const email = new EmailSubscription('on-call@example.com')
  const createSlackChannel = (topic: ITopic) =>
    new SlackChannelConfiguration(topic.stack, 'Slack', {
      slackChannelConfigurationName: 'alarms',
      slackWorkspaceId: 'T1',
      slackChannelId: 'C1',
      notificationTopics: [topic],
    })
  function subscribeLater(stack: Stack) {
    const later = new Stack(stack.node.root, 'Paging', { env: { account: stack.account, region: stack.region } })
    const topic = createOutbox(stack).alarmTopic
    new Subscription(later, 'Pager', { topic, protocol: SubscriptionProtocol.HTTPS, endpoint: 'https://example.com' })
  }
  function createCrossAccountTopic(stack: Stack) {
    const other = new Stack(stack.node.root, 'Staging', { env: { account: '444455556666', region: stack.region } })
    return new Topic(other, 'Other')
  }

  it.each<[string, number, (stack: Stack) => unknown]>([
    ['appears by default', 1, createOutbox],
    [
      'appears if only a topic in another account has a subscriber',
      1,
      (stack) => [createCrossAccountTopic(stack).addSubscription(email), createOutbox(stack)],
    ],
    [
      'appears if only a topic in another account has a chat channel',
      1,
      (stack) => [createSlackChannel(createCrossAccountTopic(stack)), createOutbox(stack)],
    ],
    [
      'appears if only another topic has a subscriber',
      1,
      (stack) => [createOutbox(stack), new Topic(stack, 'Other').addSubscription(email)],
    ],
    [
      'appears if only another topic has a chat channel',
      1,
      (stack) => [createOutbox(stack), createSlackChannel(new Topic(stack, 'Other'))],
    ],
    [
      'does not appear if alarms.email is set',
      0,
      (stack) => createOutbox(stack, { alarms: { email: 'on-call@example.com' } }),
    ],
    [
      'does not appear if alarms.topic is set',
      0,
      (stack) => createOutbox(stack, { alarms: { topic: new Topic(stack, 'Own') } }),
    ],
    ['does not appear after addSubscription', 0, (stack) => createOutbox(stack).alarmTopic.addSubscription(email)],
    ['does not appear if a chat channel subscribes', 0, (stack) => createSlackChannel(createOutbox(stack).alarmTopic)],
    ['does not appear if another stack subscribes', 0, subscribeLater],
  ])('%s', (_, count, build) => {
    const stack = otherStack()
    build(stack)

    expect(findMessages(stack, /^info: The alarm topic has no subscriptions/)).toHaveLength(count)
  })
})

describe('the message that recommends fromSecretCompleteArn for a secret imported by name', () => {
  const useAsMasterSecret = (stack: Stack, secret: ISecret) =>
    createOutbox(stack, { cluster: { clusterArn, secret, database: 'shop' } })
  const importSecretByName = (stack: Stack, name: string) => Secret.fromSecretNameV2(stack, 'Login', name)

  it.each<[string, (stack: Stack, secret: ISecret) => unknown]>([
    ["the master user's secret", useAsMasterSecret],
    [
      'the secret of an imported cluster',
      (stack, secret) => {
        const attributes = { clusterIdentifier: 'shop', secret, dataApiEnabled: true }
        const cluster = rds.DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Database', attributes)
        createOutbox(stack, { cluster, databaseName: 'shop' })
      },
    ],
    [
      "the master user's secret of a DataApiUser",
      (stack, secret) =>
        new DataApiUser(stack, 'User', { cluster: { clusterArn, secret, database: 'shop' }, role: 'stock' }),
    ],
    [
      "a service's secret",
      (stack, secret) =>
        createOutbox(stack).grantWrite(new Role(stack, 'Service', { assumedBy: new AccountRootPrincipal() }), secret),
    ],
    [
      "a destination's secret",
      (stack, secret) =>
        createOutbox(stack, {
          destinations: { hook: OutboxDestination.webhook({ url: 'https://example.com', secret }) },
        }),
    ],
  ])('appears for %s', (_, build) => {
    const stack = otherStack()
    build(stack, importSecretByName(stack, 'shop/db-master'))

    expect(findMessages(stack, /^info: .*fromSecretCompleteArn/)).toHaveLength(1)
  })

  it.each<[string, number, (stack: Stack) => ISecret]>([
    [
      'does not appear for a secret name whose ending cannot be mistaken for an ARN suffix',
      0,
      (stack) => importSecretByName(stack, 'shop/db-admin'),
    ],
    [
      'appears for a secret name that is known only at deployment',
      1,
      (stack) => importSecretByName(stack, new CfnParameter(stack, 'Name').valueAsString),
    ],
    [
      'does not appear for a secret that the app creates',
      0,
      (stack) => new Secret(stack, 'Login', { secretName: 'shop/db-master' }),
    ],
  ])('%s', (_, count, createSecret) => {
    const stack = otherStack()
    useAsMasterSecret(stack, createSecret(stack))

    expect(findMessages(stack, /fromSecretCompleteArn/)).toHaveLength(count)
  })
})

describe("the cluster's Data API setting", () => {
  function synthesize(enableDataApi: boolean, change: (resource: rds.CfnDBCluster) => void): string {
    const stack = otherStack()
    const cluster = new rds.DatabaseCluster(stack, 'Database', {
      engine: rds.DatabaseClusterEngine.auroraPostgres({ version: rds.AuroraPostgresEngineVersion.VER_16_8 }),
      writer: rds.ClusterInstance.serverlessV2('Writer'),
      vpc: isolatedVpc(stack),
      vpcSubnets: { subnetType: SubnetType.PRIVATE_ISOLATED },
      defaultDatabaseName: 'shop',
      enableDataApi,
    })
    createOutbox(stack, { cluster })
    Aspects.of(stack).add({
      visit: (construct) => (construct instanceof rds.CfnDBCluster ? change(construct) : undefined),
    })

    try {
      getSynthesisMessages(stack)
      return 'accepted'
    } catch (error) {
      return (error as Error).message
    }
  }
  const override = (value: unknown) => (resource: rds.CfnDBCluster) =>
    resource.addPropertyOverride('EnableHttpEndpoint', value)

  it.each<[string, boolean, (resource: rds.CfnDBCluster) => void, string]>([
    ['is accepted if an aspect enables it', false, (resource) => void (resource.enableHttpEndpoint = true), 'accepted'],
    ['is accepted if an override enables it', false, override(true), 'accepted'],
    ['is accepted if it depends on a condition', false, override({ 'Fn::If': ['IsOn', true, false] }), 'accepted'],
    ['is accepted if the prop enables it and an override removes it', true, override(undefined), 'accepted'],
    ['is rejected if nothing enables it', false, () => undefined, 'Add "enableDataApi: true"'],
    [
      'is rejected if the prop enables it and an override disables it',
      true,
      override(false),
      'sets EnableHttpEndpoint to false',
    ],
  ])('%s', (_, prop, change, outcome) => {
    expect(synthesize(prop, change)).toContain(outcome)
  })
})

describe('the canary, dashboard and inbox props', () => {
  function synthesizeWithFlags(state: unknown) {
    const stack = otherStack()
    const interval = state === true || state === 'on' ? { canaryInterval: Duration.minutes(2) } : {}
    const props = buildOutboxProps(stack, { canary: state as boolean, dashboard: state as boolean, ...interval })
    new OutboxRelay(stack, 'Outbox', props)
    new DataApiUser(stack, 'User', { cluster: props.cluster, role: 'stock', inbox: state as boolean })
    return Template.fromStack(stack)
  }

  it.each([
    [true, 'on', 1],
    [false, 'off', 0],
  ])('treat %s as "%s"', (boolean, word, dashboards) => {
    const template = synthesizeWithFlags(boolean)

    expect(template.toJSON()).toEqual(synthesizeWithFlags(word).toJSON())
    expect(Object.keys(getResourcesByType(template, 'AWS::CloudWatch::Dashboard'))).toHaveLength(dashboards)
  })

  it('reject the string "true"', () => {
    expect(() => synthesizeWithFlags('true')).toThrow('canary must be true or false. Received: "true"')
  })
})
