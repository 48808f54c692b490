import assert from 'node:assert'
import { randomUUID } from 'node:crypto'
import { cp, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { GetQueueAttributesCommand, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import { root } from '../../../scripts/build.mjs'
import type { FaultReport } from '../../../src/local/faults/rules.js'
import { REGION } from '../../../src/local/protocol/service-call.js'
import { scramVerifier } from '../../../src/store/postgres/scram.js'
import { TICK_SECONDS, type Queue } from './account.js'
import { credentials, environmentName } from './cdk.js'
import { mustSucceed, ownEnvironment, runProgram } from './program.js'
import type { Site } from './site.js'
import { until, type Step } from './steps.js'

/** examples/serverless, copied out of the installed tarball as its tutorial says. It needs a package registry. */
export function serverlessSteps(site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const { account, cdk, directory, endpoint } = site
  const project = path.join(directory, 'shop')
  const clientOptions = { endpoint, region: REGION, credentials }
  const sqs = new SQSClient(clientOptions)
  const orderId = randomUUID()
  let copies: Queue

  async function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
    const env = { ...ownEnvironment(), AWS_EC2_METADATA_DISABLED: 'true', NO_COLOR: '1' }
    const result = await runProgram(command, args, { cwd, env, logFile: path.join(directory, 'logs', 'shop.log'), signal })
    mustSucceed(result)
    return result.output
  }

  async function physicalId(type: string, prefix: string): Promise<string> {
    const resources = await account.stackResources('Shop')
    const found = resources.find((one) => one.type === type && one.logicalId.startsWith(prefix))
    assert(found, `the stack has no ${type} named ${prefix}`)
    return found.physicalId
  }

  async function invoke(name: string): Promise<string> {
    const FunctionName = await physicalId('AWS::Lambda::Function', name)
    const { FunctionError, Payload } = await new LambdaClient(clientOptions).send(new InvokeCommand({ FunctionName }))
    const result = Payload?.transformToString() ?? ''
    assert(FunctionError === undefined, `${name} failed: ${result}`)
    return result
  }

  /** MiniStack serves a function's URL under a path, and wants a signature but does not check it. */
  async function putOrder(): Promise<string> {
    const { OrdersUrl = '' } = await account.stackOutputs('Shop')
    const [urlId] = new URL(OrdersUrl).hostname.split('.')
    const response = await fetch(`${endpoint}/_aws/lambda-url/${urlId}/orders/${orderId}`, {
      method: 'PUT',
      headers: {
        authorization: `AWS4-HMAC-SHA256 Credential=test/20260101/${REGION}/lambda/aws4_request, SignedHeaders=host, Signature=0`,
        'content-type': 'application/json',
      },
      body: JSON.stringify({ sku: 'book', quantity: 2 }),
    })
    return `${response.status} ${await response.text()}`
  }

  const faults = async (init?: RequestInit) =>
    (await (await fetch(`${site.description.endpoint}/_local/faults`, init)).json()) as FaultReport
  const available = async () => (await site.row("SELECT available::text FROM stock WHERE sku = 'book'"))['available']

  return Promise.resolve([
    {
      name: 'the example installs from the tarball',
      onFailure: 'ends-the-run',
      async check() {
        await run(root, 'npm', 'pack', '--pack-destination', directory)
        const tarball = path.join(directory, (await readdir(directory)).find((file) => file.endsWith('.tgz')) ?? 'none')
        await run(directory, 'tar', '-xzf', tarball, 'package/examples/serverless')
        await cp(path.join(directory, 'package/examples/serverless'), project, { recursive: true })
        await run(project, 'npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', tarball)
        return project
      },
    },
    {
      name: 'it compiles, and its tests pass',
      async check() {
        await run(project, 'npx', 'tsc')
        return /Tests +(.+)/.exec(await run(project, 'npm', 'test'))?.[1] ?? ''
      },
    },
    {
      name: 'one cdk deploy creates everything',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await cdk.run('bootstrap', environmentName, '-c', `project=${project}`))
        mustSucceed(await cdk.deploy('-c', `project=${project}`))
        copies = await account.listenToBusLike('Shop')
        assert.equal(await available(), '100')
        return `Shop ${await account.stackStatus('Shop')}`
      },
    },
    {
      name: 'an order changes the stock, although three responses of the Data API are lost',
      onFailure: 'ends-the-run',
      async check() {
        const calls = [{ match: 'INSERT INTO orders' }, { operation: 'CommitTransaction' }, { match: 'UPDATE stock' }]
        const rules = calls.map((call) => ({ service: 'rds-data', ...call, times: 1, fault: { kind: 'drop-reply' } }))
        await faults({ method: 'PUT', body: JSON.stringify({ rules }) })
        const response = await putOrder()
        assert.match(response, /^201 /)
        await until('a change of the stock', TICK_SECONDS, signal, async () => ((await available()) === '100' ? undefined : true))
        const hits = (await faults()).rules.map((rule) => rule.hits)
        assert.deepEqual(hits, [1, 1, 1])
        assert.equal(await available(), '98')
        return response
      },
    },
    {
      name: 'neither a repeated request nor a duplicate message changes it again',
      async check() {
        assert.match(await putOrder(), /^200 /)
        assert.deepEqual(await site.row('SELECT count(*)::text AS events FROM outbox.events'), { events: '1' })
        const QueueUrl = (await account.queueLike('Shop-StockQueue')).url
        await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: await account.received(copies, orderId) }))
        await until('an empty queue', TICK_SECONDS, signal, async () => {
          const { Attributes = {} } = await sqs.send(new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] }))
          const counts = [Attributes.ApproximateNumberOfMessages, Attributes.ApproximateNumberOfMessagesNotVisible]
          return counts.every((count) => count === '0') ? true : undefined
        })
        assert.equal(await available(), '98')
        return '98 of 100 are available'
      },
    },
    {
      name: 'the migration can run again, and the inbox is pruned',
      async check() {
        assert.deepEqual(JSON.parse(await invoke('Migrate')), { applied: [] })
        await site.row(`
          WITH aged AS (UPDATE outbox.inbox_events SET handled_at = now() - interval '31 days' RETURNING consumer)
          SELECT consumer FROM aged`)
        await physicalId('AWS::Scheduler::Schedule', 'PruneSchedule')
        const pruned = await invoke('Prune')
        assert.deepEqual(JSON.parse(pruned), { deleted: 1, more: false })
        return pruned
      },
    },
    {
      // The local PostgreSQL does not ask these users for a password, so no other step would notice a wrong one.
      name: 'each user has the password of its secret, which is in no log',
      async check() {
        const cdkLog = await readFile(path.join(directory, 'logs', 'cdk.log'), 'utf8')
        for (const name of ['OrdersUser', 'StockUser']) {
          const SecretId = await physicalId('AWS::SecretsManager::Secret', name)
          const { SecretString = '' } = await new SecretsManagerClient(clientOptions).send(
            new GetSecretValueCommand({ SecretId }),
          )
          const { username, password } = JSON.parse(SecretString) as Record<'username' | 'password', string>
          const { stored } = await site.row('SELECT rolpassword AS stored FROM pg_authid WHERE rolname = :username', { username })
          const salt = Buffer.from(stored?.split(/[:$]/)[2] ?? '', 'base64')
          assert(stored === scramVerifier(password, salt), `${username} has another password`)
          assert(!(cdkLog + site.miniStack.output()).includes(password), `the password of ${username} was logged`)
        }
        return 'shop_orders, shop_stock'
      },
    },
  ])
}
