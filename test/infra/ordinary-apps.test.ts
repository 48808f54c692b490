// Tests the construct in apps that use context lookups, multiple stacks or restrictions on IAM roles.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import * as cdk from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import * as ec2 from 'aws-cdk-lib/aws-ec2'
import { EventBus } from 'aws-cdk-lib/aws-events'
import * as iam from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import * as rds from 'aws-cdk-lib/aws-rds'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs'
import { StringParameter } from 'aws-cdk-lib/aws-ssm'
import { describe, expect, it, onTestFinished } from 'vitest'
import { OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { isolatedVpc } from './network-support.js'
import { policyStatements, buildOutboxProps, getResourcesByType, temporaryApp, getWarningIds } from './synthesis.js'

const env = { account: '111122223333', region: 'eu-central-1' }

const createStack = (scope: cdk.Stage, id = 'Shop', props: cdk.StackProps = {}) =>
  new cdk.Stack(scope, id, { env, ...props })
const createOutbox = (stack: cdk.Stack, changes: object = {}) =>
  new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, changes))
const importSecret = (stack: cdk.Stack, id = 'Login') => Secret.fromSecretNameV2(stack, id, id)

/** Synthesizes the whole app and returns one stack's template. `Template` rejects cycles within a stack. */
function synthesize(stack: cdk.Stack) {
  const app = stack.node.root as cdk.App
  app.synth()
  const read = (target: cdk.Stack) =>
    Template.fromString(readFileSync(path.join(cdk.Stage.of(target)!.outdir, target.templateFile), 'utf8'))
  for (const construct of app.node.findAll()) {
    if (cdk.Stack.isStack(construct)) {
      read(construct)
    }
  }
  return read(stack)
}

