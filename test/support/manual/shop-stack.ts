// Builds the stack that a reader already has when they replace a dual write.
import { mkdtempSync } from 'node:fs'
import path from 'node:path'
import { compileFunction } from 'node:vm'
import { Duration, Stack } from 'aws-cdk-lib'
import { Vpc } from 'aws-cdk-lib/aws-ec2'
import { EventBus, Rule } from 'aws-cdk-lib/aws-events'
import { LambdaFunction } from 'aws-cdk-lib/aws-events-targets'
import * as lambda from 'aws-cdk-lib/aws-lambda'
import { SqsDestination } from 'aws-cdk-lib/aws-lambda-destinations'
import * as rds from 'aws-cdk-lib/aws-rds'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { transformSync } from 'esbuild'
import * as constructs from '../../../lib/index.js'
import { createApp } from '../deployment/cdk-app.js'

const IMPORTS = { ...constructs, Duration, LambdaFunction, Queue, Rule, SqsDestination }

/** Returns a stack with a service, a consumer, a queue and a bus, to which `example` has been added. */
export function createShopStack(parent: string, example: string): Stack {
  const stack = new Stack(createApp(mkdtempSync(path.join(parent, 'assembly-'))), 'Shop')
  const createFunction = (id: string) =>
    new lambda.Function(stack, id, {
      runtime: lambda.Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code: lambda.Code.fromInline('exports.handler = () => {}'),
    })

  const variables = {
    ...IMPORTS,
    cluster: new rds.DatabaseCluster(stack, 'Cluster', {
      engine: rds.DatabaseClusterEngine.auroraPostgres({ version: rds.AuroraPostgresEngineVersion.VER_16_8 }),
      writer: rds.ClusterInstance.serverlessV2('Writer'),
      vpc: new Vpc(stack, 'Vpc'),
      defaultDatabaseName: 'shop',
      enableDataApi: true,
    }),
    queue: new Queue(stack, 'ShippingQueue'),
    deadLetterQueue: new Queue(stack, 'DeadLetters'),
    bus: new EventBus(stack, 'Bus'),
    ordersSecret: new Secret(stack, 'OrdersSecret'),
    orderService: createFunction('Orders'),
    shippingFunction: createFunction('ShippingFunction'),
  }
  variables.queue.grantSendMessages(variables.orderService)

  const { code } = transformSync(example.replaceAll(/^import .*/gm, ''), { loader: 'ts' })
  compileFunction(code, Object.keys(variables)).apply(stack, Object.values(variables))
  return stack
}

/** Returns a module that stands in for the reader's CDK app, with the real `localConfig` of the stack's outbox. */
export function buildAppModule(stack: Stack): string {
  const { localConfig } = stack.node.findChild('Outbox') as constructs.OutboxRelay
  return `export const outbox = ${JSON.stringify({ localConfig })}`
}
