// The building blocks of an app, adjusted for a company's habit.
import { CfnParameter, Duration, Size, Stack, type StackProps, Stage, Token } from 'aws-cdk-lib'
import { Vpc } from 'aws-cdk-lib/aws-ec2'
import { Code, Function as LambdaFunction, type FunctionProps, Runtime } from 'aws-cdk-lib/aws-lambda'
import {
  AuroraPostgresEngineVersion,
  ClusterInstance,
  DatabaseCluster,
  DatabaseClusterEngine,
  type DatabaseClusterProps,
  type IDatabaseCluster,
} from 'aws-cdk-lib/aws-rds'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import type { Construct } from 'constructs'
import type {
  ConsumerQueueProps,
  DataApiUser,
  DataApiUserProps,
  OutboxRelay,
  OutboxRelayProps,
} from '../../../lib/index.js'
import type { Libraries, Library } from './libraries.js'
import type { Scopes } from './placements.js'
import type { Synthesis } from './synthesis.js'

/** The constructs that every app creates. */
export interface Deployment {
  readonly cluster: IDatabaseCluster
  readonly outbox: OutboxRelay
  readonly user: DataApiUser
}

/** Something that a company does in every app. */
export interface Habit {
  /** Changes the CDK's recommended feature flags. */
  readonly context?: (flags: Readonly<Record<string, unknown>>) => Record<string, unknown>
  readonly stackProps?: () => StackProps
  /** The copy of the package that creates the outbox and the consumer. The user always comes from the main copy. */
  readonly library?: keyof Libraries
  /** Imports the cluster instead of creating it. */
  readonly importCluster?: (scope: Construct) => IDatabaseCluster
  /** Puts the outbox and the user inside the cluster's construct if they share its stack, as a subclass would. */
  readonly isInCluster?: boolean
  /** Takes the settings that accept tokens from CloudFormation parameters. */
  readonly hasParameters?: boolean
  /** Uses roles that an administrator created. */
  readonly hasPrecreatedRoles?: boolean
  /** The account of the destination queue. */
  readonly queueAccount?: string
  /** The region of the webhook's secret. */
  readonly secretRegion?: string
  /** Changes the app after its constructs exist. */
  readonly finish?: (host: Host, deployment: Deployment) => void
  /** Returns problems that apply only to this habit. */
  readonly validate?: (synthesis: Synthesis) => readonly string[]
}

export const engine = DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.of('17.7', '17') })

export class Host {
  readonly library: Library
  readonly vpc: Vpc

  constructor(
    readonly scopes: Scopes,
    private readonly habit: Habit,
    private readonly libraries: Libraries,
  ) {
    this.library = libraries[habit.library ?? 'main']
    this.vpc = new Vpc(scopes.data, 'Vpc', { maxAzs: 2, natGateways: 1, restrictDefaultSecurityGroup: false })
  }

  addCluster(props?: Partial<DatabaseClusterProps>): IDatabaseCluster {
    const { data } = this.scopes
    if (this.habit.importCluster !== undefined) {
      return this.habit.importCluster(data)
    }

    return new DatabaseCluster(data, 'Db', {
      vpc: this.vpc,
      engine,
      enableDataApi: true,
      storageEncrypted: true,
      defaultDatabaseName: 'shop',
      writer: ClusterInstance.serverlessV2('Writer'),
      readers: [ClusterInstance.serverlessV2('Reader', { scaleWithWriter: true })],
      ...props,
    })
  }

  addOutbox(cluster: IDatabaseCluster, props: Omit<OutboxRelayProps, 'cluster'>): OutboxRelay {
    const alarms = props.alarms ?? { email: this.addText('Email', 'on-call@example.com') }
    const runbookUrl = this.addText('Runbook', 'https://wiki.example.com/outbox')

    return new this.library.OutboxRelay(this.#chooseScope(cluster, this.scopes.outbox), 'Outbox', {
      cluster,
      databaseName: 'shop',
      source: 'shop',
      ...props,
      relayMemory: Size.mebibytes(this.#addNumber('Memory', 512)),
      logRetention: this.#addNumber('LogDays', 30),
      passwordRotation: Duration.days(this.#addNumber('RotationDays', 30)),
      alarms: { ...alarms, runbookUrl },
    })
  }

  addUser(cluster: IDatabaseCluster, props: Omit<DataApiUserProps, 'cluster'>): DataApiUser {
    const scope = this.#chooseScope(cluster, this.scopes.service)
    return new this.libraries.main.DataApiUser(scope, 'User', { cluster, databaseName: 'shop', ...props })
  }

  addConsumer(props: Omit<ConsumerQueueProps, 'events'>): void {
    new this.library.ConsumerQueue(this.scopes.service, 'StockQueue', { events: ['OrderPlaced'], ...props })
  }

  addFunction(id: string, props?: Partial<FunctionProps>): LambdaFunction {
    return new LambdaFunction(this.scopes.service, id, {
      runtime: Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code: Code.fromInline('//'),
      timeout: Duration.seconds(30),
      ...props,
    })
  }

  addQueue(): Queue {
    const { queueAccount: account } = this.habit
    if (account === undefined) {
      return new Queue(this.scopes.data, 'Billing', { enforceSSL: true })
    }
    return new Queue(this.#addRemoteStack({ account }), 'Billing', { enforceSSL: true, queueName: 'billing' })
  }

  addSecret(): Secret {
    const { secretRegion: region } = this.habit
    return new Secret(region === undefined ? this.scopes.data : this.#addRemoteStack({ region }), 'HookSecret')
  }

  /** Returns the value, or a parameter with that default. */
  addText(id: string, value: string): string {
    if (this.habit.hasParameters !== true) {
      return value
    }
    return new CfnParameter(this.scopes.outbox, id, { default: value }).valueAsString
  }

  #addNumber(id: string, value: number): number {
    if (this.habit.hasParameters !== true) {
      return value
    }
    return new CfnParameter(this.scopes.outbox, id, { type: 'Number', default: value }).valueAsNumber
  }

  #chooseScope(cluster: IDatabaseCluster, scope: Construct): Construct {
    return this.habit.isInCluster === true && scope === this.scopes.data ? cluster : scope
  }

  /** Returns the usual scope if its stack has no `env`, because such a stack can't refer to another environment. */
  #addRemoteStack(remoteEnv: { readonly account?: string; readonly region?: string }): Construct {
    const { data } = this.scopes
    const { account, region } = Stack.of(data)
    if (Token.isUnresolved(region)) {
      return data
    }
    return new Stack(Stage.of(data), 'Remote', { env: { account, region, ...remoteEnv }, ...this.habit.stackProps?.() })
  }
}