describe('CDK context lookups', () => {
  const lookUp = (stack: cdk.Stack, name: string, fallback?: string) =>
    StringParameter.valueFromLookup(
      stack,
      `/a-company/a-team/a-service/a-stage/the-value-of/${name}`,
      fallback,
    ) as never
  const vpc = (stack: cdk.Stack) => ec2.Vpc.fromLookup(stack, 'Vpc', { vpcName: 'shop' })
  const cluster = (stack: cdk.Stack) => rds.DatabaseCluster.fromLookup(stack, 'Database', { clusterIdentifier: 'shop' })

  it.each<[string, (stack: cdk.Stack) => object]>([
    [
      'the cluster and the settings',
      (stack) => ({
        cluster: {
          clusterArn: lookUp(stack, 'cluster'),
          secret: importSecret(stack),
          database: lookUp(stack, 'database'),
        },
        ...Object.fromEntries(
          ['installation', 'schema', 'source', 'takeOverFrom', 'profile', 'canary'].map((name) => [
            name,
            lookUp(stack, name),
          ]),
        ),
        relays: Number(lookUp(stack, 'relays')),
        relay: { maxHelpers: Number(lookUp(stack, 'helpers')) },
        retention: cdk.Duration.days(Number(lookUp(stack, 'days'))),
        relayMemory: cdk.Size.mebibytes(Number(lookUp(stack, 'memory'))),
        openTelemetry: { OTEL_EXPORTER_OTLP_ENDPOINT: lookUp(stack, 'collector') },
        alarms: { email: lookUp(stack, 'email'), runbookUrl: lookUp(stack, 'runbook') },
        userSecretsKey: Key.fromLookup(stack, 'Key', { aliasName: 'alias/shop' }),
      }),
    ],
    [
      'destinations and routes',
      (stack) => ({
        destinations: {
          [lookUp(stack, 'name')]: EventBus.fromEventBusName(stack, 'Orders', lookUp(stack, 'bus')),
          v2: OutboxDestination.eventBusV2(lookUp(stack, 'v2')),
          hook: OutboxDestination.webhook({
            url: `${lookUp(stack, 'url') as string}/events`,
            secret: importSecret(stack),
          }),
          kafka: OutboxDestination.kafka({
            bootstrapServers: lookUp(stack, 'brokers'),
            topic: lookUp(stack, 'topic'),
            auth: 'iam',
            clusterArn: lookUp(stack, 'msk'),
          }),
          rabbit: OutboxDestination.rabbitmq({
            url: lookUp(stack, 'amqp'),
            exchange: lookUp(stack, 'exchange'),
            routingKey: lookUp(stack, 'key'),
            secret: Secret.fromSecretNameV2(stack, 'Broker', lookUp(stack, 'secret')),
          }),
          feed: OutboxDestination.debezium({ topic: lookUp(stack, 'feed') }),
          plain: OutboxDestination.fromSettings({ type: 'sqs', queueUrl: lookUp(stack, 'queue') }),
        },
        routes: [{ eventType: lookUp(stack, 'type'), to: [lookUp(stack, 'name'), lookUp(stack, 'other')] }],
      }),
    ],
    [
      'ARNs whose defaults are in another region',
      (stack) => ({
        cluster: {
          clusterArn: lookUp(stack, 'cluster', 'arn:aws:rds:us-east-1:123456789012:cluster:dummy'),
          secret: Secret.fromSecretCompleteArn(
            stack,
            'Login',
            cdk.Lazy.string({ produce: () => lookUp(stack, 'secret') }),
          ),
          database: 'shop',
        },
        destinations: {
          queue: Queue.fromQueueArn(stack, 'Queue', lookUp(stack, 'queue', 'arn:aws:sqs:us-east-1:123456789012:dummy')),
        },
      }),
    ],
    [
      'a VPC, a security group, an address and a proxy',
      (stack) => ({
        connection: 'direct',
        cluster: {
          endpoint: { engine: 'mysql', host: lookUp(stack, 'host'), port: Number(lookUp(stack, 'port')) },
          secret: importSecret(stack),
          database: 'shop',
        },
        proxy: { endpoint: lookUp(stack, 'proxy') },
        vpc: vpc(stack),
        vpcSubnets: { subnetGroupName: 'Services' },
        securityGroups: [ec2.SecurityGroup.fromLookupById(stack, 'Group', 'sg-1')],
      }),
    ],
    [
      'a cluster and its security groups',
      (stack) => {
        const { clusterArn, clusterEndpoint, connections } = cluster(stack)
        const endpoint = { engine: 'postgres', host: clusterEndpoint.hostname, port: clusterEndpoint.port, connections }
        return {
          connection: 'direct-migration',
          cluster: { clusterArn, endpoint, secret: importSecret(stack), database: 'shop' },
          vpc: vpc(stack),
          securityGroups: connections.securityGroups,
        }
      },
    ],
  ])('the first synthesis succeeds and requests lookups for %s', (_, props) => {
    const app = temporaryApp()
    const stack = createStack(app)
    createOutbox(stack, props(stack))

    expect(app.synth().manifest.missing).not.toHaveLength(0)
  })

  it("a resolved lookup value is validated even if it looks like the CDK's dummy value", () => {
    const app = temporaryApp()
    app.node.setContext(
      `ssm:account=${env.account}:parameterName=schema:region=${env.region}`,
      'dummy-value-for-schema',
    )
    const stack = createStack(app)

    expect(() => createOutbox(stack, { schema: StringParameter.valueFromLookup(stack, 'schema') })).toThrow(
      /^schema must be/,
    )
  })

  it('a looked-up cluster is rejected with instructions for specifying its secret', () => {
    const stack = createStack(temporaryApp())

    expect(() => createOutbox(stack, { cluster: cluster(stack) })).toThrow(
      'cluster: { clusterArn: cluster.clusterArn, secret, database }',
    )
  })
})

