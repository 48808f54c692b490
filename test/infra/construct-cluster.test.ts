import { Duration, SecretValue, Stack } from 'aws-cdk-lib'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { Vpc } from 'aws-cdk-lib/aws-ec2'
import {
  AuroraMysqlEngineVersion,
  AuroraPostgresEngineVersion,
  ClusterInstance,
  Credentials,
  DatabaseCluster,
  type DatabaseClusterAttributes,
  DatabaseClusterEngine,
  type DatabaseClusterProps,
} from 'aws-cdk-lib/aws-rds'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import {
  getFunctionEnvironment,
  exampleTemplate,
  otherStack,
  buildOutboxProps,
  resource,
  getWarningIds,
} from './synthesis.js'

const secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop-a1B2c3'

const createCluster = (stack: Stack, changes: Partial<DatabaseClusterProps> = {}): DatabaseCluster =>
  new DatabaseCluster(stack, 'Database', {
    engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_17_9 }),
    writer: ClusterInstance.serverlessV2('Writer'),
    vpc: new Vpc(stack, 'Vpc', { availabilityZones: ['eu-central-1a', 'eu-central-1b'] }),
    defaultDatabaseName: 'shop',
    enableDataApi: true,
    ...changes,
  })

const importCluster = (stack: Stack, attributes: Partial<DatabaseClusterAttributes> = {}) =>
  DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Database', {
    clusterIdentifier: 'shop',
    secret: Secret.fromSecretCompleteArn(stack, 'Master', secretArn),
    dataApiEnabled: true,
    ...attributes,
  })

const createOutbox = (
  stack: Stack,
  cluster: OutboxRelayProps['cluster'],
  changes: Partial<OutboxRelayProps> = {},
): OutboxRelay =>
  new OutboxRelay(stack, 'Outbox', { cluster, destinations: { orders: new Queue(stack, 'Queue') }, ...changes })

