import { Stack } from 'aws-cdk-lib'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import {
  GatewayVpcEndpointAwsService,
  InterfaceVpcEndpointAwsService,
  type IVpc,
  SecurityGroup,
  SubnetType,
  Vpc,
} from 'aws-cdk-lib/aws-ec2'
import { EventBus } from 'aws-cdk-lib/aws-events'
import {
  AuroraMysqlEngineVersion,
  ClusterInstance,
  DatabaseCluster,
  DatabaseClusterEngine,
  DatabaseInstance,
  DatabaseInstanceEngine,
  type DatabaseProxy,
  type DatabaseProxyOptions,
  DefaultAuthScheme,
} from 'aws-cdk-lib/aws-rds'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { type DirectOutboxRelayProps, OutboxDestination, OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { keepActiveEvent } from '../../src/core/model/invocation.js'
import { getIngressRules, isolatedVpc, lintedTemplate, findNatMessage, findRoleStatements } from './network-support.js'
import {
  getFunctionEnvironment,
  exampleStack,
  otherStack,
  buildOutboxProps,
  resource,
  getResourcesByType,
  getWarningIds,
} from './synthesis.js'

const vpcSubnets = { subnetType: SubnetType.PRIVATE_ISOLATED }
const endpoint = { engine: 'mysql', host: 'db.example.com' } as const
const network = { vpcId: 'vpc-01234567', subnetIds: ['subnet-01234567'] }

function createInstance(
  stack: Stack,
  vpc: IVpc = isolatedVpc(stack),
  engine = DatabaseInstanceEngine.POSTGRES,
): DatabaseInstance {
  return new DatabaseInstance(stack, 'Database', { engine, vpc, vpcSubnets, databaseName: 'shop' })
}

function createProxy(instance: DatabaseInstance, options: Partial<DatabaseProxyOptions> = {}): DatabaseProxy {
  return instance.addProxy('Proxy', { vpc: instance.vpc, secrets: [instance.secret!], ...options })
}

function createOutbox(stack: Stack, props: Omit<DirectOutboxRelayProps, 'connection'>): OutboxRelay {
  const destinations = { bus: new EventBus(stack, 'Bus') }
  return new OutboxRelay(stack, 'Outbox', { connection: 'direct', destinations, ...props })
}

const getDatabaseUrl = (template: Template, name: string): string =>
  JSON.stringify(getFunctionEnvironment(template, `Outbox${name}Function`).OUTBOX_DATABASE_URL)
const getMigrationDependencies = (template: Template): string =>
  String(resource(template, 'Custom::OutboxMigration', 'Outbox').DependsOn)

function findVpcFunctions(template: Template): readonly string[] {
  const functions = Object.entries(getResourcesByType(template, 'AWS::Lambda::Function'))
  return functions.filter(([, { Properties }]) => 'VpcConfig' in Properties).map(([id]) => id)
}

function findKeepActiveTargets(template: Template): readonly string[] {
  return Object.values(getResourcesByType(template, 'AWS::Scheduler::Schedule'))
    .map(({ Properties }) => Properties.Target as { readonly Input?: string; readonly Arn: { 'Fn::GetAtt': [string] } })
    .filter(({ Input }) => Input === JSON.stringify(keepActiveEvent))
    .map(({ Arn }) => Arn['Fn::GetAtt'][0])
}

// Programs written for Aurora read this member without narrowing.
expectTypeOf<OutboxRelayProps['cluster']['clusterArn']>().toBeString()

describe('a direct database connection', () => {
  it("connects every function through the instance's VPC without Data API permissions", () => {
    const stack = otherStack()
    createOutbox(stack, { cluster: createInstance(stack), canary: 'on' })
    const template = lintedTemplate(stack, 'instance')

    expect(findVpcFunctions(template)).toEqual(Object.keys(getResourcesByType(template, 'AWS::Lambda::Function')))
    for (const name of ['Relay', 'Monitor', 'Cleanup', 'Migrate', 'Canary']) {
      expect(getDatabaseUrl(template, name)).toMatch(
        /postgres:\/\/.*Endpoint.Address.*Endpoint.Port.*\/shop\?sslmode=verify-full"/,
      )
      expect(findRoleStatements(template, `Outbox${name}`, 'ec2:')).toMatchObject([
        { Effect: 'Allow' },
        { Effect: 'Deny' },
      ])
    }
    expect(getIngressRules(template)).toEqual(['DatabaseSecurityGroup Database'])
    expect(findKeepActiveTargets(template)).toEqual([
      expect.stringMatching(/^OutboxHelper/),
      expect.stringMatching(/^OutboxMigrate/),
    ])
    expect(JSON.stringify(template)).not.toMatch(/rds-data|OUTBOX_CLUSTER_ARN|single-user/)
    expect(findNatMessage(stack)).toBe(
      "The functions' subnets have no NAT gateway, so they need VPC endpoints for events, lambda, s3, secretsmanager",
    )
  })

  it('gets an ingress rule for each of securityGroups if the cluster is in another stack', () => {
    const data = otherStack()
    const vpc = new Vpc(data, 'Vpc', { availabilityZones: ['eu-central-1a', 'eu-central-1b'] })
    const engine = DatabaseClusterEngine.auroraMysql({ version: AuroraMysqlEngineVersion.VER_3_08_0 })
    const cluster = new DatabaseCluster(data, 'Database', {
      engine,
      vpc,
      writer: ClusterInstance.provisioned('Writer'),
    })

    const stack = new Stack(data.node.root, 'relay', { env: { account: data.account, region: data.region } })
    createOutbox(stack, {
      cluster,
      databaseName: 'a b',
      securityGroups: [true, false].map(
        (allowAllOutbound) => new SecurityGroup(stack, `Own-${allowAllOutbound}`, { vpc, allowAllOutbound }),
      ),
    })
    const template = lintedTemplate(stack, 'other-stack')

    expect(getDatabaseUrl(template, 'Relay')).toMatch(/mysql:\/\/.*\/a%20b\?/)
    template.resourceCountIs('AWS::EC2::SecurityGroup', 2)
    template.resourceCountIs('AWS::EC2::SecurityGroupEgress', 1)

    const rules = Object.keys(getResourcesByType(template, 'AWS::EC2::SecurityGroupIngress'))
    expect(rules).toHaveLength(2)
    for (const rule of rules) {
      expect(getMigrationDependencies(template)).toContain(rule)
    }
    Annotations.fromStack(stack).hasNoWarning('*', Match.stringLikeRegexp('Egress'))
    expect(findNatMessage(stack)).toBeUndefined()
  })

  it('is used only by the migrate function if connection is "direct-migration"', () => {
    const cluster = { database: 'shop', create: { engine: 'aurora-mysql', engineVersion: '8.0.mysql_aurora.3.10.6' } }
    const stack = exampleStack({ cluster, connection: 'direct-migration' })
    const template = lintedTemplate(stack, 'migration')

    expect(findVpcFunctions(template)).toEqual([expect.stringMatching(/^OutboxMigrate/)])
    expect(getDatabaseUrl(template, 'Migrate')).toContain('mysql://')
    expect(findKeepActiveTargets(template)).toEqual(findVpcFunctions(template))
    expect(getMigrationDependencies(template)).toMatch(/Endpoints3.*Endpointsecretsmanager/)
    template.resourceCountIs('AWS::EC2::VPCEndpoint', 2)
    expect(findNatMessage(stack)).toBeUndefined()

    const idsAndProperties = (source: Template): readonly unknown[] =>
      Object.entries(source.toJSON()['Resources'] as Record<string, { readonly Properties: unknown }>).map(
        ([id, { Properties }]) => (id.startsWith('OutboxMigrat') ? id : [id, Properties]),
      )
    const before = idsAndProperties(Template.fromStack(exampleStack({ cluster })))
    expect(idsAndProperties(template)).toEqual(expect.arrayContaining([...before]))
  })

  it('gives the relay a postgres:// URL for a cluster that the stack creates', () => {
    const stack = exampleStack({
      cluster: { create: { engineVersion: '17.9' }, database: 'shop' },
      connection: 'direct',
      tracing: 'on',
    })
    expect(getDatabaseUrl(lintedTemplate(stack, 'new-cluster'), 'Relay')).toContain('postgres://')
  })

  it('synthesis warns about a missing VPC and rejects a second outbox with the same host, database and schema', () => {
    const stack = otherStack()
    const secret = new Secret(stack, 'Secret')
    const install = (id: string, host: string): OutboxRelay =>
      new OutboxRelay(stack, id, {
        connection: 'direct',
        cluster: { endpoint: { ...endpoint, host }, secret, database: 'shop' },
      })
    install('One', 'one.example.com')
    install('Two', 'two.example.com')

    expect(getWarningIds(stack)).toEqual(['directWithoutVpc', 'directWithoutVpc'])
    expect(() => install('Three', 'one.example.com')).toThrow('which conflicts with shop/One')
  })
})

describe('the securityGroups prop', () => {
  function synthesizeWithGroups(count: number, allowAllOutbound: boolean): Template {
    const stack = otherStack()
    const importGroup = (id: string) => SecurityGroup.fromSecurityGroupId(stack, id, id, { allowAllOutbound })
    const { connections } = importGroup('sg-0000000d')
    createOutbox(stack, {
      cluster: { endpoint: { ...endpoint, connections }, secret: new Secret(stack, 'Master'), database: 'shop' },
      vpc: isolatedVpc(stack),
      securityGroups: Array.from({ length: count }, (_, index) => importGroup(`sg-0000000${index}`)),
    })
    return lintedTemplate(stack, `shared-group-${count}`)
  }
  const getSecurityGroupIds = (template: Template): unknown =>
    (resource(template, 'AWS::Lambda::Function', 'OutboxRelay').Properties.VpcConfig as Record<string, unknown>)
      .SecurityGroupIds

  it("deleting the stack retains the rules for an imported group but not those for the outbox's own group", () => {
    const template = synthesizeWithGroups(1, false)
    const outboxGroupId = { 'Fn::GetAtt': [expect.stringMatching(/^OutboxNetworkSecurityGroup/), 'GroupId'] }
    expect(getSecurityGroupIds(template)).toEqual(['sg-00000000', outboxGroupId])

    const getRules = (type: string, end: string): unknown =>
      Object.values(template.findResources(`AWS::EC2::SecurityGroup${type}`)).map((rule) => [
        (rule['Properties'] as Record<string, unknown>)[end],
        rule['DeletionPolicy'] as unknown,
        rule['UpdateReplacePolicy'] as unknown,
      ])
    const expected = [
      ['sg-00000000', 'Retain', 'Retain'],
      [outboxGroupId, undefined, undefined],
    ]
    expect(getRules('Ingress', 'SourceSecurityGroupId')).toEqual(expected)
    expect(getRules('Egress', 'GroupId')).toEqual(expected)
    expect(JSON.stringify(getResourcesByType(template, 'AWS::EC2::SecurityGroup'))).not.toContain('0.0.0.0/0')
  })

  it("the outbox adds no security group if the list already has Lambda's maximum of five", () => {
    expect(getSecurityGroupIds(synthesizeWithGroups(5, true))).toHaveLength(5)
  })
})

describe('an RDS Proxy', () => {
  it.each([false, true])(
    "gets access to the functions' secrets, which use single-user rotation (IAM authentication: %s)",
    (iamAuth) => {
      const stack = otherStack()
      const cluster = createInstance(stack)
      createOutbox(stack, { cluster, proxy: createProxy(cluster, { iamAuth }) })
      const template = lintedTemplate(stack, iamAuth ? 'proxy-iam' : 'proxy')
      const auth = resource(template, 'AWS::RDS::DBProxy', 'Database').Properties.Auth as readonly unknown[]
      const users = /OutboxUsers(Relay|Cleanup|Monitor)/g

      expect(auth).toMatchObject(Array.from({ length: 4 }, () => ({ IAMAuth: iamAuth ? 'REQUIRED' : 'DISABLED' })))
      expect(JSON.stringify(auth).match(users)).toHaveLength(3)
      expect(
        JSON.stringify(findRoleStatements(template, 'DatabaseProxyIAM', 'GetSecretValue')).match(users),
      ).toHaveLength(3)
      expect(getDatabaseUrl(template, 'Relay')).toMatch(/DatabaseProxy.*:5432\/shop/)
      expect(getDatabaseUrl(template, 'Relay').includes('auth=iam')).toBe(iamAuth)
      expect(findRoleStatements(template, 'OutboxRelay', '/shop_outbox_relay"')).toMatchObject(
        iamAuth ? [{ Action: 'rds-db:connect' }] : [],
      )
      expect(getDatabaseUrl(template, 'Migrate')).not.toMatch(/Proxy|iam/)
      expect(getFunctionEnvironment(template, 'OutboxMigrateFunction').OUTBOX_ROTATION_STRATEGY).toBe('single-user')
      expect(getIngressRules(template)).toEqual([
        'DatabaseProxyProxySecurityGroup 5432',
        'DatabaseSecurityGroup Database',
      ])
    },
  )

  it('is left unchanged, with a warning, if it belongs to another stack', () => {
    const data = otherStack()
    const cluster = createInstance(data)
    const stack = new Stack(data.node.root, 'relay', { env: { account: data.account, region: data.region } })
    createOutbox(stack, { cluster, proxy: createProxy(cluster) })

    expect(JSON.stringify(Template.fromStack(data))).not.toContain('OutboxUsers')
    expect(getWarningIds(stack)).toContain('proxyNeedsSecrets')
  })

  it('uses its default port even if the configuration file sets a custom database port', () => {
    const cluster = {
      endpoint: { ...endpoint, port: 3307, securityGroupId: 'sg-aaaaaaaa' },
      proxy: { host: 'proxy.example.com', securityGroupId: 'sg-bbbbbbbb' },
      secretArn: 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop-a1B2c3',
      database: 'shop',
    }
    const stack = exampleStack({ cluster, network, connection: 'direct' })
    const template = lintedTemplate(stack, 'endpoint')

    expect(stack.region).toBe('eu-central-1')
    expect(getDatabaseUrl(template, 'Relay')).toBe('"mysql://proxy.example.com:3306/shop?sslmode=verify-full"')
    expect(getIngressRules(template)).toEqual(['sg-aaaaaaaa 3307', 'sg-bbbbbbbb 3306'])
    expect(() => exampleStack({ cluster, connection: 'direct' })).toThrow('network is missing')
    expect(() => exampleStack({ cluster })).toThrow('cluster.proxy is set, but connection is "data-api"')
  })
})

describe('the message about subnets without NAT', () => {
  it('omits the VPC endpoints that the app declares, unless their private DNS is disabled', () => {
    const stack = otherStack()
    const vpc = isolatedVpc(stack)
    createOutbox(stack, { cluster: createInstance(stack, vpc) })
    vpc.addGatewayEndpoint('S3', { service: GatewayVpcEndpointAwsService.S3 })
    vpc.addInterfaceEndpoint('Secrets', { service: InterfaceVpcEndpointAwsService.SECRETS_MANAGER })
    vpc.addInterfaceEndpoint('Events', {
      service: InterfaceVpcEndpointAwsService.EVENTBRIDGE,
      privateDnsEnabled: false,
    })

    expect(getMigrationDependencies(Template.fromStack(stack))).toMatch(/VpcS3.*VpcSecrets/)
    expect(findNatMessage(stack)).toMatch(/endpoints for events, lambda$/)
  })

  it.each<[string, (stack: Stack) => Partial<OutboxRelayProps>]>([
    ['events, lambda, rds-data', () => ({})],
    [
      'lambda, rds-data, secretsmanager, and a route to destinations.partner',
      (stack) => ({
        destinations: {
          partner: OutboxDestination.webhook({ url: 'https://example.com', secret: new Secret(stack, 'Key') }),
        },
      }),
    ],
  ])('lists %s for a Data API deployment without a migration', (needs, changes) => {
    const stack = otherStack()
    new OutboxRelay(
      stack,
      'Outbox',
      buildOutboxProps(stack, { vpc: isolatedVpc(stack), schemaManagement: 'managed-elsewhere', ...changes(stack) }),
    )
    Template.fromStack(stack)

    expect(findNatMessage(stack)?.split('endpoints for ')[1]).toBe(needs)
  })
})

describe('invalid direct connections', () => {
  const byAddress = (stack: Stack, changes = {}): unknown => ({
    endpoint: { ...endpoint, ...changes },
    secret: new Secret(stack, 'Master'),
    database: 'shop',
  })
  const importCluster = (stack: Stack, changes = {}): unknown =>
    DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Database', {
      clusterIdentifier: 'shop',
      secret: new Secret(stack, 'Master'),
      ...changes,
    })

  it.each<[string, string, (stack: Stack) => object]>([
    [
      'an RDS instance without connection set to "direct"',
      'only Aurora supports the Data API: set connection to "direct"',
      (stack) => ({ cluster: createInstance(stack), connection: undefined }),
    ],
    [
      'a MariaDB instance',
      'whose engine is mariadb',
      (stack) => ({ cluster: createInstance(stack, undefined, DatabaseInstanceEngine.MARIADB) }),
    ],
    [
      'a proxy that is passed as the cluster',
      'Pass it as proxy',
      (stack) => ({ cluster: createProxy(createInstance(stack)) }),
    ],
    ['a cluster without an endpoint', 'cluster.endpoint is missing', () => ({})],
    [
      'direct-migration without a cluster ARN',
      'cluster.clusterArn is missing',
      (stack) => ({ cluster: byAddress(stack), connection: 'direct-migration' }),
    ],
    [
      'a host name that includes a port',
      'cluster.endpoint.host must be a host name',
      (stack) => ({ cluster: byAddress(stack, { host: 'db:3306' }) }),
    ],
    [
      'a cluster that is imported without its engine',
      'imported without its engine',
      (stack) => ({ cluster: importCluster(stack) }),
    ],
    [
      'a cluster that is imported without its endpoint',
      'imported without its endpoint',
      (stack) => ({ cluster: importCluster(stack, { engine: DatabaseClusterEngine.AURORA_MYSQL }) }),
    ],
    ['a VPC ID instead of a VPC', 'vpc must be a VPC', () => ({ vpc: 'vpc-01234567' })],
    [
      'vpcSubnets without a VPC',
      'vpc is missing, but vpcSubnets is set',
      (stack) => ({ cluster: byAddress(stack), vpcSubnets }),
    ],
    [
      'public subnets',
      'selects public subnets',
      (stack) => ({
        cluster: byAddress(stack),
        vpc: new Vpc(stack, 'Vpc'),
        vpcSubnets: { subnetType: SubnetType.PUBLIC },
      }),
    ],
    [
      'a proxy whose defaultAuthScheme is IAM_AUTH',
      'has defaultAuthScheme IAM_AUTH',
      (stack) => {
        const cluster = createInstance(stack)
        return { cluster, proxy: createProxy(cluster, { defaultAuthScheme: DefaultAuthScheme.IAM_AUTH }) }
      },
    ],
  ])('synthesis rejects %s', (_, message, changes) => {
    const stack = otherStack()
    const props = buildOutboxProps(stack, { connection: 'direct', databaseName: 'shop', ...changes(stack) })

    expect(() => new OutboxRelay(stack, 'Outbox', props)).toThrow(message)
  })

  it.each([
    ['a new cluster in a different VPC from the functions', 'the new cluster is in another VPC', { network }],
    [
      'direct-migration for a schema that is managed elsewhere',
      'so there is no migration',
      { schemaManagement: 'managed-elsewhere' },
    ],
    [
      'both cluster.endpoint and cluster.create',
      'has both endpoint',
      { cluster: { create: { engineVersion: '17.9' }, endpoint, database: 'shop' } },
    ],
  ])('synthesis rejects a configuration file with %s', (_, message, changes) => {
    expect(() =>
      exampleStack({
        cluster: { create: { engineVersion: '17.9' }, database: 'shop' },
        connection: 'direct-migration',
        ...changes,
      }),
    ).toThrow(message)
  })
})
