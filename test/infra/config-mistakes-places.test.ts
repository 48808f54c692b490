import { describe, expect, it } from 'vitest'
import { destinationTypes } from '../../src/destinations/kinds.js'
import { exampleConfig, catchExampleError, type Mistake } from './synthesis.js'

const cluster = exampleConfig().cluster as Readonly<Record<string, unknown>>
const destinations = exampleConfig().destinations as Readonly<Record<string, unknown>>

const mistakes: readonly Mistake[] = [
  [
    'an instance ARN instead of a cluster ARN',
    { cluster: { ...cluster, clusterArn: 'arn:aws:rds:eu-central-1:111122223333:db:orders' } },
    'cluster.clusterArn must be the ARN of an Aurora cluster (arn:aws:rds:<region>:<account>:cluster:<name>). Received: "arn:aws:rds:eu-central-1:111122223333:db:orders"',
  ],
  [
    'a secret ARN without its suffix',
    { cluster: { ...cluster, secretArn: 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:orders' } },
    'cluster.secretArn must be the ARN of a secret, including its six-character suffix (arn:aws:secretsmanager:<region>:<account>:secret:<name>-AbCdEf). Received: "arn:aws:secretsmanager:eu-central-1:111122223333:secret:orders"',
  ],
  ['no database', { cluster: { ...cluster, database: undefined } }, 'cluster.database is missing. It must be a string'],
  [
    'a cluster with neither clusterArn nor create',
    { cluster: { database: 'orders' } },
    'cluster needs clusterArn (for an existing resource) or create (for a new one). Add one of them',
  ],
  [
    'a cluster with both clusterArn and create',
    { cluster: { ...cluster, create: {} } },
    'cluster has both clusterArn (for an existing resource) and create (for a new one). Remove one of them',
  ],
  [
    'a cluster without its secret',
    { cluster: { ...cluster, secretArn: undefined } },
    'cluster.secretArn is missing. For an existing cluster, specify the ARN of the secret that contains its credentials',
  ],
  [
    'a secretArn for a new cluster',
    { cluster: { create: {}, secretArn: cluster.secretArn, database: 'orders' } },
    'cluster.secretArn applies only to an existing cluster, but cluster.create creates a new cluster with an RDS-managed secret. Remove this property',
  ],
  [
    'a database name that RDS does not allow',
    { cluster: { create: {}, database: 'web-shop' } },
    'cluster.database is "web-shop", but RDS requires a database name of 1 to 63 letters, digits or "_", beginning with a letter. Rename it',
  ],
  [
    'a minCapacity of 0 with the continuous profile',
    { cluster: { create: { minCapacity: 0 }, database: 'orders' } },
    'cluster.create.minCapacity is 0 to allow the cluster to pause, but the "continuous" profile polls it constantly. Set cluster.create.minCapacity to 0.5, or set profile to "on-demand" or "drain". To compare their delays and costs, see docs/guide/profiles.md',
  ],
  [
    'a minCapacity that is not a multiple of 0.5',
    { cluster: { create: { minCapacity: 0.25 }, database: 'orders' } },
    'cluster.create.minCapacity must be a multiple of 0.5. Received: 0.25',
  ],
  [
    'a minCapacity above maxCapacity',
    { cluster: { create: { minCapacity: 8 }, database: 'orders' } },
    'cluster.create.minCapacity is 8, which exceeds cluster.create.maxCapacity (4). Set it to 4 or less',
  ],
  [
    'a maxCapacity below 1',
    { cluster: { create: { minCapacity: 0.5, maxCapacity: 0.5 }, database: 'orders' } },
    'cluster.create.maxCapacity must be at least 1. Received: 0.5',
  ],
  [
    'a PostgreSQL version without the Data API',
    { cluster: { create: { engineVersion: '12.9' }, database: 'orders' } },
    'cluster.create.engineVersion must be a version of aurora-postgresql that supports the Data API and auto-pause: 13.15, 14.12, 15.7, 16.3, 17.4, 18.3, or a later minor version. Later major versions are also allowed. Received: "12.9"',
  ],
  [
    'a minor version that is too old',
    { cluster: { create: { engineVersion: '17.2' }, database: 'orders' } },
    'cluster.create.engineVersion must be a version of aurora-postgresql that supports the Data API and auto-pause: 13.15, 14.12, 15.7, 16.3, 17.4, 18.3, or a later minor version. Later major versions are also allowed. Received: "17.2"',
  ],
  [
    'a MySQL version without auto-pause',
    { cluster: { create: { engine: 'aurora-mysql', engineVersion: '8.0.mysql_aurora.3.07.1' }, database: 'orders' } },
    'cluster.create.engineVersion must be a version of aurora-mysql that supports the Data API and auto-pause: 8.0.mysql_aurora.3.08.0, 8.4.mysql_aurora.8.4.7, or a later minor version. Received: "8.0.mysql_aurora.3.07.1"',
  ],
  [
    'a PostgreSQL version for a MySQL cluster',
    { cluster: { create: { engine: 'aurora-mysql', engineVersion: '17.9' }, database: 'orders' } },
    'cluster.create.engineVersion must be a version of aurora-mysql that supports the Data API and auto-pause: 8.0.mysql_aurora.3.08.0, 8.4.mysql_aurora.8.4.7, or a later minor version. Received: "17.9"',
  ],
  [
    'an engine that is not Aurora',
    { cluster: { create: { engine: 'mysql' }, database: 'orders' } },
    'cluster.create.engine must be one of "aurora-postgresql", "aurora-mysql". Received: "mysql"',
  ],
  [
    'a boolean for deletionProtection',
    { cluster: { create: { deletionProtection: true }, database: 'orders' } },
    'cluster.create.deletionProtection must be one of "on", "off". Received: true',
  ],
  [
    'a single subnet',
    {
      cluster: {
        create: { network: { vpcId: 'vpc-0123456789abcdef0', subnetIds: ['subnet-0123456789abcdef0'] } },
        database: 'orders',
      },
    },
    'cluster.create.network.subnetIds must contain at least 2 subnets. Received: ["subnet-0123456789abcdef0"]',
  ],
  [
    'a VPC without its subnets',
    { cluster: { create: { network: { vpcId: 'vpc-0123456789abcdef0' } }, database: 'orders' } },
    'cluster.create.network.subnetIds is missing. It must be an array',
  ],
  [
    'a VPC name instead of its ID',
    { cluster: { create: { network: { vpcId: 'main', subnetIds: [] } }, database: 'orders' } },
    'cluster.create.network.vpcId must be the ID of a VPC (vpc-...). Received: "main"',
  ],
  [
    'a schema name with an uppercase letter',
    { schema: 'Orders' },
    'schema must be a plain lower-case schema name. Received: "Orders"',
  ],
  [
    'a misspelled cluster property',
    { cluster: { ...cluster, databse: 'orders' } },
    'cluster.databse is not a valid property. Did you mean database?',
  ],
  [
    'no destination',
    { destinations: {}, routes: [] },
    'destinations must contain at least one destination. Received: {}',
  ],
  [
    'an unknown destination type',
    { destinations: { ...destinations, stream: { type: 'kinesis', streamArn: 'arn' } } },
    `destinations.stream.type must be one of "${destinationTypes.join('", "')}". Received: "kinesis"`,
  ],
  [
    'a queue URL instead of its ARN',
    {
      destinations: {
        ...destinations,
        billing: { type: 'sqs', queueArn: 'https://sqs.eu-central-1.amazonaws.com/111122223333/billing' },
      },
    },
    'destinations.billing.queueArn must be the ARN of an SQS queue (arn:aws:sqs:<region>:<account>:<name>). Received: "https://sqs.eu-central-1.amazonaws.com/111122223333/billing"',
  ],
  [
    'a Custom Event Bus ARN for a classic bus destination',
    {
      destinations: {
        bus: { type: 'eventbridge', eventBusArn: 'arn:aws:events:eu-central-1:111122223333:event-busv2/orders/abc' },
      },
      routes: [],
    },
    'destinations.bus.eventBusArn must be the ARN of an EventBridge bus (arn:aws:events:<region>:<account>:event-bus/<name>). For a Custom Event Bus, set type to "eventbridgev2". Received: "arn:aws:events:eu-central-1:111122223333:event-busv2/orders/abc"',
  ],
  [
    'a destination with a slash in its name',
    { destinations: { ...destinations, 'billing/eu': destinations.billing } },
    'destinations["billing/eu"]: its name must be 1 to 64 letters, digits, ".", "-" or "_", beginning with a letter or digit',
  ],
  [
    'a queue in another region',
    {
      destinations: {
        ...destinations,
        billing: { type: 'sqs', queueArn: 'arn:aws:sqs:us-east-1:111122223333:billing' },
      },
    },
    'destinations.billing is arn:aws:sqs:us-east-1:111122223333:billing, in us-east-1, but the cluster and the relay are in eu-central-1. Use a destination in eu-central-1. To reach another region, forward events with an EventBridge rule',
  ],
  [
    'a bus with neither eventBusArn nor create',
    { destinations: { bus: { type: 'eventbridge' } }, routes: [] },
    'destinations.bus needs eventBusArn (for an existing resource) or create (for a new one). Add one of them',
  ],
  [
    'a topic with both topicArn and create',
    {
      destinations: { bus: { type: 'sns', topicArn: 'arn:aws:sns:eu-central-1:111122223333:news', create: {} } },
      routes: [],
    },
    'destinations.bus has both topicArn (for an existing resource) and create (for a new one). Remove one of them',
  ],
  [
    'a keyArn for a new queue',
    {
      destinations: { bus: { type: 'sqs', create: {}, keyArn: 'arn:aws:kms:eu-central-1:111122223333:key/orders' } },
      routes: [],
    },
    'destinations.bus.keyArn applies only to an existing resource, so it cannot be used with destinations.bus.create. Remove keyArn',
  ],
  [
    'a new queue with a fifo property instead of order',
    { destinations: { bus: { type: 'sqs', create: { fifo: true } } }, routes: [] },
    'destinations.bus.create.fifo is not a valid property. For FIFO, set order to "fifo"',
  ],
  [
    'a maxReceiveCount of 0',
    { destinations: { bus: { type: 'sqs', create: { maxReceiveCount: 0 } } }, routes: [] },
    'destinations.bus.create.maxReceiveCount must be at least 1. Received: 0',
  ],
  [
    'two new queues whose stack outputs would have the same name',
    { destinations: { 'bus-1': { type: 'sqs', create: {} }, bus_1: { type: 'sqs', create: {} } }, routes: [] },
    'destinations.bus_1 would share the stack output DestinationBus1Arn with destinations.bus-1 because output names allow only letters and digits. Rename one of them',
  ],
  [
    'a maxBytes above the SQS limit',
    {
      destinations: {
        ...destinations,
        billing: { type: 'sqs', queueArn: 'arn:aws:sqs:eu-central-1:111122223333:billing', maxBytes: 2_000_000 },
      },
    },
    'destinations.billing.maxBytes must be at most 1048576. Received: 2000000',
  ],
  [
    'a cluster secret in another region',
    {
      cluster: {
        clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:orders',
        secretArn: 'arn:aws:secretsmanager:us-east-1:111122223333:secret:orders-outbox-a1B2c3',
        database: 'orders',
      },
    },
    'cluster.secretArn is in us-east-1 (arn:aws:secretsmanager:us-east-1:111122223333:secret:orders-outbox-a1B2c3), but the cluster and the stack are in eu-central-1. Use a resource in eu-central-1',
  ],
  [
    'a queue whose KMS key is in another region',
    {
      destinations: {
        bus: {
          type: 'sqs',
          queueArn: 'arn:aws:sqs:eu-central-1:111122223333:billing',
          keyArn: 'arn:aws:kms:us-east-1:111122223333:key/orders',
        },
      },
      routes: [],
    },
    'destinations.bus.keyArn is in us-east-1 (arn:aws:kms:us-east-1:111122223333:key/orders), but the cluster and the stack are in eu-central-1. Use a resource in eu-central-1',
  ],
]

describe('an invalid cluster or destination', () => {
  it.each(mistakes)('is rejected with a one-line error: %s', (_mistake, changes, message) => {
    expect(catchExampleError(changes)).toMatchObject({ name: 'ConfigurationError', message })
  })
})