describe('OutboxRelay with a cluster in the same app', () => {
  it.each([
    ['PostgreSQL', DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_17_9 })],
    ['MySQL', DatabaseClusterEngine.auroraMysql({ version: AuroraMysqlEngineVersion.VER_3_08_0 })],
  ])(
    'migrates the %s cluster using its ARN, secret and default database once the writer instance exists',
    (_, engine) => {
      const stack = otherStack()
      createOutbox(stack, createCluster(stack, { engine }))
      const template = Template.fromStack(stack)
      const environment = getFunctionEnvironment(template, 'OutboxMigrateFunction')

      expect(environment).toMatchObject({
        OUTBOX_DATABASE: 'shop',
        OUTBOX_SECRET_ARN: { Ref: expect.stringMatching(/^DatabaseSecretAttachment/) as string },
      })
      expect(JSON.stringify(environment.OUTBOX_CLUSTER_ARN)).toMatch(/:cluster:",\{"Ref":"Database/)

      const { DependsOn } = resource(template, 'Custom::OutboxMigration', 'OutboxMigration')
      expect(DependsOn).toContainEqual(expect.stringMatching(/^DatabaseWriter/))
    },
  )

  it("uses databaseName instead of the cluster's default database", () => {
    const stack = otherStack()
    createOutbox(stack, createCluster(stack), { databaseName: 'billing' })

    expect(getFunctionEnvironment(Template.fromStack(stack), 'OutboxRelayFunction').OUTBOX_DATABASE).toBe('billing')
  })

  it('accepts a cluster whose Data API is enabled later by grantDataApiAccess', () => {
    const stack = otherStack()
    const cluster = createCluster(stack, { enableDataApi: undefined })
    createOutbox(stack, cluster)
    cluster.grantDataApiAccess(
      new Role(stack, 'Service', { assumedBy: new ServicePrincipal('ecs-tasks.amazonaws.com') }),
    )

    Template.fromStack(stack).hasResourceProperties('AWS::RDS::DBCluster', { EnableHttpEndpoint: true })
  })

  it('warns if the continuous profile prevents the cluster from auto-pausing', () => {
    const stack = otherStack()
    createOutbox(stack, createCluster(stack, { serverlessV2MinCapacity: 0 }))

    Annotations.fromStack(stack).hasWarning(
      '/shop/Outbox',
      'profile is "continuous", so polling prevents the cluster from pausing even though its minimum capacity is 0. ' +
        'Set the minimum capacity to 0.5, or set profile to "on-demand" or "drain". ' +
        'To compare their delays and costs, see docs/guide/profiles.md [ack: aurora-outbox-relay:continuousKeepsClusterAwake]',
    )
  })

  it.each([
    ['a warning if the relay runs every 10 minutes', 30, 10, ['tickKeepsClusterAwake']],
    ['a warning if the relay runs every 30 minutes', 30, 30, ['tickKeepsClusterAwake']],
    ['no warning if the relay runs every 60 minutes', 30, 60, []],
  ])('emits %s and the cluster pauses after 30 idle minutes', (_, delay, tick, expected) => {
    const stack = otherStack()
    const cluster = createCluster(stack, {
      serverlessV2MinCapacity: 0,
      serverlessV2AutoPauseDuration: Duration.minutes(delay),
    })
    createOutbox(stack, cluster, { profile: 'drain', tick: Duration.minutes(tick) })

    expect(getWarningIds(stack)).toEqual(expected)
  })

  it.each([
    ['a warning if a MySQL migration uses the Data API', {}, true],
    ['no Data API warning if a MySQL migration connects directly', { connection: 'direct-migration' }, false],
    ['no Data API warning if a MySQL schema is managed elsewhere', { schemaManagement: 'managed-elsewhere' }, false],
  ] as const)('emits %s', (_, changes, isWarned) => {
    const stack = otherStack()
    createOutbox(stack, createCluster(stack, { engine: mysql('8.0.mysql_aurora.3.08.0') }), changes)

    expect(getWarningIds(stack).includes('mysqlMigrationThroughDataApi')).toBe(isWarned)
  })

  it.each([
    ['can pause and the outbox uses the drain profile', 0, 'drain'],
    ['never pauses and the outbox uses the continuous profile', 0.5, 'continuous'],
  ] as const)('emits no warning if the cluster %s', (_, serverlessV2MinCapacity, profile) => {
    const stack = otherStack()
    createOutbox(stack, createCluster(stack, { serverlessV2MinCapacity }), { profile })

    expect(Annotations.fromStack(stack).findWarning('/shop/Outbox', Match.anyValue())).toEqual([])
  })
})

describe('OutboxRelay with an imported cluster', () => {
  it("passes the cluster's ARN, its secret and databaseName to the migrate function", () => {
    const stack = otherStack()
    createOutbox(stack, importCluster(stack), { databaseName: 'shop' })

    expect(getFunctionEnvironment(Template.fromStack(stack), 'OutboxMigrateFunction')).toMatchObject({
      OUTBOX_CLUSTER_ARN: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop',
      OUTBOX_SECRET_ARN: secretArn,
      OUTBOX_DATABASE: 'shop',
    })
  })
})

describe('OutboxRelay with a cluster specified by ARN', () => {
  const buildClusterProps = (stack: Stack) => ({
    clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop',
    secret: new Secret(stack, 'Secret'),
  })

  it.each([
    ['in databaseName', {}, { databaseName: 'shop' }],
    ['in cluster.database', { database: 'shop' }, {}],
    ['in both databaseName and cluster.database', { database: 'shop' }, { databaseName: 'shop' }],
  ])('accepts a database name %s', (_, clusterProps, outboxProps) => {
    const stack = otherStack()
    createOutbox(stack, { ...buildClusterProps(stack), ...clusterProps }, outboxProps)

    expect(getFunctionEnvironment(Template.fromStack(stack), 'OutboxRelayFunction').OUTBOX_DATABASE).toBe('shop')
  })

  it('requires a database name', () => {
    const stack = otherStack()
    const cluster = buildClusterProps(stack)

    expect(() => createOutbox(stack, cluster)).toThrow(
      'databaseName is missing. Specify the database your service writes to, such as databaseName: "orders"',
    )
  })

  it('rejects a databaseName that differs from cluster.database', () => {
    const stack = otherStack()
    const cluster = buildClusterProps(stack)

    expect(() => createOutbox(stack, { ...cluster, database: 'shop' }, { databaseName: 'orders' })).toThrow(
      'databaseName is "orders", but cluster.database is "shop". Remove one of them',
    )
  })
})

