import { fileURLToPath } from 'node:url'
import { OutboxRelay } from 'aurora-outbox-relay/cdk'
import { CfnOutput, Duration, Stack, type StackProps } from 'aws-cdk-lib'
import { TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch'
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions'
import { SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2'
import { EventBus, Rule } from 'aws-cdk-lib/aws-events'
import { SqsQueue } from 'aws-cdk-lib/aws-events-targets'
import { PolicyStatement } from 'aws-cdk-lib/aws-iam'
import { Architecture, FunctionUrlAuthType, Runtime } from 'aws-cdk-lib/aws-lambda'
import { SqsEventSource } from 'aws-cdk-lib/aws-lambda-event-sources'
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs'
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs'
import { AuroraPostgresEngineVersion, ClusterInstance, DatabaseCluster, DatabaseClusterEngine } from 'aws-cdk-lib/aws-rds'
import { Schedule, ScheduleExpression } from 'aws-cdk-lib/aws-scheduler'
import { LambdaInvoke } from 'aws-cdk-lib/aws-scheduler-targets'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { Trigger } from 'aws-cdk-lib/triggers'
import type { Construct } from 'constructs'
import { orderPlaced } from '../src/events.js'

const DATABASE = 'shop'
const SOURCE = 'shop.orders'

export interface ShopStackProps extends StackProps {
  /** The address that receives all alarms. */
  readonly alarmEmail?: string
}

export class ShopStack extends Stack {
  private readonly cluster: DatabaseCluster

  constructor(scope: Construct, id: string, props: ShopStackProps = {}) {
    super(scope, id, props)

    // The database and the outbox. The functions use the Data API, so they need no VPC.
    const cluster = (this.cluster = new DatabaseCluster(this, 'Database', {
      engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_17_9 }),
      writer: ClusterInstance.serverlessV2('Writer'),
      vpc: new Vpc(this, 'Vpc', { maxAzs: 2, subnetConfiguration: [{ name: 'Data', subnetType: SubnetType.PRIVATE_ISOLATED }] }),
      vpcSubnets: { subnetType: SubnetType.PRIVATE_ISOLATED },
      defaultDatabaseName: DATABASE,
      enableDataApi: true,
      storageEncrypted: true,
    }))
    const bus = new EventBus(this, 'Bus')
    const outbox = new OutboxRelay(this, 'Outbox', {
      cluster,
      source: SOURCE,
      destinations: { bus },
      alarms: { email: props.alarmEmail },
    })

    // The order service. Callers sign their requests with IAM.
    const ordersSecret = this.addUserSecret('OrdersUser', 'shop_orders')
    const orders = this.addFunction('Orders', 'orders.ts', Duration.seconds(30), { ORDERS_SECRET_ARN: ordersSecret.secretArn })
    outbox.grantWrite(orders, ordersSecret)
    new CfnOutput(this, 'OrdersUrl', { value: orders.addFunctionUrl({ authType: FunctionUrlAuthType.AWS_IAM }).url })

    // The consumer, behind a rule and a queue.
    const stockSecret = this.addUserSecret('StockUser', 'shop_stock')
    const stock = this.addFunction('Stock', 'stock.ts', Duration.seconds(30), { STOCK_SECRET_ARN: stockSecret.secretArn })
    this.grantLogin(stock, stockSecret)
    const deadLetters = new Queue(this, 'DeadLetters', { retentionPeriod: Duration.days(14), enforceSSL: true })
    outbox.addDeadLetterAlarm('bus', deadLetters)
    const queue = new Queue(this, 'StockQueue', {
      // AWS recommends six times the function's timeout.
      visibilityTimeout: Duration.minutes(3),
      deadLetterQueue: { queue: deadLetters, maxReceiveCount: 5 },
      enforceSSL: true,
    })
    const rule = new Rule(this, 'StockRule', {
      eventBus: bus,
      eventPattern: { source: [SOURCE], detailType: [orderPlaced.type] },
      targets: [new SqsQueue(queue, { deadLetterQueue: deadLetters })],
    })
    // Without reportBatchItemFailures, Lambda would delete the messages that failed.
    stock.addEventSource(new SqsEventSource(queue, { reportBatchItemFailures: true, maxConcurrency: 5 }))
    // A bus drops the events that no rule matches, so the rule and its queue must exist before the first order.
    orders.node.addDependency(rule, queue)

    // The daily pruning of the inbox.
    const prune = this.addFunction('Prune', 'prune.ts', Duration.minutes(5), { STOCK_SECRET_ARN: stockSecret.secretArn })
    this.grantLogin(prune, stockSecret)
    new Schedule(this, 'PruneSchedule', { schedule: ScheduleExpression.rate(Duration.days(1)), target: new LambdaInvoke(prune) })

    // The consumer's failures end in the dead-letter queue. These two functions have none.
    for (const one of [orders, prune]) {
      one
        .metricErrors()
        .createAlarm(one, 'Errors', { threshold: 1, evaluationPeriods: 1, treatMissingData: TreatMissingData.NOT_BREACHING })
        .addAlarmAction(new SnsAction(outbox.alarmTopic))
    }

    // The migration is the only one of these functions that logs in as the master user.
    const migrationTimeout = Duration.minutes(5)
    const migrate = this.addFunction('Migrate', 'migration/handler.ts', migrationTimeout, {
      MASTER_SECRET_ARN: cluster.secret!.secretArn,
      ORDERS_SECRET_ARN: ordersSecret.secretArn,
      STOCK_SECRET_ARN: stockSecret.secretArn,
    })
    cluster.grantDataApiAccess(migrate)
    ordersSecret.grantRead(migrate)
    stockSecret.grantRead(migrate)
    new Trigger(this, 'Migration', {
      handler: migrate,
      timeout: migrationTimeout,
      executeAfter: [migrate, outbox],
      executeBefore: [orders, stock, prune],
    })
  }

  private addFunction(id: string, file: string, timeout: Duration, environment: Record<string, string>): NodejsFunction {
    return new NodejsFunction(this, id, {
      entry: fileURLToPath(new URL(`../src/${file}`, import.meta.url)),
      runtime: Runtime.NODEJS_24_X,
      architecture: Architecture.ARM_64,
      memorySize: 512,
      timeout,
      environment: { OUTBOX_CLUSTER_ARN: this.cluster.clusterArn, OUTBOX_DATABASE: DATABASE, ...environment },
      logGroup: new LogGroup(this, `${id}Logs`, { retention: RetentionDays.ONE_MONTH }),
      // The bundle has the version of the AWS SDK that the tests ran with.
      bundling: { minify: true, bundleAwsSDK: true },
    })
  }

  private addUserSecret(id: string, username: string): Secret {
    return new Secret(this, id, {
      generateSecretString: {
        secretStringTemplate: JSON.stringify({ username }),
        generateStringKey: 'password',
        excludePunctuation: true,
      },
    })
  }

  /** `cluster.grantDataApiAccess` would also let the function read the master's secret. */
  private grantLogin(grantee: NodejsFunction, secret: Secret): void {
    const calls = ['BeginTransaction', 'ExecuteStatement', 'CommitTransaction', 'RollbackTransaction']
    const actions = calls.map((call) => `rds-data:${call}`)
    grantee.addToRolePolicy(new PolicyStatement({ actions, resources: [this.cluster.clusterArn] }))
    secret.grantRead(grantee)
  }
}
