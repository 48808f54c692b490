import { z } from 'zod'
import { arn, keyArn, property, subnetId, vpcId } from '../../destinations/shared/config-property.js'
import { databaseSettings } from '../settings.js'
import { clusterEngines, defaultVersions, oldestVersions } from './engine.js'
import { endpointSchema, proxySchema } from './network.js'

/** The defaults of a new cluster. */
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
    'The minimum capacity, in ACUs. With 0 and the profile `drain` or `on-demand`, the cluster auto-pauses when idle',
    String(clusterDefaults.minCapacity),
    '0 to 256, in steps of 0.5',
  ),
  maxCapacity: property(
    capacity(1),
    'The maximum capacity, in ACUs',
    String(clusterDefaults.maxCapacity),
    '1 to 256, in steps of 0.5',
  ),
  engine: property(z.enum(clusterEngines), 'The engine of the cluster. It cannot be changed later', clusterDefaults.engine),
  engineVersion: property(
    z.string(),
    'The version of the engine. A higher one [upgrades the cluster](aws-resources.md#upgrade-the-cluster)',
    clusterEngines.map((engine) => defaultVersions[engine]).join(' or '),
    `${clusterEngines.map((engine) => oldestVersions[engine].join(', ')).join('; ')}; or a later minor version`,
  ),
  deletionProtection: property(
    z.enum(['on', 'off']),
    'Deletion protection. If it is off and you delete the stack, a final snapshot is kept',
    clusterDefaults.deletionProtection,
  ),
  logicalReplication: property(
    z.enum(['on', 'off']),
    'Turns on the log that [Debezium](../guide/debezium.md) reads: logical replication, or the binary log on MySQL. Reboot the instance after a change',
    clusterDefaults.logicalReplication,
  ),
  backupRetentionDays: property(
    z.number().int().min(1).max(35),
    'How long backups are kept',
    String(clusterDefaults.backupRetentionDays),
  ),
  keyArn: property(keyArn, 'The KMS key for storage and master secret. It cannot be changed later', 'the AWS managed keys'),
  network: property(
    z.strictObject({
      vpcId: property(vpcId, 'An existing VPC', 'required'),
      subnetIds: property(
        z.array(subnetId).min(2, 'must name at least 2 subnets'),
        'Its subnets for the cluster, in at least two availability zones',
        'required',
      ),
    }),
    'The network of the cluster',
    'a new VPC with isolated subnets',
  ),
})

/** The cluster and database that hold the outbox. */
export const clusterSchema = z.strictObject({
  clusterArn: property(
    arn(/^arn:[^:]+:rds:[^:]+:\d{12}:cluster:.+$/, 'an Aurora cluster (arn:aws:rds:<region>:<account>:cluster:<name>)'),
    'An existing cluster, with its Data API on',
    'required without `create` or `endpoint`',
  ),
  endpoint: property(endpointSchema, 'The address of an existing database, for [a direct connection](vpc.md)', 'none'),
  proxy: property(proxySchema, 'An existing [RDS Proxy](vpc.md#rds-proxy) in front of that database', 'none'),
  secretArn: property(
    arn(
      /^arn:[^:]+:secretsmanager:[^:]+:\d{12}:secret:.+-[A-Za-z0-9]{6}$/,
      'a secret, complete with its six-character suffix (arn:aws:secretsmanager:<region>:<account>:secret:<name>-AbCdEf)',
    ),
    'The secret of its master user, or of a user with [the same permissions](security.md#what-the-master-needs)',
    'required without `create`',
  ),
  secretKeyArn: property(keyArn, 'The customer managed KMS key of that secret', 'the AWS managed key'),
  create: property(
    createdCluster,
    'A new cluster, Aurora Serverless v2. `{}` takes every default',
    'required without `clusterArn` or `endpoint`',
  ),
  database: property(databaseSettings.database.parse, 'The name of the database', 'required'),
})