describe('an unusable cluster', () => {
  const mistakes: readonly (readonly [string, (stack: Stack) => Partial<OutboxRelayProps>, string])[] = [
    [
      'has a plain-text password instead of a secret',
      (stack) => ({
        cluster: createCluster(stack, {
          credentials: Credentials.fromPassword('postgres', SecretValue.unsafePlainText('hush')),
        }),
      }),
      'cluster is shop/Database, which has no master user secret. Store the username and password in a secret and specify cluster: { clusterArn, secret, database }',
    ],
    [
      'is imported without its secret',
      (stack) => ({ cluster: importCluster(stack, { secret: undefined }), databaseName: 'shop' }),
      'cluster is shop/Database, which was imported without its secret. Add "secret" to DatabaseCluster.fromDatabaseClusterAttributes with credentials for a user that can create tables and roles, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>"). If you use DatabaseCluster.fromLookup, specify cluster: { clusterArn: cluster.clusterArn, secret, database }',
    ],
    [
      'is imported with an ARN instead of a secret',
      (stack) => ({ cluster: importCluster(stack, { secret: secretArn as unknown as ISecret }), databaseName: 'shop' }),
      `cluster.secret must be a CDK secret, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>"). Received: "${secretArn}"`,
    ],
    [
      'is imported and databaseName is missing',
      (stack) => ({ cluster: importCluster(stack) }),
      'databaseName is missing. It cannot be inferred from shop/Database. Specify the database your service writes to, such as databaseName: "orders"',
    ],
    [
      'is in another region',
      (stack) => ({
        cluster: importCluster(new Stack(stack, 'data', { env: { account: '111122223333', region: 'us-east-1' } })),
      }),
      'cluster is in region us-east-1, but the stack shop is in eu-central-1, and the Data API requires them to match. Create the outbox in a stack with the same env as the cluster',
    ],
    [
      'has an ARN in another account',
      (stack) => ({
        cluster: {
          clusterArn: 'arn:aws:rds:eu-central-1:444455556666:cluster:shop',
          secret: new Secret(stack, 'Secret'),
          database: 'shop',
        },
      }),
      'cluster is in account 444455556666, but the stack shop is in 111122223333, and the Data API requires them to match. Create the outbox in a stack with the same env as the cluster',
    ],
  ]

  it.each(mistakes)('is rejected with advice if it %s', (_, changes, message) => {
    const stack = otherStack()
    const { cluster, ...otherProps } = changes(stack)

    expect(() => createOutbox(stack, cluster!, otherProps)).toThrow(
      new ConfigurationError(message.split(' ')[0]!, message),
    )
  })

  it('is rejected at synthesis if its Data API is off', () => {
    const stack = otherStack()
    createOutbox(stack, createCluster(stack, { enableDataApi: undefined }))

    expect(() => Template.fromStack(stack)).toThrow(
      '[shop/Outbox] cluster is shop/Database, which does not have the Data API enabled. Add "enableDataApi: true" to the cluster',
    )
  })

  it('is rejected at synthesis if it is imported without dataApiEnabled', () => {
    const stack = otherStack()
    createOutbox(stack, importCluster(stack, { dataApiEnabled: undefined }), { databaseName: 'shop' })

    expect(() => Template.fromStack(stack)).toThrow(
      'If it is enabled, add "dataApiEnabled: true" to DatabaseCluster.fromDatabaseClusterAttributes',
    )
  })
})

const mysql = (version: string): DatabaseClusterProps['engine'] =>
  DatabaseClusterEngine.auroraMysql({ version: AuroraMysqlEngineVersion.of(version, version.slice(0, 3)) })
const postgres = (version: string): DatabaseClusterProps['engine'] =>
  DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.of(version, version.slice(0, 2)) })

