import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Facts } from './facts.js'

/**
 * The resources that hold data or subscriptions, and those whose replacement would replace the cluster.
 * Each lists the properties whose change makes CloudFormation replace it, or overwrite what it holds.
 */
export const STATEFUL_RESOURCES: Readonly<Record<string, readonly string[]>> = {
  'AWS::RDS::DBCluster': [
    'AvailabilityZones',
    'ClusterScalabilityType',
    'DatabaseName',
    'DBClusterIdentifier',
    'DBSubnetGroupName',
    'DBSystemId',
    'Engine',
    'EngineMode',
    'GlobalClusterIdentifier',
    'KmsKeyId',
    'ManageMasterUserPassword',
    'MasterUsername',
    'PubliclyAccessible',
    'RestoreToTime',
    'RestoreType',
    'SnapshotIdentifier',
    'SourceDBClusterIdentifier',
    'SourceRegion',
    'StorageEncrypted',
    'UseLatestRestorableTime',
  ],
  'AWS::RDS::DBInstance': ['DBClusterIdentifier', 'DBInstanceIdentifier', 'DBSubnetGroupName', 'Engine'],
  'AWS::RDS::DBSubnetGroup': ['DBSubnetGroupName'],
  'AWS::EC2::VPC': ['CidrBlock', 'InstanceTenancy'],
  'AWS::EC2::Subnet': ['AvailabilityZone', 'CidrBlock', 'VpcId'],
  'AWS::Events::EventBus': ['Name', 'EventSourceName'],
  'AWS::SQS::Queue': ['QueueName', 'FifoQueue'],
  'AWS::SNS::Topic': ['TopicName', 'FifoTopic'],
  'AWS::SecretsManager::Secret': ['Name', 'GenerateSecretString', 'SecretString'],
  'AWS::Logs::LogGroup': ['LogGroupName'],
}

const destinations = {
  bus: { type: 'eventbridge', create: {} },
  queue: { type: 'sqs', create: {} },
  fifo: { type: 'sqs', create: { order: 'fifo' } },
  topic: { type: 'sns', create: {} },
  'fifo-topic': { type: 'sns', create: { order: 'fifo' } },
}

/** Together these create every kind of stateful resource. Add configurations and change none. */
const CONFIGURATIONS = [
  {
    installation: 'new_postgres',
    cluster: { create: { engineVersion: '17.9' }, database: 'shop' },
    destinations,
    routes: [{ eventType: '*', to: Object.keys(destinations) }],
    canary: 'on',
  },
  {
    installation: 'mysql',
    cluster: {
      create: {
        engine: 'aurora-mysql',
        engineVersion: '8.0.mysql_aurora.3.12.0',
        keyArn: 'arn:aws:kms:eu-central-1:111122223333:key/storage',
        network: { vpcId: 'vpc-0123abcd', subnetIds: ['subnet-0123abcd', 'subnet-4567abcd'] },
      },
      database: 'shop',
    },
    destinations: { bus: destinations.bus },
  },
  {
    installation: 'existing',
    cluster: {
      clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop',
      secretArn: 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop-a1B2c3',
      database: 'shop',
    },
    destinations: { bus: destinations.bus },
  },
]

interface Template {
  readonly Resources: Record<string, { Type: string; DeletionPolicy?: string; Properties?: Record<string, unknown> }>
  readonly Outputs?: object
}

/** Runs this repository's CDK app offline, as `cdk synth` does, and describes the stateful resources of each stack. */
export async function synthesizeResources(): Promise<Facts> {
  const { app, context } = JSON.parse(await readFile('cdk.json', 'utf8')) as {
    app: string
    context: object
  }
  const assembly = await mkdtemp(path.join(tmpdir(), 'outbox-resources-'))
  try {
    for (const config of CONFIGURATIONS) {
      const env = {
        PATH: process.env['PATH'],
        CDK_OUTDIR: assembly,
        CDK_CONTEXT_JSON: JSON.stringify({ ...context, config }),
        CDK_VALIDATION: 'false',
      }
      await promisify(execFile)('sh', ['-c', app], { env })
    }
    return readStatefulResources(assembly)
  } finally {
    await rm(assembly, { recursive: true, force: true })
  }
}

/** Describes the stateful resources and the outputs of the templates in a cloud assembly. */
export function readStatefulResources(assembly: string): Facts {
  const facts: Facts = {}
  const templates = readdirSync(assembly).filter((file) => file.endsWith('.template.json'))
  for (const file of templates) {
    const stack = path.basename(file, '.template.json')
    const { Resources, Outputs = {} } = JSON.parse(readFileSync(path.join(assembly, file), 'utf8')) as Template
    for (const name of Object.keys(Outputs)) {
      facts[`${stack} output ${name}`] = true
    }
    for (const [id, { Type, DeletionPolicy = 'Delete', Properties = {} }] of Object.entries(Resources)) {
      const properties = STATEFUL_RESOURCES[Type]
      if (properties === undefined) {
        continue
      }
      facts[`${stack} ${id}`] = Type
      if (DeletionPolicy !== 'Delete') {
        facts[`${stack} ${id} outlives the stack`] = true
      }
      // Setting a property that was unset replaces the resource too.
      for (const name of properties) {
        facts[`${stack} ${id}.${name}`] = name in Properties ? JSON.stringify(Properties[name]) : 'unset'
      }
    }
  }
  return facts
}