describe('an app with multiple stacks', () => {
  const createClusterProps = (stack: cdk.Stack) => ({
    cluster: new rds.DatabaseCluster(stack, 'Database', {
      engine: rds.DatabaseClusterEngine.auroraPostgres({ version: rds.AuroraPostgresEngineVersion.VER_16_8 }),
      writer: rds.ClusterInstance.serverlessV2('Writer'),
      vpc: isolatedVpc(stack),
      vpcSubnets: { subnetType: ec2.SubnetType.PRIVATE_ISOLATED },
      defaultDatabaseName: 'shop',
      enableDataApi: true,
    }),
  })
  /** Adds a service to the stack and grants it write access to the outbox. */
  function addWriter(stack: cdk.Stack, outbox: OutboxRelay) {
    const service = new iam.Role(stack, 'Service', { assumedBy: new iam.ServicePrincipal('ecs-tasks.amazonaws.com') })
    outbox.grantWrite(service, importSecret(stack)).assertSuccess()
    return { stack, outbox }
  }
  const createNestedStack = (stack: cdk.Stack, id: string) => new cdk.NestedStack(stack, id)

  it.each<[string, 'ARN' | 'tag', (app: cdk.App, shop: cdk.Stack) => ReturnType<typeof addWriter>]>([
    [
      "in the cluster's stack",
      'tag',
      (app, shop) => addWriter(shop, createOutbox(createStack(app, 'Relay'), createClusterProps(shop))),
    ],
    [
      'in the stack of a destination that is added later',
      'tag',
      (app, shop) => {
        const written = addWriter(shop, createOutbox(createStack(app, 'Relay'), { routes: [] }))
        written.outbox.addDestination('orders', new Queue(shop, 'Queue'))
        return written
      },
    ],
    [
      "in a stack that the relay's stack explicitly depends on",
      'tag',
      (app, shop) => {
        const [between, relay] = [createStack(app, 'Between'), createStack(app, 'Relay')]
        between.addStackDependency(shop)
        relay.addStackDependency(between)
        return addWriter(shop, createOutbox(relay))
      },
    ],
    [
      'with the cluster in a nested stack',
      'tag',
      (_, shop) => {
        const data = createNestedStack(shop, 'Data')
        return addWriter(data, createOutbox(createNestedStack(shop, 'Relay'), createClusterProps(data)))
      },
    ],
    [
      'in another stage',
      'tag',
      (app, shop) => addWriter(createStack(new cdk.Stage(app, 'Services')), createOutbox(shop)),
    ],
    [
      "in the parent of the relay's stack",
      'ARN',
      (_, shop) => addWriter(shop, createOutbox(createNestedStack(shop, 'Relay'), createClusterProps(shop))),
    ],
    [
      "in a stack that references the relay's stack",
      'ARN',
      (app, shop) => {
        const outbox = createOutbox(createStack(app, 'Relay'), createClusterProps(createStack(app, 'Data')))
        new cdk.CfnOutput(shop, 'Doorbell', { value: outbox.relayFunction.functionName })
        return addWriter(shop, outbox)
      },
    ],
  ])('grantWrite allows a service %s to invoke the relay function by %s', (_, grantType, build) => {
    const app = temporaryApp()
    const { stack, outbox } = build(app, createStack(app))
    const invoke = policyStatements(synthesize(stack), 'AWS::IAM::Policy').filter(
      ({ Action }) => Action === 'lambda:InvokeFunction',
    )
    const tags = (outbox.relayFunction.node.defaultChild as cdk.aws_lambda.CfnFunction).tags.tagValues()
    const byTag = {
      Resource: 'arn:aws:lambda:eu-central-1:111122223333:function:*',
      Condition: { StringEquals: { 'aws:ResourceTag/aurora-outbox-relay:relay': outbox.installation } },
    }

    expect(invoke).toMatchObject([grantType === 'tag' ? byTag : {}])
    expect(JSON.stringify(invoke).includes('OutboxRelayFunction')).toBe(grantType === 'ARN')
    expect(tags).toEqual(grantType === 'tag' ? { 'aurora-outbox-relay:relay': outbox.installation } : {})
  })

  it.each<[string, (shop: cdk.Stack, other: cdk.Stack) => unknown, string]>([
    [
      'cluster',
      (shop, other) => createOutbox(shop, createClusterProps(other)),
      'Shop/Outbox needs Other/Shop/Database/',
    ],
    [
      'queue',
      (shop, other) => createOutbox(shop, { destinations: { queue: new Queue(other, 'Queue') } }),
      'needs Other/Shop/Queue/',
    ],
    [
      "service's cluster",
      (shop, other) => addWriter(other, createOutbox(shop, createClusterProps(shop))),
      'Service needs Shop/Database/',
    ],
  ])('a %s in another CDK stage is rejected', (_, build, message) => {
    const app = temporaryApp()
    const shop = createStack(app)

    expect(() => [build(shop, createStack(new cdk.Stage(app, 'Other'))), app.synth()]).toThrow(
      new RegExp(`${message}.*which is in another stage`),
    )
  })

  it('grantWrite warns about a service in another account', () => {
    const app = temporaryApp()
    const shop = createStack(app)
    addWriter(createStack(app, 'Partner', { env: { ...env, account: '444455556666' } }), createOutbox(shop))

    expect(getWarningIds(shop)).toEqual(['writerInOtherAccount'])
  })
})

