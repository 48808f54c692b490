import { Arn, ArnFormat, Stack, Token, TokenComparison } from 'aws-cdk-lib'
import { CfnDBCluster, CfnDBInstance } from 'aws-cdk-lib/aws-rds'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import { Construct, type IDependable } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'
import { getFinalProperty } from '../shared/final-state.js'
import { isLookupPending } from '../shared/lookups.js'
import { checkDataApiSupport, directAdvice } from './data-api-support.js'
import {
  type DatabaseServer,
  defaultPorts,
  findEngine,
  type RdsDatabase,
  resolveDatabaseServer,
} from './database-server.js'
import type { OutboxCluster, OutboxRelayBaseProps, OutboxServer } from './outbox-relay-props.js'
import { checkClusterProps, checkSecret } from './props-schema.js'

/** The cluster, database and schema of an outbox. */
export interface OutboxLocation {
  /** Undefined unless the database is known to be an Aurora cluster. */
  readonly clusterArn: string | undefined
  /** Undefined if every function uses the Data API. */
  readonly server: DatabaseServer | undefined
  readonly secret: ISecret
  readonly database: string
  readonly schema: string
  /** The cluster's engine, if the app knows it. */
  readonly engine?: 'postgres' | 'mysql' | undefined
}

/** The members of a CDK cluster that its interface omits. `enableDataApi` is protected. */
interface ClusterMembers {
  readonly secret?: ISecret
  readonly enableDataApi?: boolean
}

type Connection = NonNullable<OutboxRelayBaseProps['connection']>

/**
 * @param alternative The alternative to suggest if the Data API isn't available.
 * @throws ConfigurationError if the cluster doesn't support an outbox or the selected connection type.
 */
export function resolveOutboxLocation(
  scope: Construct,
  props: OutboxRelayBaseProps,
  alternative = directAdvice,
): OutboxLocation {
  const { cluster, databaseName, schema = 'outbox', connection = 'data-api' } = props
  if (props.proxy !== undefined && connection !== 'direct') {
    throwConfigError('proxy', `is set, but connection is "${connection}". Remove the proxy, or ${directAdvice}`)
  }
  if (!isConstruct(cluster)) {
    return { ...resolveFromAttributes(scope, cluster, databaseName, connection, alternative), schema }
  }

  if (connection !== 'direct') {
    if (!('clusterArn' in cluster)) {
      throwConfigError(
        'cluster',
        `is the instance ${cluster.node.path}, but only Aurora supports the Data API: ${alternative}`,
      )
    }
    checkEnvironment(scope, cluster.env)
    checkDataApiSupport(scope, cluster, alternative)
  }

  return {
    ...resolveSecretAndDatabase(cluster, databaseName),
    clusterArn: 'clusterArn' in cluster ? cluster.clusterArn : undefined,
    server: connection === 'data-api' ? undefined : resolveDatabaseServer(cluster),
    schema,
    engine: findEngine(cluster),
  }
}

function resolveFromAttributes(
  scope: Construct,
  cluster: OutboxCluster | OutboxServer,
  databaseName: string | undefined,
  connection: Connection,
  alternative: string,
): Omit<OutboxLocation, 'schema'> {
  checkClusterProps(cluster)

  const database = cluster.database ?? databaseName
  if (database === undefined) {
    throwConfigError(
      'databaseName',
      'is missing. Specify the database your service writes to, such as databaseName: "orders"',
    )
  }
  if (databaseName !== undefined && databaseName !== database) {
    throwConfigError('databaseName', `is "${databaseName}", but cluster.database is "${database}". Remove one of them`)
  }

  const { clusterArn, secret } = cluster
  if (connection !== 'direct') {
    if (clusterArn === undefined) {
      throwConfigError('cluster.clusterArn', `is missing, but the Data API needs it. Add it, or ${alternative}`)
    }
    if (!Token.isUnresolved(clusterArn)) {
      const { account = '', region = '' } = Arn.split(clusterArn, ArnFormat.COLON_RESOURCE_NAME)
      checkEnvironment(scope, { account, region })
    }
  }

  const endpoint = 'endpoint' in cluster ? cluster.endpoint : undefined
  const location = { clusterArn, secret, database, engine: endpoint?.engine }
  if (connection === 'data-api') {
    return { ...location, server: undefined }
  }

  if (endpoint === undefined) {
    throwConfigError(
      'cluster.endpoint',
      `is missing, but connection is "${connection}". Add the database's engine and host`,
    )
  }
  return { ...location, server: { ...endpoint, port: endpoint.port ?? defaultPorts[endpoint.engine] } }
}

