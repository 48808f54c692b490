import { Duration } from 'aws-cdk-lib'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import {
  AuroraPostgresEngineVersion,
  ClusterInstance,
  DatabaseCluster,
  DatabaseClusterEngine,
} from 'aws-cdk-lib/aws-rds'
import { isolatedVpc } from './network-support.js'
import { otherStack } from './synthesis.js'

export type ExistingApp = ReturnType<typeof createExistingApp>

export const buildFunctionProps = () => ({
  runtime: Runtime.NODEJS_26_X,
  handler: 'index.handler',
  code: Code.fromInline('//'),
  timeout: Duration.seconds(30),
})

/** Creates a team's stack with a VPC, a cluster and a bus, but no outbox. */
export function createExistingApp() {
  const stack = otherStack()
  const vpc = isolatedVpc(stack)
  const cluster = new DatabaseCluster(stack, 'Cluster', {
    engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_16_8 }),
    writer: ClusterInstance.serverlessV2('Writer'),
    vpc,
    vpcSubnets: { subnets: vpc.isolatedSubnets },
    defaultDatabaseName: 'shop',
    enableDataApi: true,
  })

  const addFunction = (id: string) => new LambdaFunction(stack, id, { ...buildFunctionProps(), vpc })
  return { stack, vpc, cluster, bus: new EventBus(stack, 'Bus'), addFunction }
}
