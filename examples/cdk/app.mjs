// Two services with separate outboxes on one new cluster. To deploy: npx --no-install cdk deploy --app 'node app.mjs'
import { App, Stack } from 'aws-cdk-lib'
import { SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { AuroraPostgresEngineVersion, ClusterInstance, DatabaseCluster, DatabaseClusterEngine } from 'aws-cdk-lib/aws-rds'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { OutboxRelay } from 'aurora-outbox-relay/cdk'

const stack = new Stack(new App(), 'Shop')
const cluster = new DatabaseCluster(stack, 'Database', {
  engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_17_7 }),
  writer: ClusterInstance.serverlessV2('Writer'),
  vpc: new Vpc(stack, 'Vpc', { maxAzs: 2, natGateways: 0 }),
  vpcSubnets: { subnetType: SubnetType.PRIVATE_ISOLATED },
  defaultDatabaseName: 'shop',
  enableDataApi: true,
})
const shipping = new Queue(stack, 'Shipping')
const bus = new EventBus(stack, 'Bus')

new OutboxRelay(stack, 'Orders', { cluster, schema: 'orders', destinations: { shipping } })
new OutboxRelay(stack, 'Billing', { cluster, schema: 'billing', destinations: { bus } })
