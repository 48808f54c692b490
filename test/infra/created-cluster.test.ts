import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { describe, expect, it } from 'vitest'
import { parseStackConfig } from '../../src/config/file/parse.js'
import { OutboxRelayStack } from '../../lib/stack/outbox-relay-stack.js'
import {
  exampleConfig,
  exampleStack,
  exampleTemplate,
  resource,
  getResourcesByType,
  temporaryApp,
} from './synthesis.js'

const synthesizeCluster = (
  create: Readonly<Record<string, unknown>> = {},
  configChanges: Readonly<Record<string, unknown>> = {},
) => {
  const engineVersion = create['engine'] === 'aurora-mysql' ? '8.0.mysql_aurora.3.12.0' : '17.9'
  return exampleTemplate({ cluster: { create: { engineVersion, ...create }, database: 'orders' }, ...configChanges })
}

const getCluster = (template: Template) => resource(template, 'AWS::RDS::DBCluster', 'DatabaseCluster')

describe('a cluster that the stack creates', () => {
  it('defaults to serverless with encryption, deletion protection, backups and the Data API enabled', () => {
    const { Properties } = getCluster(synthesizeCluster())
    expect(Properties).toMatchObject({
      Engine: 'aurora-postgresql',
      EngineVersion: '17.9',
      DatabaseName: 'orders',
      EnableHttpEndpoint: true,
      StorageEncrypted: true,
      DeletionProtection: true,
      BackupRetentionPeriod: 7,
      CopyTagsToSnapshot: true,
      EnableCloudwatchLogsExports: ['postgresql'],
      ServerlessV2ScalingConfiguration: { MinCapacity: 0.5, MaxCapacity: 4 },
    })
    expect(Properties.ServerlessV2ScalingConfiguration).not.toHaveProperty('SecondsUntilAutoPause')

    const { Properties: instance } = resource(synthesizeCluster(), 'AWS::RDS::DBInstance', 'DatabaseCluster')
    expect(instance).toMatchObject({
      DBInstanceClass: 'db.serverless',
      PubliclyAccessible: false,
      AutoMinorVersionUpgrade: false,
    })
  })

  it.each([
    ['aurora-postgresql', 'rds.logical_replication', '1'],
    ['aurora-mysql', 'binlog_format', 'ROW'],
  ])('enables change data capture on %s only if logicalReplication is "on"', (engine, parameter, value) => {
    const getParameters = (template: Template): unknown =>
      resource(template, 'AWS::RDS::DBClusterParameterGroup', 'DatabaseCluster').Properties.Parameters
    const off = getParameters(synthesizeCluster({ engine }))

    expect(off).not.toHaveProperty([parameter])
    expect(getParameters(synthesizeCluster({ engine, logicalReplication: 'on' }))).toMatchObject({
      ...(off as object),
      [parameter]: value,
    })
  })

  it.each(['aurora-postgresql', 'aurora-mysql'])('rejects logicalReplication with auto-pause on %s', (engine) => {
    expect(() => synthesizeCluster({ engine, logicalReplication: 'on', minCapacity: 0 }, { profile: 'drain' })).toThrow(
      'logicalReplication keeps it from pausing',
    )
  })

  it('uses the configured capacity, version, protection, backup retention and key', () => {
    const keyArn = 'arn:aws:kms:eu-central-1:111122223333:key/orders'
    const template = synthesizeCluster(
      {
        minCapacity: 0,
        maxCapacity: 16.5,
        engineVersion: '16.3',
        deletionProtection: 'off',
        backupRetentionDays: 35,
        keyArn,
      },
      { profile: 'drain', alarms: {} },
    )

    expect(getCluster(template).Properties).toMatchObject({
      EngineVersion: '16.3',
      DeletionProtection: false,
      BackupRetentionPeriod: 35,
      KmsKeyId: keyArn,
      MasterUserSecret: { KmsKeyId: keyArn },
      ServerlessV2ScalingConfiguration: { MinCapacity: 0, MaxCapacity: 16.5, SecondsUntilAutoPause: 300 },
    })
    expect(resource(template, 'AWS::RDS::DBClusterParameterGroup', 'DatabaseCluster').Properties.Family).toBe(
      'aurora-postgresql16',
    )
  })

  it('leaves a snapshot when it is removed or replaced', () => {
    expect(getCluster(synthesizeCluster({ deletionProtection: 'off' }))).toMatchObject({
      DeletionPolicy: 'Snapshot',
      UpdateReplacePolicy: 'Snapshot',
    })
  })

  it('retains its instance only if deletion protection is enabled', () => {
    const getInstance = (create: Readonly<Record<string, unknown>>) =>
      resource(synthesizeCluster(create), 'AWS::RDS::DBInstance', 'DatabaseCluster')

    expect(getInstance({})).toMatchObject({ DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' })
    expect(getInstance({ deletionProtection: 'off' })).toMatchObject({
      DeletionPolicy: 'Delete',
      UpdateReplacePolicy: 'Delete',
    })
  })

  it('does not enable termination protection on the stack', () => {
    expect(
      exampleStack({ cluster: { create: { engineVersion: '17.9' }, database: 'orders' } }).terminationProtection,
    ).toBe(false)
  })

  it('has an RDS-managed master secret that the migration can read', () => {
    const template = synthesizeCluster()
    expect(getCluster(template).Properties).toMatchObject({
      ManageMasterUserPassword: true,
      MasterUsername: 'postgres',
    })
    expect(getCluster(template).Properties).not.toHaveProperty('MasterUserPassword')

    const { PolicyDocument } = resource(template, 'AWS::IAM::Policy', 'OutboxMigrateRole').Properties as {
      readonly PolicyDocument: { readonly Statement: unknown }
    }
    expect(PolicyDocument.Statement).toContainEqual({
      Effect: 'Allow',
      Action: 'secretsmanager:GetSecretValue',
      Resource: { 'Fn::GetAtt': [expect.stringMatching(/^DatabaseCluster/) as string, 'MasterUserSecret.SecretArn'] },
    })
  })

  it('uses terse error logging and requires TLS', () => {
    expect(
      resource(synthesizeCluster(), 'AWS::RDS::DBClusterParameterGroup', 'DatabaseCluster').Properties.Parameters,
    ).toEqual({
      log_error_verbosity: 'terse',
      'rds.force_ssl': '1',
    })
  })

  it('is created, with its instance, before the migration starts', () => {
    const { DependsOn } = resource(synthesizeCluster(), 'Custom::OutboxMigration', 'OutboxMigration')
    const instances = Object.keys(getResourcesByType(synthesizeCluster(), 'AWS::RDS::DBInstance'))

    expect(instances).toHaveLength(1)
    expect(DependsOn).toEqual(expect.arrayContaining(instances))
  })

  it('adds the ClusterArn and MasterSecretArn stack outputs', () => {
    const outputs = synthesizeCluster().findOutputs('*')

    expect(outputs).toHaveProperty('ClusterArn')
    expect(outputs).toHaveProperty('MasterSecretArn')
    expect(exampleTemplate().findOutputs('*')).not.toHaveProperty('ClusterArn')
  })
})

describe('the engine version of a cluster that the stack creates', () => {
  it.each([
    [{}, '17.9', '17.7'],
    [{ engine: 'aurora-mysql' }, '8.0.mysql_aurora.3.12.0', '8.0.mysql_aurora.3.10.6'],
  ])('is required with %j, and the error suggests %s and %s', (create, formerDefault, longTermSupport) => {
    expect(() => exampleStack({ cluster: { create, database: 'orders' } })).toThrow(
      `cluster.create.engineVersion is missing. If this stack has already created its cluster, set it to "${formerDefault}", ` +
        `the former default, which leaves the cluster unchanged. For a new cluster, set it to "${longTermSupport}"`,
    )
  })

  it('can be a PostgreSQL major version later than the listed ones', () => {
    const template = synthesizeCluster({ engineVersion: '19.2' })

    expect(getCluster(template).Properties.EngineVersion).toBe('19.2')
    template.hasResourceProperties('AWS::RDS::DBClusterParameterGroup', { Family: 'aurora-postgresql19' })
  })

  it.each(['18.2', '19', '019.2', 'x19.2', '9.6', '8.0.mysql_aurora.3.14.0'])(
    "can't be %s on PostgreSQL",
    (engineVersion) => {
      expect(() => synthesizeCluster({ engineVersion })).toThrow('cluster.create.engineVersion must be')
    },
  )
})

describe('a MySQL cluster that the stack creates', () => {
  const synthesizeMysqlCluster = (create: Readonly<Record<string, unknown>> = {}) =>
    synthesizeCluster({ engine: 'aurora-mysql', minCapacity: 0, ...create }, { profile: 'drain', alarms: {} })

  it('defaults to encryption, deletion protection and the Data API, with auto-pause if minCapacity is 0', () => {
    expect(getCluster(synthesizeMysqlCluster()).Properties).toMatchObject({
      Engine: 'aurora-mysql',
      EngineVersion: '8.0.mysql_aurora.3.12.0',
      DatabaseName: 'orders',
      Port: 3306,
      MasterUsername: 'admin',
      ManageMasterUserPassword: true,
      EnableHttpEndpoint: true,
      StorageEncrypted: true,
      DeletionProtection: true,
      EnableCloudwatchLogsExports: ['error'],
      ServerlessV2ScalingConfiguration: { MinCapacity: 0, MaxCapacity: 4, SecondsUntilAutoPause: 300 },
    })
  })

  it('requires TLS and sets log_bin_trust_function_creators without enabling the binary log', () => {
    const { Family, Parameters } = resource(
      synthesizeMysqlCluster(),
      'AWS::RDS::DBClusterParameterGroup',
      'DatabaseCluster',
    ).Properties

    expect(Family).toBe('aurora-mysql8.0')
    expect(Parameters).toEqual({ log_bin_trust_function_creators: '1', require_secure_transport: 'ON' })
  })

  it('can use a version that the CDK does not know yet', () => {
    const engineVersion = '8.0.mysql_aurora.3.99.1'

    expect(getCluster(synthesizeMysqlCluster({ engineVersion })).Properties).toMatchObject({
      EngineVersion: engineVersion,
    })
  })
})

describe('the network of a cluster that the stack creates', () => {
  it('is a new, isolated VPC with two subnets and no ingress', () => {
    const template = synthesizeCluster()

    template.resourceCountIs('AWS::EC2::VPC', 1)
    template.resourceCountIs('AWS::EC2::Subnet', 2)
    for (const type of ['InternetGateway', 'NatGateway', 'Route', 'SecurityGroupIngress', 'VPCEndpoint']) {
      template.resourceCountIs(`AWS::EC2::${type}`, 0)
    }
    for (const { Properties } of Object.values(getResourcesByType(template, 'AWS::EC2::SecurityGroup'))) {
      expect(Properties).not.toHaveProperty('SecurityGroupIngress')
      expect(Properties.SecurityGroupEgress).toMatchObject([{ CidrIp: '255.255.255.255/32' }])
    }
  })

  it('can be subnets of an existing VPC, without a lookup', () => {
    const subnetIds = ['subnet-0123456789abcdef0', 'subnet-0123456789abcdef1', 'subnet-0123456789abcdef2']
    const stack = exampleStack({
      cluster: {
        create: { engineVersion: '17.9', network: { vpcId: 'vpc-0123456789abcdef0', subnetIds } },
        database: 'orders',
      },
    })
    expect(Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('subnet'))).toEqual([])

    const template = Template.fromStack(stack)
    template.resourceCountIs('AWS::EC2::VPC', 0)
    template.resourceCountIs('AWS::EC2::Subnet', 0)
    template.hasResourceProperties('AWS::RDS::DBSubnetGroup', { SubnetIds: subnetIds })
    template.hasResourceProperties('AWS::EC2::SecurityGroup', { VpcId: 'vpc-0123456789abcdef0' })
  })

  it('needs no CDK context lookup, even if the account and region are known', () => {
    const app = temporaryApp()
    const config = parseStackConfig({
      ...exampleConfig(),
      cluster: { create: { engineVersion: '17.9' }, database: 'orders' },
    })
    const env = { account: '111122223333', region: 'eu-central-1' }
    new OutboxRelayStack(app, 'outbox-relay-orders', { config, env })

    expect(app.synth().manifest.missing).toBeUndefined()
  })
})