describe('an app with restrictions on IAM roles', () => {
  /** Creates a stack whose outbox has every possible role. */
  function createGovernedStack(govern: (stack: cdk.Stack) => void, props: cdk.StackProps = {}) {
    const stack = createStack(temporaryApp(), 'Shop', props)
    govern(stack)
    createOutbox(stack, { canary: 'on', vpc: ec2.Vpc.fromVpcAttributes(stack, 'Vpc', vpcAttributes) })
    return stack
  }
  const vpcAttributes = { vpcId: 'vpc-1', availabilityZones: ['eu-central-1a'], privateSubnetIds: ['subnet-1'] }
  function inject(stack: cdk.Stack, type: { PROPERTY_INJECTION_ID: string }, props: object) {
    const injector = {
      constructUniqueId: type.PROPERTY_INJECTION_ID,
      inject: (originalProps: object) => ({ ...originalProps, ...props }),
    }
    cdk.PropertyInjectors.of(stack).add(injector)
    return stack
  }
  const boundary = 'arn:aws:iam::111122223333:policy/boundary'

  it.each<[string, () => cdk.Stack, object]>([
    [
      "the stack's permissions boundary with CliCredentialsStackSynthesizer",
      () =>
        createGovernedStack(() => undefined, {
          permissionsBoundary: cdk.PermissionsBoundary.fromArn(boundary),
          synthesizer: new cdk.CliCredentialsStackSynthesizer(),
        }),
      { PermissionsBoundary: boundary },
    ],
    [
      'the path and name that an aspect sets, with the legacy synthesizer',
      () => {
        const visit = (role: unknown) => {
          if (role instanceof iam.CfnRole) {
            Object.assign(role, { path: '/apps/', roleName: `app-${role.node.addr}` })
          }
        }
        const synthesizer = new cdk.LegacyStackSynthesizer()
        return createGovernedStack(
          (stack) => cdk.Aspects.of(stack).add({ visit }, { priority: cdk.AspectPriority.MUTATING }),
          {
            synthesizer,
          },
        )
      },
      { Path: '/apps/', RoleName: expect.stringMatching(/^app-/) as unknown },
    ],
    [
      'the boundary that a property injector sets',
      () =>
        createGovernedStack((stack) =>
          inject(stack, iam.Role, {
            permissionsBoundary: iam.ManagedPolicy.fromManagedPolicyArn(stack, 'Boundary', boundary),
          }),
        ),
      { PermissionsBoundary: boundary },
    ],
  ])('every role gets %s', (_, build, properties) => {
    const roles = Object.values(getResourcesByType(synthesize(build()), 'AWS::IAM::Role'))
    expect(roles).toMatchObject(Array.from({ length: 11 }, () => ({ Properties: properties })))
  })

  it('the template has no IAM resources if the app precreates the roles that Role.customizeRoles reports', () => {
    const extractActions = (value: unknown) => new Set(JSON.stringify(value).match(/(?<=")[a-z\d-]+:[A-Z]\w+(?=")/g))
    const defaultTemplate = synthesize(createGovernedStack(() => undefined))

    const first = createGovernedStack((stack) => iam.Role.customizeRoles(stack))
    synthesize(first)
    const { roles } = JSON.parse(
      readFileSync(path.join(cdk.Stage.of(first)!.outdir, 'iam-policy-report.json'), 'utf8'),
    ) as {
      roles: { roleConstructPath: string }[]
    }
    const findReportedRole = (id: string) =>
      roles.find(({ roleConstructPath }) => roleConstructPath === `Shop/Outbox/${id}/Role`)

    expect(extractActions(roles)).toEqual(
      extractActions([
        getResourcesByType(defaultTemplate, 'AWS::IAM::Role'),
        getResourcesByType(defaultTemplate, 'AWS::IAM::Policy'),
      ]),
    )
    for (const id of ['Relay', 'Cleanup']) {
      expect(extractActions(findReportedRole(id))).toContain('lambda:InvokeFunction')
    }

    const usePrecreatedRoles = Object.fromEntries(
      roles.map(({ roleConstructPath }, index) => [roleConstructPath, `app-${index}`]),
    )
    const second = createGovernedStack((stack) => iam.Role.customizeRoles(stack, { usePrecreatedRoles }))
    const template = JSON.stringify(synthesize(second).toJSON())
    expect(template).not.toContain('AWS::IAM::')
    expect(new Set(template.match(/(?<=:role\/)[\w-]+/g))).toEqual(new Set(Object.values(usePrecreatedRoles)))
  })

  it('CloudWatch and the functions can use a KMS key injected into the alarm topic and FailedInvocations queue', () => {
    const template = synthesize(
      createGovernedStack((stack) => {
        const key = new Key(stack, 'Key')
        inject(stack, Topic, { masterKey: key })
        inject(stack, Queue, { encryption: QueueEncryption.KMS, encryptionMasterKey: key })
      }),
    )
    expect(JSON.stringify(policyStatements(template, 'AWS::KMS::Key'))).toContain('cloudwatch.amazonaws.com')

    const senders = Object.values(getResourcesByType(template, 'AWS::IAM::Policy'))
      .map((policy) => JSON.stringify(policy))
      .filter((policy) => policy.includes('FailedInvocations'))
    expect(senders.map((policy) => policy.includes('kms:GenerateDataKey'))).toEqual([true, true, true])
  })

  const immutableRole = (stack: cdk.Stack) => iam.Role.fromRoleName(stack, 'Given', 'given', { mutable: false })

  it.each<[string, string, (stack: cdk.Stack) => unknown]>([
    [
      'a Lambda role that a property injector sets',
      'injectedRole',
      (stack) => createOutbox(inject(stack, LambdaFunction, { role: immutableRole(stack) })),
    ],
    [
      'a Lambda VPC that a property injector sets',
      'injectedVpc',
      (stack) => createOutbox(inject(stack, LambdaFunction, { vpc: isolatedVpc(stack) })),
    ],
    [
      "a precreated role that another account's queue allows by tag",
      'precreatedRoleTag',
      (stack) => {
        iam.Role.customizeRoles(stack)
        const partner = createStack(stack.node.root as cdk.App, 'Partner', { env: { ...env, account: '444455556666' } })
        createOutbox(stack, { destinations: { queue: new Queue(partner, 'Queue', { queueName: 'orders' }) } })
      },
    ],
    [
      'an RDS Proxy whose role is immutable',
      'proxyNeedsSecrets',
      (stack) => {
        const vpc = isolatedVpc(stack)
        const network = { vpc, vpcSubnets: { subnetType: ec2.SubnetType.PRIVATE_ISOLATED } }
        const engine = rds.DatabaseInstanceEngine.postgres({ version: rds.PostgresEngineVersion.VER_16 })
        const cluster = new rds.DatabaseInstance(stack, 'Database', { engine, databaseName: 'shop', ...network })
        const proxy = cluster.addProxy('Proxy', { secrets: [cluster.secret!], role: immutableRole(stack), ...network })
        createOutbox(stack, { connection: 'direct', cluster, proxy })
      },
    ],
  ])('%s causes the %s warning', (_, id, build) => {
    const stack = createStack(temporaryApp())
    build(stack)

    expect(getWarningIds(stack)).toContain(id)
  })
})

it.each([
  ['128 MiB gets a low memory warning', 128, ['littleMemory']],
  ['192 MiB gets no warning', 192, []],
])('a relay with %s', (_, mebibytes, ids) => {
  const stack = createStack(temporaryApp())
  createOutbox(stack, { relayMemory: cdk.Size.mebibytes(mebibytes) })

  expect(getWarningIds(stack)).toEqual(ids)
})

it('importing the CDK constructs throws if aws-cdk-lib is older than 2.277.0', async () => {
  const loaded = Reflect.get(cdk.Stack, Symbol.for('jsii.rtti')) as { version: string }
  const { version } = loaded
  onTestFinished(() => void Object.assign(loaded, { version }))
  loaded.version = '2.276.0'
  // The query string bypasses the module cache so that the check runs again.
  const check = '../../lib/shared/cdk-version.js?again'

  await expect(import(check)).rejects.toThrow('aws-cdk-lib is 2.276.0, but aurora-outbox-relay/cdk needs 2.277.0')
})
