import assert from 'node:assert'
import { randomUUID } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import {
  type FunctionConfiguration,
  GetFunctionConfigurationCommand,
  InvokeCommand,
  LambdaClient,
  ListFunctionsCommand,
  UpdateFunctionCodeCommand,
} from '@aws-sdk/client-lambda'
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import type { Step } from '../../../scripts/support/steps.js'
import { REGION } from '../../../src/local/protocol/service-call.js'
import type { Login } from '../../../src/secrets/login.js'
import { credentials } from './cdk.js'
import type { Site } from './site.js'
import { openTerraform, ordersQueue } from './terraform.js'

/** Apply, relay, fail, update, destroy. */
export async function terraformSteps(site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const terraform = await openTerraform(site, signal)
  const lambda = createLambdaClient(site)
  const audit = await site.account.queue('audit')
  const second = {
    destinations: { orders: ordersQueue, audit: { type: 'sqs', queueArn: audit.arn } },
    routes: [
      { eventType: 'Audit*', to: 'audit' },
      { eventType: '*', to: 'orders' },
    ],
  }
  const countEvents = async (): Promise<unknown> =>
    (await site.row('SELECT count(*)::text AS events FROM outbox.events'))['events']

  return [
    { name: 'apply creates a queue and the relay for it', onFailure: 'ends-the-run', check: () => terraform.apply() },
    { name: 'a plan after the first apply shows no changes', check: () => terraform.planIsEmpty() },
    { name: 'a scheduled relay delivers an event', check: () => deliver(site, 'OrderPlaced', 'orders') },
    {
      name: 'a failing migration fails two consecutive applies with its reason and leaves the relay unchanged',
      async check() {
        const reason = 'whose functions would be locked out'
        const before = await getConfiguration(lambda, 'relay')
        await site.outbox('migrate', '--schema', 'taken', '--installation', 'somebody-else')

        await terraform.applyFails({ ...second, schema: 'taken' }, reason)
        await terraform.applyFails({ ...second, schema: 'taken' }, reason)

        assert.deepEqual((await getConfiguration(lambda, 'relay')).Environment, before.Environment)
        return reason
      },
    },
    {
      name: 'the relay keeps delivering with the previous routes after a failed apply',
      check: () => deliver(site, 'AuditRequested', 'orders'),
    },
    {
      name: 'a new route takes effect, and the next plan shows no changes',
      async check() {
        const summary = await terraform.apply(second)
        await terraform.planIsEmpty()
        return `${summary} Then ${await deliver(site, 'AuditRequested', 'audit')}`
      },
    },
    {
      name: 'destroy removes the functions without deleting any events',
      async check() {
        const before = await countEvents()
        await terraform.destroy()
        assert.deepEqual((await lambda.send(new ListFunctionsCommand({}))).Functions, [])
        assert.equal(await countEvents(), before)
        return `${String(before)} events as before`
      },
    },
  ]
}

/** Tests changes made outside Terraform, with the settings stored in secrets. */
export async function terraformDriftSteps(site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const terraform = await openTerraform(site, signal)
  const lambda = createLambdaClient(site)
  const secrets = new SecretsManagerClient({ endpoint: site.endpoint, region: REGION, credentials })
  const stored = { settings_secrets: 2 }

  async function readCredentials(SecretId: string | undefined): Promise<Login> {
    const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId }))
    return JSON.parse(SecretString) as Login
  }

  return [
    {
      name: 'apply succeeds with the settings stored in secrets',
      onFailure: 'ends-the-run',
      check: () => terraform.apply(stored),
    },
    {
      name: "the Terraform state doesn't contain the functions' database passwords",
      async check() {
        const logins = await Promise.all(Object.values(await terraform.secretArns()).map(readCredentials))
        assert.deepEqual(logins.map(({ username }) => username).sort(), [
          'orders_cleanup',
          'orders_monitor',
          'orders_relay',
        ])
        const state = await terraform.state()
        for (const { username, password } of logins) {
          assert(!state.includes(password), `it has that of ${username}`)
        }
        return `none of ${logins.length}`
      },
    },
    {
      name: 'a plan after a secret rotation shows no changes',
      async check() {
        // MiniStack does not call a rotation function, so this takes the steps of Secrets Manager.
        const request = { SecretId: (await terraform.secretArns())['relay'], ClientRequestToken: randomUUID() }
        for (const step of ['createSecret', 'setSecret', 'testSecret', 'finishSecret']) {
          const Payload = JSON.stringify({ ...request, Step: step })
          const response = await lambda.send(new InvokeCommand({ FunctionName: 'outbox-orders-migrate', Payload }))
          assert(response.FunctionError === undefined, response.Payload?.transformToString())
        }
        assert.equal((await readCredentials(request.SecretId)).username, 'orders_relay_2')
        return terraform.planIsEmpty()
      },
    },
    {
      name: 'apply fails if a Kafka destination uses IAM authentication without clusterArn',
      async check() {
        const kafka = { type: 'kafka', bootstrapServers: '127.0.0.1:1', topic: 'orders', auth: 'iam' }
        const reason = 'requires clusterArn'
        await terraform.applyFails({ ...stored, destinations: { orders: ordersQueue, kafka }, routes: [] }, reason)
        return reason
      },
    },
    {
      name: 'apply restores function code that was replaced outside Terraform and keeps the rotated password',
      async check() {
        const arn = (await terraform.secretArns())['relay']
        const [login, monitor] = [await readCredentials(arn), await getConfiguration(lambda, 'monitor')]
        const ZipFile = await readFile(new URL('../../../deploy/terraform/handlers/cleanup.zip', import.meta.url))
        await lambda.send(new UpdateFunctionCodeCommand({ FunctionName: monitor.FunctionName, ZipFile }))

        const summary = await terraform.apply(stored)

        assert.equal((await getConfiguration(lambda, 'monitor')).CodeSha256, monitor.CodeSha256)
        assert((await readCredentials(arn)).password === login.password, "the apply changed the relay's password")
        return `${summary} Then ${await deliver(site, 'OrderPlaced', 'orders')}`
      },
    },
    {
      name: 'the relay delivers events after it is destroyed and recreated',
      async check() {
        await terraform.destroy()
        await terraform.apply(stored)
        return deliver(site, 'OrderPlaced', 'orders')
      },
    },
  ]
}

const createLambdaClient = ({ endpoint }: Site): LambdaClient =>
  new LambdaClient({ endpoint, region: REGION, credentials })

function getConfiguration(lambda: LambdaClient, key: string): Promise<FunctionConfiguration> {
  return lambda.send(new GetFunctionConfigurationCommand({ FunctionName: `outbox-orders-${key}` }))
}

async function deliver(site: Site, eventType: string, queueName: string): Promise<string> {
  const id = await site.write(eventType)
  await site.account.received(await site.account.queueLike(queueName), id)
  return `event ${id} arrived in ${queueName}`
}
