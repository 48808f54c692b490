// A simulated account where a team repeatedly deploys its CDK app while a service writes events and a consumer reads
// them.
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { EventBridge } from '@aws-sdk/client-eventbridge'
import { ExecuteStatementCommand } from '@aws-sdk/client-rds-data'
import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { DeleteMessageCommand } from '@aws-sdk/client-sqs'
import { App, Duration, Stack } from 'aws-cdk-lib'
import { CfnRule, EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { type CfnSecret, Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { afterAll } from 'vitest'
import { DataApiUser, type DataApiUserProps, OutboxRelay, type OutboxRelayProps } from '../../../lib/index.js'
import type { LocalFunction } from '../../../src/local/lambda/local-function.js'
import { ACCOUNT, REGION } from '../../../src/local/protocol/service-call.js'
import { createApp } from './cdk-app.js'
import { startCloudFormationEndpoint } from './cloudformation-endpoint.js'
import { PlayedStack, type Resources } from './cloudformation-player.js'
import { receiveQueueMessages, sdkOptions } from '../local-stack/local-services.js'
import { runOutbox } from '../commands/outbox-command.js'
import { startTestStack } from '../local-stack/test-stack.js'
import { engine } from '../database/engine.js'

/** One version of the team's CDK app. */
export interface ShopApp extends Pick<
  OutboxRelayProps,
  'installation' | 'takeOverFrom' | 'source' | 'schema' | 'routes'
> {
  /** The stack's construct ID. Changing it doesn't change the CloudFormation stack name. Defaults to `Shop`. */
  readonly stackId?: string
  /** The outbox's construct ID, or null if the stack has none. Default `Outbox`. */
  readonly id?: string | null
  /** The name of the destination that the consumer reads. Default `orders`. */
  readonly destination?: string
  /** The destination's target. By default it is the consumer's FIFO queue. */
  readonly target?: 'another queue' | { readonly busName: string; readonly rule?: 'in the app' }
  /** `restored` has another ARN and the same data. `empty` has no outbox. */
  readonly cluster?: 'restored' | 'empty'
  readonly masterSecret?: 'replaced'
  readonly relaySecret?: 'replaced' | 'regenerated'
}

/** One version of an app that has a service with a `DataApiUser`, and no outbox. */
export interface ServiceApp extends Pick<DataApiUserProps, 'role' | 'inbox' | 'schema'> {
  /** The user's construct ID. Default `User`. */
  readonly id?: string
  readonly database: string
  readonly masterSecretArn: string
  readonly timeoutSeconds?: number
  /** Simulates a different build of the package. */
  readonly release?: string
}

export interface Message {
  readonly source: string
  readonly data: { readonly key: string; readonly position: number }
}

function createStack(id: string): Stack {
  const root = createApp(mkdtempSync(path.join(tmpdir(), 'outbox-synth-')))
  return new Stack(root, id, { env: { account: ACCOUNT, region: REGION } })
}

function synthesizeResources(stack: Stack): Resources {
  const root = App.of(stack)!
  try {
    return (root.synth().getStackArtifact(stack.artifactId).template as { Resources: Resources }).Resources
  } finally {
    rmSync(root.outdir, { recursive: true })
  }
}

/** Starts the account's services. Call it at the top level. */
export async function startShopAccount() {
  const { stack: local, clients } = await startTestStack({ engine, relays: 0 })
  const { endpoint, resourceArn, secretArn, database, queues } = local.description

  const responses = await startCloudFormationEndpoint()
  const secrets = new SecretsManager(sdkOptions(endpoint))
  const events = new EventBridge(sdkOptions(endpoint))
  const hosts = new Map<string, LocalFunction>()
  afterAll(async () => {
    await Promise.all([...hosts.values()].map((host) => host.stop()))
    secrets.destroy()
    events.destroy()
    await responses.stop()
  })

  const { SecretString } = await secrets.getSecretValue({ SecretId: secretArn })
  const otherMasterArn = (await secrets.createSecret({ Name: 'other-master', SecretString })).ARN!
  const queueArn = (name: string) => `arn:aws:sqs:${REGION}:${ACCOUNT}:${queues[name]!.split('/').at(-1)}`

  function synthesize(app: ShopApp, team: string): Resources {
    const {
      stackId = 'Shop',
      id = 'Outbox',
      destination = 'orders',
      target,
      cluster,
      masterSecret,
      relaySecret,
      ...props
    } = app
    if (id === null) {
      return {}
    }

    const stack = createStack(team + stackId)
    const queue = (name: string) =>
      Queue.fromQueueAttributes(stack, name, { queueArn: queueArn(name), queueUrl: queues[name]! })
    const bus =
      typeof target === 'object' ? new EventBus(stack, 'Bus', { eventBusName: team + target.busName }) : undefined
    if (typeof target === 'object' && target.rule !== undefined) {
      const targets = [{ id: 'consumer', arn: queueArn('queue') }]
      new CfnRule(stack, 'Rule', {
        eventBusName: bus!.eventBusName,
        eventPattern: { 'detail-type': ['OrderChanged'] },
        targets,
      })
    }

    const outbox = new OutboxRelay(stack, id, {
      ...props,
      cluster: {
        clusterArn: resourceArn + (cluster === undefined ? '' : `-${cluster}`),
        secret: Secret.fromSecretCompleteArn(stack, 'Master', masterSecret === undefined ? secretArn : otherMasterArn),
        database,
      },
      destinations: { [destination]: bus ?? queue(target === undefined ? 'fifo' : 'bus-target') },
      profile: 'drain',
    })

    const secret = outbox.userSecrets.relay!.node.defaultChild as CfnSecret
    if (relaySecret === 'replaced') {
      secret.overrideLogicalId('RelaySecret')
    }
    if (relaySecret === 'regenerated') {
      secret.generateSecretString = { ...secret.generateSecretString, passwordLength: 64 }
    }
    return synthesizeResources(stack)
  }

  function synthesiseService(app: ServiceApp): Resources {
    const { id = 'User', database: name, masterSecretArn, timeoutSeconds, release = '', ...props } = app
    const stack = createStack('Service')
    const code = Code.fromInline('// The test logs in with the environment of this function.')
    const service = new LambdaFunction(stack, 'ServiceFunction', {
      runtime: Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code,
    })

    const secret = Secret.fromSecretCompleteArn(stack, 'Master', masterSecretArn)
    const timeout = timeoutSeconds === undefined ? undefined : Duration.seconds(timeoutSeconds)
    new DataApiUser(stack, id, {
      ...props,
      cluster: { clusterArn: resourceArn, secret, database: name },
      timeout,
    }).attachTo(service)
    return JSON.parse(JSON.stringify(synthesizeResources(stack)).replace('"Release":"', `$&${release}`)) as Resources
  }

  const localise = (environment: Readonly<Record<string, string>>) => ({
    ...environment,
    OUTBOX_CLUSTER_ARN: resourceArn,
    ...(environment['OUTBOX_CLUSTER_ARN']?.endsWith('-empty') === true && { OUTBOX_SCHEMA: 'empty' }),
  })

  const canLogIn = ({ OUTBOX_SECRET_ARN: login, OUTBOX_DATABASE: name }: Readonly<Record<string, string>>) =>
    clients.rds
      .send(new ExecuteStatementCommand({ resourceArn, secretArn: login, database: name, sql: 'SELECT 1' }))
      .then(
        () => true,
        () => false,
      )

  /** Takes all messages that have reached the consumer, directly or through a bus. */
  async function receive(): Promise<readonly Message[]> {
    const messages: Message[] = []
    for (const QueueUrl of [queues['fifo']!, queues['queue']!]) {
      for (
        let batch = await receiveQueueMessages(clients.sqs, QueueUrl, 0);
        batch.length > 0;
        batch = await receiveQueueMessages(clients.sqs, QueueUrl, 0)
      ) {
        for (const { Body, ReceiptHandle } of batch) {
          const body = JSON.parse(Body!) as Message & { readonly detail?: Message }
          messages.push(body.detail ?? body)
          await clients.sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }))
        }
      }
    }
    return messages
  }

  let teamCount = 0

  /** Resets the outbox to its undeployed state. The team's stack IDs and database users get a unique prefix. */
  async function newTeam() {
    const team = `t${++teamCount}`
    for (const table of ['leases', 'queue', 'passes', 'routes']) {
      await clients.execute(`DELETE FROM outbox.${table}`)
    }
    await clients.execute("DELETE FROM outbox.destinations WHERE name <> ''")
    await clients.execute('UPDATE outbox.meta SET installation = NULL')
    await receive()

    const stacks: PlayedStack[] = []
    const lockouts: string[] = []
    const afterStep = async (id: string) => {
      for (const handler of ['relay', 'monitor', 'cleanup', 'service'] as const) {
        for (const environment of stacks.flatMap((stack) => stack.environmentsOf(handler))) {
          if (!(await canLogIn(environment))) {
            lockouts.push(`${handler} after ${id}`)
          }
        }
      }
    }

    const templates = new Map<string, Resources>()
    return {
      name: team,
      /** The default name of the installation. */
      installation: `${team}shop_outbox`,
      stacks,
      /** The steps that left a deployed function unable to log in. */
      lockouts,
      newStack(): PlayedStack {
        stacks.push(new PlayedStack(`${team}-${stacks.length}`, { endpoint, responses, hosts, localise, afterStep }))
        return stacks.at(-1)!
      },
      templateOf(app: ShopApp): Resources {
        const key = JSON.stringify(app)
        if (!templates.has(key)) {
          templates.set(key, synthesize(app, team))
        }
        return templates.get(key)!
      },
      /** Adds the consumer's rule, which belongs to no stack, to a bus. */
      async subscribe(busName: string): Promise<void> {
        const EventBusName = team + busName
        await events.putRule({ EventBusName, Name: 'consumer', EventPattern: '{"detail-type":["OrderChanged"]}' })
        await events.putTargets({
          EventBusName,
          Rule: 'consumer',
          Targets: [{ Id: 'consumer', Arn: queueArn('queue') }],
        })
      },
    }
  }

  return {
    engine,
    local,
    synthesiseService,
    secrets,
    newTeam,
    receive,
    execute: (sql: string) => clients.execute(sql),
    write: (key: string, position: number, schema = 'outbox') =>
      clients.execute(
        `INSERT INTO ${schema}.events (event_type, ordering_key, payload) VALUES ('OrderChanged', :key, :payload)`,
        {
          key,
          payload: JSON.stringify({ key, position }),
        },
      ),
    /** Runs the CLI as the master user. */
    outbox: (...words: string[]) =>
      runOutbox(words, {
        AWS_ENDPOINT_URL: endpoint,
        AWS_REGION: REGION,
        AWS_ACCESS_KEY_ID: 'local',
        AWS_SECRET_ACCESS_KEY: 'local',
        OUTBOX_CLUSTER_ARN: resourceArn,
        OUTBOX_SECRET_ARN: secretArn,
        OUTBOX_DATABASE: database,
      }),
    /** Rotates the secret of a stack's relay as Secrets Manager would and returns its user. */
    async rotateRelay(stack: PlayedStack): Promise<string> {
      const SecretId = stack.environmentsOf('relay')[0]!['OUTBOX_SECRET_ARN']!
      const ClientRequestToken = randomUUID()
      for (const Step of ['createSecret', 'setSecret', 'testSecret', 'finishSecret']) {
        const [result] = await stack.invoke('migrate', { Step, SecretId, ClientRequestToken })
        if (result!.error !== null) {
          throw new Error(`${Step} failed: ${result!.error.message}`)
        }
      }
      return (JSON.parse((await secrets.getSecretValue({ SecretId })).SecretString!) as { username: string }).username
    },
  }
}
