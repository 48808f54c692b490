import { z } from 'zod'
import { arn, keyArn, property, subnetId, vpcId } from '../../destinations/shared/config-property.js'
import { databaseSettings } from '../settings.js'
import { clusterEngines } from './engine.js'
import { endpointSchema, proxySchema } from './network.js'

/** Default settings for a new cluster. */
export const clusterDefaults = {
  minCapacity: 0.5,
  /** 8 GiB of memory. */
  maxCapacity: 4,
  engine: 'aurora-postgresql',
  deletionProtection: 'on',
  logicalReplication: 'off',
  backupRetentionDays: 7,
} as const

/** Aurora capacity is set in increments of 0.5 ACU. */
const capacity = (min: number) =>
  z
    .number()
    .min(min)
    .max(256)
    .refine((units) => Number.isInteger(units * 2), 'must be a multiple of 0.5')

const createdCluster = z.strictObject({
  minCapacity: property(
    capacity(0),
    'The minimum capacity, in ACUs. Specify 0 with the `drain` or `on-demand` profile to let the cluster auto-pause when idle',
    String(clusterDefaults.minCapacity),
    '0 to 256, in steps of 0.5',
  ),
  maxCapacity: property(
    capacity(1),
    'The maximum capacity, in ACUs',
    String(clusterDefaults.maxCapacity),
    '1 to 256, in steps of 0.5',
  ),
  engine: property(z.enum(clusterEngines), 'The database engine. It cannot be changed later', clusterDefaults.engine),
  engineVersion: property(
    z.string(),
    'The engine version. Increasing it [upgrades the cluster](constructs.md#upgrade-the-cluster)',
    'required to deploy',
    'a version that supports the Data API and auto-pause, such as 17.7 or 8.0.mysql_aurora.3.10.6',
  ),
  deletionProtection: property(
    z.enum(['on', 'off']),
    "Whether to enable deletion protection. If it's off and you delete the stack, a final snapshot is kept",
    clusterDefaults.deletionProtection,
  ),
  logicalReplication: property(
    z.enum(['on', 'off']),
    'Enables logical replication (PostgreSQL) or binary logging (MySQL) for [Debezium](../guide/debezium.md). Reboot the instance after changing it',
    clusterDefaults.logicalReplication,
  ),
  backupRetentionDays: property(
    z.number().int().min(1).max(35),
    'How long to keep backups, in days',
    String(clusterDefaults.backupRetentionDays),
  ),
  keyArn: property(
    keyArn,
    "The KMS key for the storage and the master user's secret. It cannot be changed later",
    'the AWS managed keys',
  ),
  network: property(
    z.strictObject({
      vpcId: property(vpcId, 'An existing VPC', 'required'),
      subnetIds: property(
        z.array(subnetId).min(2, 'must contain at least 2 subnets'),
        'The subnets for the cluster, in at least two Availability Zones',
        'required',
      ),
    }),
    'The VPC and subnets for the cluster',
    'a new VPC with isolated subnets',
  ),
})

/** The cluster and database that hold the outbox. */
export const clusterSchema = z.strictObject({
  clusterArn: property(
    arn(/^arn:[^:]+:rds:[^:]+:\d{12}:cluster:.+$/, 'an Aurora cluster (arn:aws:rds:<region>:<account>:cluster:<name>)'),
    'An existing cluster with the Data API enabled',
    'required without `create` or `endpoint`',
  ),
  endpoint: property(
    endpointSchema,
    'The address of an existing database, for [a direct connection](../guide/vpc.md)',
    'none',
  ),
  proxy: property(proxySchema, 'An existing [RDS Proxy](../guide/vpc.md#rds-proxy) in front of that database', 'none'),
  secretArn: property(
    arn(
      /^arn:[^:]+:secretsmanager:[^:]+:\d{12}:secret:.+-[A-Za-z0-9]{6}$/,
      'a secret, including its six-character suffix (arn:aws:secretsmanager:<region>:<account>:secret:<name>-AbCdEf)',
    ),
    'The secret for the master user or a user with [the same permissions](security.md#master-user-privileges)',
    'required without `create`',
  ),
  secretKeyArn: property(
    keyArn,
    "The customer managed KMS key that encrypts the master user's secret",
    'the AWS managed key',
  ),
  create: property(
    createdCluster,
    'Creates an Aurora Serverless v2 cluster. Specify `{}` to use the defaults',
    'required without `clusterArn` or `endpoint`',
  ),
  database: property(
    databaseSettings.database.parse,
    'The name of the database. With `create`, it cannot be changed later',
    'required',
  ),
})
