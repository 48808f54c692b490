// Each limit in the construct reference's "Limits in a CDK app" table, with and without the way around it.
// `Template.fromStack` throws if a template has a circular dependency.
import { Aspects, CfnCondition, type CfnResource, Fn, NestedStack, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { SecurityGroup, SubnetType } from 'aws-cdk-lib/aws-ec2'
import { CfnFunction, Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { type IQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import { StringParameter } from 'aws-cdk-lib/aws-ssm'
import { describe, expect, it } from 'vitest'
import { DataApiUser, type OutboxCluster, OutboxRelay } from '../../lib/index.js'
import { buildFunctionProps, createExistingApp, type ExistingApp } from './existing-app.js'
import { buildOutboxProps, getResourcesByType, getWarningIds, otherStack, resource } from './synthesis.js'

describe("an app's own resource inside the cluster's construct", () => {
  type AddConstructs = (app: ExistingApp) => OutboxRelay

  const passCluster: AddConstructs = ({ stack, cluster, bus }) =>
    new OutboxRelay(stack, 'Outbox', { cluster, destinations: { bus } })

  const passAttributes: AddConstructs = ({ stack, cluster, bus }) => {
    const attributes = { clusterArn: cluster.clusterArn, secret: cluster.secret!, database: 'shop' }
    const outbox = new OutboxRelay(stack, 'Outbox', { cluster: attributes, destinations: { bus } })
    const user = new DataApiUser(stack, 'User', { cluster: attributes, role: 'shop_orders' })
    for (const construct of [outbox, user]) {
      construct.node.addDependency(cluster.node.findChild('Writer'))
    }
    return outbox
  }

  function synthesizeWithChild(addConstructs: AddConstructs, kind: 'conditional' | 'refers to the relay'): Template {
    const app = createExistingApp()
    const outbox = addConstructs(app)
    const stringValue = kind === 'conditional' ? 'shop' : outbox.relayFunction.functionName
    const child = new StringParameter(app.cluster, 'Child', { stringValue }).node.defaultChild as CfnResource
    if (kind === 'conditional') {
      child.cfnOptions.condition = new CfnCondition(app.stack, 'IsProd', { expression: Fn.conditionEquals('a', 'b') })
    }
    return Template.fromStack(app.stack)
  }

  it('is a dependency of the migration even if it has a condition', () => {
    const template = synthesizeWithChild(passCluster, 'conditional')

    expect(resource(template, 'Custom::OutboxMigration', '').DependsOn).toContainEqual(expect.stringMatching(/Child/))
  })

  it('forms a cycle if it refers to the relay', () => {
    expect(() => synthesizeWithChild(passCluster, 'refers to the relay')).toThrow('dependency cycle')
  })

  it.each(['conditional', 'refers to the relay'] as const)(
    "is ignored if the app passes the cluster's attributes and depends on the writer (%s)",
    (kind) => {
      const template = synthesizeWithChild(passAttributes, kind)

      for (const type of ['Custom::OutboxMigration', 'Custom::DataApiLogin']) {
        const dependencies = resource(template, type, '').DependsOn!.filter((id) => id.startsWith('Cluster'))
        expect(dependencies).toEqual([expect.stringMatching(/^ClusterWriter/)])
      }
    },
  )
})

describe.each(['addDeadLetterAlarm', 'addLagAlarm'] as const)("%s for a queue in a writer's stack", (method) => {
  function synthesizeService({ hasDependency }: { hasDependency: boolean }): Template {
    const relayStack = otherStack()
    const props = buildOutboxProps(relayStack, {})
    const outbox = new OutboxRelay(relayStack, 'Outbox', props)
    const { account, region, node } = relayStack
    const serviceStack = new Stack(node.root, 'service', { env: { account, region } })
    if (hasDependency) {
      serviceStack.addStackDependency(relayStack)
    }

    const api = new LambdaFunction(serviceStack, 'Api', buildFunctionProps())
    outbox.grantWrite(api, (props.cluster as OutboxCluster).secret)
    outbox[method]('bus', new Queue(serviceStack, 'Queue'))
    return Template.fromStack(serviceStack)
  }

  it('forms a cycle', () => {
    expect(() => synthesizeService({ hasDependency: false })).toThrow('cyclic reference')
  })

  it("creates the alarm in that stack if it depends on the outbox's stack", () => {
    synthesizeService({ hasDependency: true }).resourceCountIs('AWS::CloudWatch::Alarm', 1)
  })

  function synthesizeSiblings(queueLocation: 'relayStack' | 'serviceStack'): Template {
    const parent = otherStack()
    const stacks = { relayStack: new NestedStack(parent, 'Relay'), serviceStack: new NestedStack(parent, 'Service') }
    const props = buildOutboxProps(stacks.relayStack, {})
    const outbox = new OutboxRelay(stacks.relayStack, 'Outbox', props)

    const deadLetterQueue = new Queue(stacks[queueLocation], 'Queue')
    const api = new LambdaFunction(stacks.serviceStack, 'Api', { ...buildFunctionProps(), deadLetterQueue })
    outbox.grantWrite(api, (props.cluster as OutboxCluster).secret)
    outbox[method]('bus', deadLetterQueue)
    return Template.fromStack(parent)
  }

  it("forms a cycle between nested stacks unless the queue is in the outbox's stack", () => {
    expect(() => synthesizeSiblings('serviceStack')).toThrow('dependency cycle')
    expect(() => synthesizeSiblings('relayStack')).not.toThrow()
  })
})

describe('a destination queue in another account', () => {
  const remoteEnv = { account: '333344445555', region: 'eu-central-1' }

  function synthesizeNested(getQueue: (stack: Stack) => IQueue): Template {
    const stack = new NestedStack(otherStack(), 'Nested')
    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations: { billing: getQueue(stack) } }))
    return Template.fromStack(stack)
  }

  it('can be referenced from a nested stack', () => {
    const createQueue = ({ node }: Stack) =>
      new Queue(new Stack(node.root, 'remote', { env: remoteEnv }), 'Billing', { queueName: 'billing' })

    const template = synthesizeNested(createQueue)

    expect(JSON.stringify(getResourcesByType(template, 'AWS::IAM::Policy'))).toContain(`:${remoteEnv.account}:billing`)
  })

  it('can be imported by its ARN', () => {
    const queueArn = `arn:aws:sqs:${remoteEnv.region}:${remoteEnv.account}:billing`

    const template = synthesizeNested((stack) => Queue.fromQueueArn(stack, 'Billing', queueArn))

    expect(JSON.stringify(getResourcesByType(template, 'AWS::IAM::Policy'))).toContain(queueArn)
  })
})

describe('subnets without NAT', () => {
  it('cause no warning if an aspect moves the functions there', () => {
    const { stack, vpc, cluster, bus } = createExistingApp()
    const outbox = new OutboxRelay(stack, 'Outbox', { cluster, destinations: { bus } })
    const vpcConfig = {
      subnetIds: vpc.isolatedSubnets.map(({ subnetId }) => subnetId),
      securityGroupIds: [new SecurityGroup(stack, 'Group', { vpc }).securityGroupId],
    }
    Aspects.of(outbox).add({
      visit(construct) {
        if (CfnFunction.isCfnFunction(construct)) {
          construct.vpcConfig = vpcConfig
        }
      },
    })

    Template.fromStack(stack)

    expect(getWarningIds(stack)).not.toContain('subnetsWithoutNat')
  })

  it('cause a warning if the props select them', () => {
    const { stack, vpc, cluster, bus } = createExistingApp()
    const vpcSubnets = { subnetType: SubnetType.PRIVATE_ISOLATED }
    new OutboxRelay(stack, 'Outbox', { cluster, destinations: { bus }, vpc, vpcSubnets })

    Template.fromStack(stack)

    expect(getWarningIds(stack)).toContain('subnetsWithoutNat')
  })
})
