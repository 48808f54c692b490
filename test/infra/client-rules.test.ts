// `Template.fromStack` throws if a template has a circular dependency.
import { CfnCondition, CfnResource, Fn, NestedStack, RemovalPolicy, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { InterfaceVpcEndpointAwsService, Peer, Port, SecurityGroup } from 'aws-cdk-lib/aws-ec2'
import { Cluster, ContainerImage, FargateService, FargateTaskDefinition } from 'aws-cdk-lib/aws-ecs'
import { CfnDBInstance, CfnDBProxy, DatabaseProxy, ProxyTarget } from 'aws-cdk-lib/aws-rds'
import { Trigger } from 'aws-cdk-lib/triggers'
import type { Construct } from 'constructs'
import { describe, expect, it } from 'vitest'
import { DataApiUser, OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { createExistingApp, type ExistingApp } from './existing-app.js'
import { getResourcesByType } from './synthesis.js'

const addOutbox = ({ stack, cluster, bus }: ExistingApp, props: Partial<OutboxRelayProps> = {}) =>
  new OutboxRelay(stack, 'Outbox', { cluster, connection: 'direct', destinations: { bus }, ...props })
const addUser = ({ stack, cluster }: ExistingApp) => new DataApiUser(stack, 'User', { cluster, role: 'shop_orders' })

function addFargateService({ stack, vpc }: ExistingApp): FargateService {
  const taskDefinition = new FargateTaskDefinition(stack, 'Task')
  taskDefinition.addContainer('App', { image: ContainerImage.fromRegistry('shop') })
  return new FargateService(stack, 'Service', { cluster: new Cluster(stack, 'Ecs', { vpc }), taskDefinition })
}

function readDependencies(stack: Stack, type: string) {
  const template = Template.fromStack(stack)
  const ids = Object.values(getResourcesByType(template, type))[0]!.DependsOn!
  const rules = getResourcesByType(template, 'AWS::EC2::SecurityGroupIngress')
  return { ids, ruleDescriptions: ids.flatMap((id) => rules[id]?.Properties.Description ?? []) }
}

describe.each<[string, (app: ExistingApp) => Construct, string]>([
  ['OutboxRelay', addOutbox, 'Custom::OutboxMigration'],
  ['DataApiUser', addUser, 'Custom::DataApiLogin'],
])('%s', (_, addConstruct, type) => {
  it("can be deployed before the cluster's other clients", () => {
    const app = createExistingApp()
    const { stack, vpc, cluster, addFunction } = app
    const orders = addFunction('Orders')
    cluster.connections.allowDefaultPortFrom(orders, 'client')
    const construct = addConstruct(app)

    const service = addFargateService(app)
    cluster.connections.allowDefaultPortFrom(service, 'client')

    const nestedStack = new NestedStack(stack, 'Nested')
    const nestedGroup = new SecurityGroup(nestedStack, 'Group', { vpc, allowAllOutbound: false })
    cluster.connections.allowDefaultPortFrom(nestedGroup, 'client')

    const proxy = cluster.addProxy('Proxy', { vpc, secrets: [cluster.secret!] })
    proxy.connections.allowFrom(orders, Port.POSTGRES, 'client')
    const endpoint = vpc.addInterfaceEndpoint('Secrets', { service: InterfaceVpcEndpointAwsService.SECRETS_MANAGER })
    endpoint.connections.allowDefaultPortFrom(orders, 'client')

    const executeBefore = [orders, service, nestedStack]
    new Trigger(stack, 'Trigger', { handler: addFunction('Migrate'), executeAfter: [construct], executeBefore })

    const { ids, ruleDescriptions } = readDependencies(stack, type)
    expect(ruleDescriptions).not.toContain('client')
    for (const prefix of ['ClusterWriter', 'ClusterSecretAttachment', 'ClusterProxyProxyTargetGroup']) {
      expect(ids).toContainEqual(expect.stringMatching(`^${prefix}`))
    }
  })

  it('does not wait for a proxy that depends on it', () => {
    const app = createExistingApp()
    const { stack, vpc, cluster } = app
    const construct = addConstruct(app)
    cluster.addProxy('Later', { vpc, secrets: [cluster.secret!] }).node.addDependency(construct)
    cluster.addProxy('Earlier', { vpc, secrets: [cluster.secret!] })

    const { ids } = readDependencies(stack, type)

    expect(ids).not.toContainEqual(expect.stringContaining('Later'))
    expect(ids).toContainEqual(expect.stringMatching(/^ClusterEarlierProxyTargetGroup/))
  })

  it.each(['cluster', 'nested stack in the cluster'])('waits for the writer from inside the %s', (location) => {
    const app = createExistingApp()
    const isNested = location !== 'cluster'
    const scope = isNested ? new NestedStack(app.cluster, 'Nested') : app.cluster
    addConstruct({ ...app, stack: scope as Stack })

    const { ids } = readDependencies(app.stack, isNested ? 'AWS::CloudFormation::Stack' : type)

    expect(ids).toContainEqual(expect.stringMatching(/^ClusterWriter/))
  })

  it.each([
    { conditional: ['reader'], waitsForReader: false },
    { conditional: ['reader by override'], waitsForReader: false },
    { conditional: ['reader', 'writer'], waitsForReader: true },
    { conditional: ['reader', 'construct'], waitsForReader: true },
    { conditional: [], waitsForReader: true },
  ])('waits for a reader: $waitsForReader, with a condition on $conditional', ({ conditional, waitsForReader }) => {
    const app = createExistingApp()
    const { stack, cluster } = app
    const reader = new CfnDBInstance(cluster, 'Reader', { dbClusterIdentifier: cluster.clusterIdentifier })
    reader.applyRemovalPolicy(RemovalPolicy.DESTROY)
    const scopes = { reader, writer: cluster.node.findChild('Writer'), construct: addConstruct(app) }

    const condition = new CfnCondition(stack, 'IsProd', { expression: Fn.conditionEquals('a', 'b') })
    for (const [name, scope] of Object.entries(scopes)) {
      const resources = scope.node.findAll().filter((part) => CfnResource.isCfnResource(part))
      for (const { cfnOptions } of conditional.includes(name) ? resources : []) {
        cfnOptions.condition = condition
      }
    }
    if (conditional.includes('reader by override')) {
      reader.addOverride('Condition', 'IsProd')
    }

    const { ids } = readDependencies(stack, type)
    expect(ids).toContainEqual(expect.stringMatching(/^ClusterWriter/))
    expect(ids.some((id) => id.startsWith('ClusterReader'))).toBe(waitsForReader)
  })

  it('waits for a cluster in another stack', () => {
    const app = createExistingApp()
    app.cluster.connections.allowDefaultPortFrom(app.addFunction('Orders'))
    const { account, region, node } = app.stack
    const stack = new Stack(node.root, 'relay', { env: { account, region } })
    const construct = addConstruct({ ...app, stack })

    const service = addFargateService({ ...app, stack })
    service.connections.allowToDefaultPort(app.cluster)
    service.node.addDependency(construct)

    Template.fromStack(stack)
    expect(stack.dependencies.map(({ stackName }) => stackName)).toEqual(['shop'])
  })
})

it.for([
  { form: 'list', expectedRules: ['proxy'] },
  { form: 'condition', expectedRules: [] },
])("a CfnDBProxy's security groups can be a $form", ({ form, expectedRules }) => {
  const app = createExistingApp()
  const group = new SecurityGroup(app.stack, 'Group', { vpc: app.vpc })
  app.cluster.connections.allowDefaultPortFrom(group, 'proxy')
  addUser(app)
  new CfnDBProxy(app.stack, 'Proxy', {
    dbProxyName: 'other',
    engineFamily: 'POSTGRESQL',
    roleArn: 'arn:aws:iam::123456789012:role/proxy',
    vpcSubnetIds: ['subnet-1', 'subnet-2'],
    vpcSecurityGroupIds:
      form === 'list' ? [group.securityGroupId] : (Fn.conditionIf('IsProduction', ['sg-1'], ['sg-2']) as never),
  })

  expect(readDependencies(app.stack, 'Custom::DataApiLogin').ruleDescriptions).toEqual(expectedRules)
})

it('the migration waits for every rule that its connection might use', () => {
  const app = createExistingApp()
  const { stack, vpc, cluster } = app
  const sharedGroup = new SecurityGroup(stack, 'Shared', { vpc })
  cluster.connections.allowDefaultPortFrom(sharedGroup, 'shared')
  addOutbox(app, { securityGroups: [sharedGroup] })

  cluster.connections.allowDefaultPortFrom(SecurityGroup.fromSecurityGroupId(stack, 'Import', 'sg-123'), 'imported')
  cluster.connections.allowDefaultPortFrom(Peer.ipv4('10.0.0.0/16'), 'range')
  cluster.connections.allowDefaultPortInternally('internal')
  cluster.connections.allowDefaultPortFrom(app.addFunction('Orders'), 'client')
  new DatabaseProxy(stack, 'Proxy', { vpc, proxyTarget: ProxyTarget.fromCluster(cluster), secrets: [cluster.secret!] })

  const { ruleDescriptions } = readDependencies(stack, 'Custom::OutboxMigration')
  expect(ruleDescriptions).toEqual(
    expect.arrayContaining(['shared', 'imported', 'range', 'internal', expect.stringContaining('Proxy')]),
  )
  expect(ruleDescriptions).not.toContain('client')
})
