// `Template.fromStack` throws if a template has a circular dependency.
import { Fn, NestedStack, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { InterfaceVpcEndpointAwsService, Peer, Port, SecurityGroup } from 'aws-cdk-lib/aws-ec2'
import { Cluster, ContainerImage, FargateService, FargateTaskDefinition } from 'aws-cdk-lib/aws-ecs'
import { CfnDBProxy, DatabaseProxy, ProxyTarget } from 'aws-cdk-lib/aws-rds'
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
