import type { Connections, ISecurityGroup, IVpc, SubnetSelection } from 'aws-cdk-lib/aws-ec2'
import type { IDatabaseCluster, IDatabaseInstance } from 'aws-cdk-lib/aws-rds'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import type { RelayTuning as TuningSettings } from '../../src/config/relay-tuning.js'
import type { alarmSettings, stackSettings } from '../../src/config/stack-settings.js'
import type { Route } from '../../src/core/model/route.js'
import type { OutboxTarget } from './destination.js'
import type { SettingProps } from './setting-props.js'

/**
 * An Aurora cluster identified by its ARN. The Data API must be enabled.
 *
 * If the same app creates the cluster, for example with `CfnDBCluster`, add a dependency on its instances using
 * `outbox.node.addDependency(instance)`.
 */
export interface OutboxCluster {
  /** The cluster ARN, in the format `arn:aws:rds:<region>:<account>:cluster:<name>`. */
  readonly clusterArn: string
  /**
   * The credentials for the master user, or for another user that can create tables, roles and users. Only the
   * migration uses this secret.
   */
  readonly secret: ISecret
  /**
   * The name of the database your service writes to.
   *
   * @default - the `databaseName` prop
   */
  readonly database?: string
}

/** The network address of a database. */
export interface OutboxEndpoint {
  /** The database engine. */
  readonly engine: 'postgres' | 'mysql'
  /** The hostname of the writer endpoint. It must match the server's certificate. */
  readonly host: string
  /**
   * The database port.
   *
   * @default - 5432 for PostgreSQL, 3306 for MySQL
   */
  readonly port?: number
  /**
   * The database's security groups, such as `securityGroup.connections`. The construct allows the functions to connect
   * to the database port.
   *
   * @default - no security groups are modified
   */
  readonly connections?: Connections
}

/** A PostgreSQL or MySQL database identified by its network address. */
export interface OutboxServer extends Pick<OutboxCluster, 'secret' | 'database'> {
  /** The endpoint that the functions connect to. */
  readonly endpoint: OutboxEndpoint
  /**
   * The ARN of the Aurora cluster. Required with `connection: 'direct-migration'`.
   *
   * @default - the Data API isn't used
   */
  readonly clusterArn?: string
}

/** An RDS Proxy. You can pass a `DatabaseProxy`. */
export interface OutboxProxy {
  /** The hostname of the read/write endpoint. */
  readonly endpoint: string
  /**
   * The proxy's security groups. The construct allows the functions to connect to the proxy's port.
   *
   * @default - no security groups are modified
   */
  readonly connections?: Connections
}

/** Alarm thresholds and notification settings. */
// oxlint-disable-next-line typescript/no-empty-object-type -- An interface keeps its name in the API reference.
export interface OutboxAlarmProps extends SettingProps<typeof alarmSettings> {}

/** Batch size, retry and timeout settings for the relay. The defaults are suitable for most workloads. */
// oxlint-disable-next-line typescript/no-empty-object-type -- An interface keeps its name in the API reference.
export interface RelayTuning extends TuningSettings {}

/** Properties common to all database types. */
export interface OutboxRelayBaseProps extends SettingProps<typeof stackSettings> {
  /**
   * The installation name. It's used as the `service` in metrics and logs and as the prefix for database users. Each
   * outbox belongs to one installation, so set this prop before you move the construct or add a stage. See
   * docs/operate/refactor-a-stack.md.
   *
   * @default - the construct path in lowercase, such as `shop_outbox`
   */
  readonly installation?: string
  /**
   * The database that contains the outbox. Use an Aurora cluster with `enableDataApi: true`, or any cluster, instance
   * or address with `connection: 'direct'`.
   */
  readonly cluster: IDatabaseCluster | IDatabaseInstance | OutboxCluster | OutboxServer
  /**
   * The name of the database your service writes to.
   *
   * @default - the cluster's `defaultDatabaseName` or the instance's `databaseName`, if this app creates it
   */
  readonly databaseName?: string
  /**
   * The destinations to publish to, keyed by name. Each value is a queue, topic, event bus or `OutboxDestination`.
   *
   * @default - only the destinations you add with `addDestination`
   */
  readonly destinations?: Readonly<Record<string, OutboxTarget>>
  /**
   * Rules that map event types to destinations. The first matching route is used unless the event specifies a
   * destination. If no route matches, the event waits and triggers an alarm. A final catch-all route such as
   * `{ eventType: '*', to: 'bus' }` delivers these events instead, including those with a misspelled type.
   *
   * Required if you have multiple destinations. Specify `[]` if every event specifies its destination.
   *
   * @default - all events go to the only destination
   */
  readonly routes?: readonly Route[]
  /**
   * Alarm thresholds and notifications.
   *
   * @default - a new topic without subscriptions
   */
  readonly alarms?: OutboxAlarmProps
  /**
   * The VPC to run the functions in. With `connection: 'direct-migration'`, only the migration runs in the VPC. See
   * docs/guide/vpc.md.
   *
   * @default - the database's VPC if the connection is direct and this app creates the database, otherwise no VPC
   */
  readonly vpc?: IVpc
  /**
   * The subnets to run the functions in. They require a NAT gateway or the VPC endpoints listed during synthesis.
   *
   * @default - the private subnets, or the isolated subnets if there are no private ones
   */
  readonly vpcSubnets?: SubnetSelection
  /**
   * The security groups to attach to the functions. Specify 1 to 5 groups, which must allow outbound HTTPS.
   *
   * @default - one new security group for all functions that allows all outbound traffic
   */
  readonly securityGroups?: readonly ISecurityGroup[]
  /**
   * The RDS Proxy to connect through. All functions except the migration use it. Requires `connection: 'direct'`.
   *
   * @default - no proxy
   */
  readonly proxy?: OutboxProxy
}

/**
 * Properties for an `OutboxRelay` on an Aurora cluster. Only `cluster` is required.
 *
 * @example
 * const props: OutboxRelayProps = { cluster, destinations: { orders: queue }, alarms: { email: 'on-call@example.com' } }
 */
export interface OutboxRelayProps extends OutboxRelayBaseProps {
  /**
   * The Aurora cluster that contains the outbox, or its ARN and secret. The default connection requires the Data API.
   * For other databases, see `DirectOutboxRelayProps`.
   */
  readonly cluster: IDatabaseCluster | OutboxCluster
  /**
   * Batch size, retry and timeout settings for the relay.
   *
   * @default - the defaults in `RelayTuning`
   */
  readonly relay?: RelayTuning
}

// Use a separate type because widening `OutboxRelayProps.cluster` would break existing code that reads
// `cluster.clusterArn`.
/**
 * Properties for an `OutboxRelay` that connects to any PostgreSQL or MySQL database from a VPC.
 *
 * @example
 * const props: DirectOutboxRelayProps = { cluster: instance, connection: 'direct', destinations: { orders: queue } }
 */
export interface DirectOutboxRelayProps extends OutboxRelayBaseProps {
  /**
   * Which functions connect over TCP. With `direct`, all of them do. With `direct-migration`, only the migration does,
   * and the other functions use the Data API.
   */
  readonly connection: 'direct' | 'direct-migration'
}