/** Reports a disabled Data API. Runs during synthesis because the app can enable it after creating the outbox. */
export function validateDataApi(
  { cluster, connection }: OutboxRelayBaseProps,
  alternative = directAdvice,
): readonly string[] {
  if (connection === 'direct') {
    return []
  }
  if (!isConstruct(cluster) || !('enableDataApi' in cluster)) {
    return []
  }

  const resource = findClusterResource(cluster)
  const isEnabledByProp = (cluster as ClusterMembers).enableDataApi === true
  // An aspect or escape hatch can override the prop, possibly with a deploy-time value.
  const finalValue: unknown =
    resource?.stack.resolve(getFinalProperty(resource, 'EnableHttpEndpoint')) ?? isEnabledByProp
  if (finalValue !== false && finalValue !== 'false') {
    return []
  }

  const problem = `cluster is ${cluster.node.path}, which does not have the Data API enabled.`
  if (isEnabledByProp) {
    return [
      `${problem} An aspect or an escape hatch sets EnableHttpEndpoint to false. Remove the override, or ${alternative}`,
    ]
  }
  return [
    resource === undefined
      ? `${problem} If it is enabled, add "dataApiEnabled: true" to DatabaseCluster.fromDatabaseClusterAttributes. Otherwise ${alternative}`
      : `${problem} Add "enableDataApi: true" to the cluster, or ${alternative}`,
  ]
}

type Scaling = CfnDBCluster.ServerlessV2ScalingConfigurationProperty

/** Returns the capacity and auto-pause settings of a serverless cluster defined in this app. */
export function findClusterScaling({ cluster }: OutboxRelayBaseProps): Scaling | undefined {
  if (!isConstruct(cluster)) {
    return undefined
  }
  return Stack.of(cluster).resolve(findClusterResource(cluster)?.serverlessV2ScalingConfiguration) as
    | Scaling
    | undefined
}

/** Returns the constructs that must be deployed before the database is reachable. */
export const getClusterDependencies = ({ cluster }: OutboxRelayBaseProps): readonly IDependable[] =>
  isConstruct(cluster) ? [cluster] : []

const isConstruct = (cluster: OutboxRelayBaseProps['cluster']): cluster is RdsDatabase =>
  Construct.isConstruct(cluster) && ('clusterArn' in cluster || 'instanceEndpoint' in cluster)

/** Returns the CloudFormation resource, or undefined for an instance or an imported cluster. */
function findClusterResource(cluster: RdsDatabase): CfnDBCluster | undefined {
  const { defaultChild } = cluster.node
  return CfnDBCluster.isCfnDBCluster(defaultChild) ? defaultChild : undefined
}

function resolveSecretAndDatabase(
  cluster: RdsDatabase,
  databaseName: string | undefined,
): Pick<OutboxLocation, 'secret' | 'database'> {
  const { path, defaultChild } = cluster.node
  const resource = findClusterResource(cluster)
  const { secret } = cluster as ClusterMembers

  if (secret === undefined && 'instanceEndpoint' in cluster) {
    throwConfigError(
      'cluster',
      `is ${path}, but its secret is not available to the CDK. Specify cluster: { endpoint: { engine, host, connections }, secret, database }`,
    )
  }
  if (secret === undefined) {
    throwConfigError(
      'cluster',
      resource === undefined
        ? `is ${path}, which was imported without its secret. Add "secret" to DatabaseCluster.fromDatabaseClusterAttributes with credentials ` +
            'for a user that can create tables and roles, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>"). ' +
            'If you use DatabaseCluster.fromLookup, specify cluster: { clusterArn: cluster.clusterArn, secret, database }'
        : `is ${path}, which has no master user secret. Store the username and password in a secret and specify cluster: { clusterArn, secret, database }`,
    )
  }
  checkSecret('cluster.secret', secret)

  const database =
    databaseName ?? (CfnDBInstance.isCfnDBInstance(defaultChild) ? defaultChild.dbName : resource?.databaseName)
  if (database === undefined) {
    throwConfigError(
      'databaseName',
      `is missing. It cannot be inferred from ${path}. Specify the database your service writes to, such as databaseName: "orders"`,
    )
  }
  return { secret, database }
}

/** Rejects a cluster in another account or region, which the stack's functions couldn't reach through the Data API. */
function checkEnvironment(scope: Construct, cluster: { readonly account: string; readonly region: string }): void {
  const stack = Stack.of(scope)
  for (const part of ['region', 'account'] as const) {
    if (Token.compareStrings(cluster[part], stack[part]) === TokenComparison.DIFFERENT && !isLookupPending(scope)) {
      throwConfigError(
        'cluster',
        `is in ${part} ${cluster[part]}, but the stack ${stack.stackName} is in ${stack[part]}, and the Data API requires them to match. ` +
          'Create the outbox in a stack with the same env as the cluster',
      )
    }
  }
}
