import { Token } from 'aws-cdk-lib'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import { Construct } from 'constructs'
import { z } from 'zod'
import { routesSchema } from '../../src/config/destinations.js'
import { endpointSchema } from '../../src/config/file/network.js'
import { throwConfigError, describeRequirement } from '../../src/config/problem.js'
import { databaseSettings } from '../../src/config/settings.js'
import { alarmSettings, stackSettings } from '../../src/config/stack-settings.js'
import { parseProps } from '../shared/unresolved-props.js'
import { reportPartialArn } from '../shared/warnings.js'
import type { OutboxEndpoint, OutboxProxy, OutboxRelayBaseProps, OutboxServer } from './outbox-relay-props.js'
import { cdkConnectionsSchema, buildPropSchemas, cdkSecretSchema, withMember } from './setting-props.js'

// These schemas give JavaScript users the checks that TypeScript performs at compile time.

/** Extends a schema to accept tokens, which are resolved at deployment. */
const allowTokens = (schema: z.ZodType) =>
  z.unknown().superRefine((value, context) => {
    if (Token.isUnresolved(value)) {
      return
    }
    const [issue] = schema.safeParse(value).error?.issues ?? []
    if (issue !== undefined) {
      context.addIssue({ code: 'custom', message: describeRequirement(issue) })
    }
  })

const pickProxyProps = ({ endpoint, connections }: Partial<OutboxProxy>) => ({ endpoint, connections })

const outboxProps = z.strictObject({
  installation: databaseSettings.installation.parse.optional(),
  // The cluster is validated in cluster.ts, and each destination in destination.ts.
  cluster: z.unknown(),
  databaseName: databaseSettings.database.parse.optional(),
  destinations: z.record(z.string(), z.unknown()).optional(),
  routes: routesSchema.optional(),
  ...buildPropSchemas(stackSettings),
  alarms: z.strictObject(buildPropSchemas(alarmSettings)).optional(),
  vpc: withMember('selectSubnets', 'must be a VPC, such as Vpc.fromLookup(this, "Vpc", { vpcId })').optional(),
  vpcSubnets: z.unknown().optional(),
  securityGroups: z
    .array(withMember('securityGroupId', 'must be a CDK security group'))
    .min(1, 'must have at least 1 security group')
    .optional(),
  // A `DatabaseProxy` has many other members, so only a plain object can have an unknown property.
  proxy: z
    .preprocess(
      (proxy) => (Construct.isConstruct(proxy) ? pickProxyProps(proxy as Partial<OutboxProxy>) : proxy),
      z.strictObject({
        endpoint: allowTokens(endpointSchema.shape.host),
        connections: cdkConnectionsSchema.optional(),
      }),
    )
    .optional(),
} satisfies Record<keyof OutboxRelayBaseProps, z.ZodType>)

const plainObject = z.custom(
  (value) => typeof value === 'object' && value !== null && !Construct.isConstruct(value),
  'must be a DatabaseCluster, a DatabaseInstance, or { clusterArn or endpoint, secret, database }',
)

const clusterProps = z.strictObject({
  clusterArn: allowTokens(databaseSettings.resourceArn.parse),
  secret: cdkSecretSchema,
  database: databaseSettings.database.parse.optional(),
} satisfies Record<Exclude<keyof OutboxServer, 'endpoint'>, z.ZodType>)

const serverProps = clusterProps.partial({ clusterArn: true }).extend({
  endpoint: z.strictObject({
    engine: endpointSchema.shape.engine,
    host: allowTokens(endpointSchema.shape.host),
    port: allowTokens(endpointSchema.shape.port).optional(),
    connections: cdkConnectionsSchema.optional(),
  } satisfies Record<keyof OutboxEndpoint, z.ZodType>),
})

/** @throws ConfigurationError for the first unknown or invalid prop. */
export function checkProps(props: unknown): void {
  parseProps(outboxProps, props, 'the properties of OutboxRelay')
}

/**
 * Validates a cluster specified by ARN or address.
 *
 * @throws ConfigurationError if a property is invalid.
 */
export function checkClusterProps(cluster: unknown): void {
  const members: object = typeof cluster === 'object' && cluster !== null ? cluster : {}
  if ('dbProxyArn' in members) {
    throwConfigError('cluster', 'is an RDS Proxy. Pass it as proxy, and the database behind it as cluster')
  }

  const schema: z.ZodType = 'endpoint' in members ? serverProps : clusterProps
  parseProps(z.object({ cluster: plainObject.pipe(schema) }), { cluster }, 'cluster')
  reportPartialArn((cluster as OutboxServer).secret)
}

/** @throws ConfigurationError if the value is not a CDK secret. */
export function checkSecret(name: string, secret: unknown): void {
  parseProps(cdkSecretSchema, secret, name)
  reportPartialArn(secret as ISecret)
}