describe('Data API compatibility', () => {
  it.each<[string, string, Partial<DatabaseClusterProps>]>([
    [
      'a db.t3.medium writer',
      'which has a writer of class db.t3.medium',
      { writer: ClusterInstance.provisioned('Writer') },
    ],
    [
      'Aurora MySQL 3.05.2',
      '3.05.2 does not support the Data API. Use 8.0.mysql_aurora.3.07.0 or later, or set connection to "direct"',
      { engine: mysql('8.0.mysql_aurora.3.05.2') },
    ],
    ['PostgreSQL 13.9', '13.9 does not support the Data API. Use 13.11', { engine: postgres('13.9') }],
  ])('synthesis rejects a cluster with %s', (_, message, changes) => {
    const stack = otherStack()
    expect(() => createOutbox(stack, createCluster(stack, changes))).toThrow(message)
  })

  it.each([
    ['11.9', postgres, '13.11'],
    ['12.22', postgres, '13.11'],
    ['5.7.mysql_aurora.2.12.4', mysql, '8.0.mysql_aurora.3.07.0'],
    ['8.0.mysql_aurora.3.04.0', mysql, '8.0.mysql_aurora.3.07.0'],
  ])('synthesis does not suggest a direct connection for version %s', (version, engine, minVersion) => {
    const stack = otherStack()
    const create = () => createOutbox(stack, createCluster(stack, { engine: engine(version) }))

    expect(create).toThrow(new RegExp(`${version} is not supported by Outbox Relay. Use ${minVersion} or later$`))
  })

  it('synthesis warns about an unsupported reader instance that a failover could promote', () => {
    const stack = otherStack()
    createOutbox(
      stack,
      createCluster(stack, { engine: postgres('14.10'), readers: [ClusterInstance.provisioned('Reader')] }),
    )

    expect(getWarningIds(stack)).toEqual(['readerWithoutDataApi'])
  })

  it('synthesis warns instead of failing if an imported cluster has an unsupported version', () => {
    const stack = otherStack()
    createOutbox(stack, importCluster(stack, { engine: postgres('15.2') }), { databaseName: 'shop' })

    expect(getWarningIds(stack)).toEqual(['versionWithoutDataApi'])
  })

  it('cluster.create accepts Aurora MySQL 8.4 and uses the aurora-mysql8.4 parameter family', () => {
    const template = exampleTemplate({
      cluster: { database: 'shop', create: { engine: 'aurora-mysql', engineVersion: '8.4.mysql_aurora.8.4.7' } },
    })

    expect(resource(template, 'AWS::RDS::DBClusterParameterGroup', 'Database').Properties.Family).toBe(
      'aurora-mysql8.4',
    )
  })
})

describe('the engine-specific name checks', () => {
  /** Creates an outbox in a separate database for each name, and returns the warnings. */
  function install(engine: DatabaseClusterProps['engine'] | undefined, ...names: readonly string[]): readonly string[] {
    const stack = otherStack()
    const cluster = importCluster(stack, { engine })
    for (const name of names) {
      new OutboxRelay(stack, name, buildOutboxProps(stack, { cluster, installation: name, databaseName: name }, name))
    }
    return getWarningIds(stack)
  }

  it('reject the same schema name in two MySQL databases', () => {
    expect(() => install(mysql('8.0.mysql_aurora.3.07.0'), 'orders', 'billing')).toThrow(
      'on MySQL a schema is shared by the whole cluster',
    )
  })

  it('allow the same schema name in two PostgreSQL databases', () => {
    expect(install(postgres('18.3'), 'orders', 'billing')).toEqual([])
  })

  it('warn about the same schema name in two databases if the engine is unknown', () => {
    expect(install(undefined, 'orders', 'billing')).toEqual(['schemaMayCollide'])
  })

  it('reject an installation name over 22 characters on MySQL', () => {
    expect(() => install(mysql('8.0.mysql_aurora.3.07.0'), 'o'.repeat(23))).toThrow(
      '(23 characters), which is too long for the database usernames',
    )
  })

  it('limit an installation name to 53 characters on PostgreSQL', () => {
    expect(() => install(postgres('17.4'), 'o'.repeat(54))).toThrow(
      'Use at most 53 characters on PostgreSQL or 22 on MySQL',
    )
    expect(install(postgres('17.4'), 'o'.repeat(53))).toEqual([])
  })

  it('warn about an installation name over 22 characters if the engine is unknown', () => {
    expect(install(undefined, 'o'.repeat(23))).toEqual(['installationTooLongForMysql'])
  })
})
