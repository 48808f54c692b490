import assert from 'node:assert'
import { randomUUID } from 'node:crypto'
import { cp, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { GetFunctionConfigurationCommand, InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import {
  GetQueueAttributesCommand,
  SendMessageCommand,
  SetQueueAttributesCommand,
  SQSClient,
} from '@aws-sdk/client-sqs'
import { root } from '../../../scripts/build.mjs'
import { waitFor } from '../../../scripts/support/poll.js'
import { mustSucceed, getSanitizedEnvironment, runProgram } from '../../../scripts/support/program.js'
import type { Step } from '../../../scripts/support/steps.js'
import type { FaultReport } from '../../../src/local/faults/rules.js'
import { REGION } from '../../../src/local/protocol/service-call.js'
import { scramVerifier } from '../../../src/store/postgres/scram.js'
import { TICK_SECONDS, type Queue } from './account.js'
import { credentials, environmentName } from './cdk.js'
import type { Site } from './site.js'

/** The first release with this example. Teams copied it, so it must work after the changelog's upgrade steps. */
const FIRST_EXAMPLE = '12c022e5'

/** Tests examples/serverless, copied from the tarball as in its tutorial. Requires a package registry. */
export function serverlessSteps(site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const { account, cdk, directory, endpoint } = site
  const project = path.join(directory, 'shop')

  const clientOptions = { endpoint, region: REGION, credentials }
  const sqs = new SQSClient(clientOptions)
  const lambda = new LambdaClient(clientOptions)
  const orderId = randomUUID()
  let copies: Queue

  async function run(cwd: string, command: string, ...args: readonly string[]): Promise<string> {
    const env = { ...getSanitizedEnvironment(), NO_COLOR: '1' }
    const result = await runProgram(command, args, { cwd, env, signal })
    mustSucceed(result)
    return result.output
  }

  async function getPhysicalId(type: string, name: string): Promise<string> {
    const resources = await account.stackResources('Shop')
    const found = resources.find((resource) => resource.type === type && resource.logicalId.slice(0, -8) === name)
    assert(found, `the stack has no ${type} named ${name}`)
    return found.physicalId
  }

  const getStockQueueUrl = () => getPhysicalId('AWS::SQS::Queue', 'OutboxConsumerstockfifoQueue')

  /** MiniStack serves function URLs under a path. It requires a signature but doesn't verify it. */
  async function putOrder(id = orderId): Promise<string> {
    const { OrdersUrl = '' } = await account.stackOutputs('Shop')
    const [urlId] = new URL(OrdersUrl).hostname.split('.')
    const response = await fetch(`${endpoint}/_aws/lambda-url/${urlId}/orders/${id}`, {
      method: 'PUT',
      headers: {
        authorization: `AWS4-HMAC-SHA256 Credential=test/20260101/${REGION}/lambda/aws4_request, SignedHeaders=host, Signature=0`,
        'content-type': 'application/json',
      },
      body: JSON.stringify({ sku: 'book', quantity: 2 }),
    })
    return `${response.status} ${await response.text()}`
  }

  async function compileAndTest(folder: string): Promise<string> {
    await run(folder, 'npm', 'run', 'types')
    return /Tests +(.+)/.exec(await run(folder, 'npm', 'test'))?.[1] ?? ''
  }

  const readCredentials = () =>
    Promise.all(
      ['OrdersUsershopordersSecret', 'StockConsumerUsershopstockSecret'].map(async (name) => {
        const SecretId = await getPhysicalId('AWS::SecretsManager::Secret', name)
        const { SecretString = '' } = await new SecretsManagerClient(clientOptions).send(
          new GetSecretValueCommand({ SecretId }),
        )
        return JSON.parse(SecretString) as Record<'username' | 'password', string>
      }),
    )

  async function edit(file: string, text: string, replacement: string, folder = project): Promise<void> {
    const before = await readFile(path.join(folder, file), 'utf8')
    assert(before.includes(text), `${file} lacks ${text}`)
    await writeFile(path.join(folder, file), before.replace(text, replacement))
  }

  const callFaultsApi = async (init?: RequestInit) =>
    (await (await fetch(`${site.description.endpoint}/_local/faults`, init)).json()) as FaultReport
  const readAvailableStock = async () =>
    (await site.row("SELECT available::text FROM stock WHERE sku = 'book'"))['available']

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
      name: 'the example compiles and passes its tests',
      async check() {
        return compileAndTest(project)
      },
    },
    {
      name: 'a single cdk deploy creates the stacks and seeds the database',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await cdk.run('bootstrap', environmentName, '-c', `project=${project}`))
        mustSucceed(await cdk.deploy('--all', '-c', `project=${project}`))
        copies = await account.listenToBusLike('Shop')
        assert.equal(await readAvailableStock(), '100')
        return `Shop ${await account.stackStatus('Shop')}`
      },
    },
    {
      name: 'an order reduces the stock once even if three Data API responses are lost',
      onFailure: 'ends-the-run',
      async check() {
        const calls = [{ match: 'INSERT INTO orders' }, { operation: 'CommitTransaction' }, { match: 'UPDATE stock' }]
        const rules = calls.map((call) => ({ service: 'rds-data', ...call, times: 1, fault: { kind: 'drop-reply' } }))
        await site.row(`
          INSERT INTO outbox.inbox_events (consumer, event_id, handled_at) VALUES ('stock', 'old', now() - interval '31 days')
          RETURNING event_id`)
        // The lost response fails the consumer's first attempt. Don't wait three minutes for the second.
        const Attributes = { VisibilityTimeout: '10' }
        await sqs.send(new SetQueueAttributesCommand({ QueueUrl: await getStockQueueUrl(), Attributes }))
        await callFaultsApi({ method: 'PUT', body: JSON.stringify({ rules }) })

        const response = await putOrder()
        assert.match(response, /^201 /)
        await waitFor(
          'a change of the stock',
          { seconds: TICK_SECONDS, signal },
          async () => (await readAvailableStock()) !== '100',
        )

        const hits = (await callFaultsApi()).rules.map((rule) => rule.hits)
        assert.deepEqual(hits, [1, 1, 1])
        assert.equal(await readAvailableStock(), '98')
        return response
      },
    },
    {
      name: 'neither a repeated request nor a duplicate message reduces the stock again',
      async check() {
        assert.match(await putOrder(), /^200 /)
        assert.deepEqual(await site.row('SELECT count(*)::text AS events FROM outbox.events'), { events: '1' })

        // Use a new deduplication ID so that the inbox skips the copy instead of the FIFO queue.
        const QueueUrl = await getStockQueueUrl()
        const { detail } = JSON.parse(await account.received(copies, orderId)) as { detail: object }
        const copy = { MessageBody: JSON.stringify(detail), MessageGroupId: 'book', MessageDeduplicationId: 'copy' }
        await sqs.send(new SendMessageCommand({ QueueUrl, ...copy }))
        await waitFor('an empty queue', { seconds: TICK_SECONDS, signal }, async () => {
          const { Attributes = {} } = await sqs.send(
            new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] }),
          )
          const counts = [Attributes.ApproximateNumberOfMessages, Attributes.ApproximateNumberOfMessagesNotVisible]
          return counts.every((count) => count === '0')
        })

        assert.equal(await readAvailableStock(), '98')
        return '98 of 100 are available'
      },
    },
    {
      name: 'the inbox prunes an expired record, and the consumer in the second stack handles the order',
      async check() {
        const count = async (rows: string) => (await site.row(`SELECT count(*)::text AS count FROM ${rows}`))['count']
        assert.equal(await count("outbox.inbox_events WHERE event_id = 'old'"), '0')
        await waitFor('a pick', { seconds: TICK_SECONDS, signal }, async () => (await count('picks')) === '1')
        return '1 pick'
      },
    },
    {
      // The local PostgreSQL does not ask these users for a password, so no other step would notice a wrong one.
      name: "each database user's password matches its secret and isn't logged",
      async check() {
        const cdkLog = await readFile(path.join(directory, 'logs', 'cdk.log'), 'utf8')
        for (const { username, password } of await readCredentials()) {
          const { stored } = await site.row('SELECT rolpassword AS stored FROM pg_authid WHERE rolname = :username', {
            username,
          })
          const salt = Buffer.from(stored?.split(/[:$]/)[2] ?? '', 'base64')
          assert(stored === scramVerifier(password, salt), `${username} has another password`)
          assert(!(cdkLog + site.miniStack.output()).includes(password), `the password of ${username} was logged`)
        }
        return 'shop_orders, shop_stock'
      },
    },
    {
      name: "the CLI connects using the stack's Connect output and shows the event as delivered",
      async check() {
        const { Connect = '' } = await account.stackOutputs('Shop')
        const { id = '' } = await site.row('SELECT id::text FROM outbox.events')
        const local = `AWS_ENDPOINT_URL=${site.description.endpoint} AWS_REGION=${REGION}`
        const keys = `AWS_ACCESS_KEY_ID=${credentials.accessKeyId} AWS_SECRET_ACCESS_KEY=${credentials.secretAccessKey}`

        const output = await run(
          project,
          'sh',
          '-c',
          `${Connect} ${local} ${keys}; npx --no-install aurora-outbox-relay show ${id}`,
        )

        for (const destination of ['bus', 'stock', 'warehouse']) {
          assert.match(output, new RegExp(`^${destination} +delivered`, 'm'))
        }
        return 'delivered at bus, stock and warehouse'
      },
    },
    {
      name: "a handler's failure is logged with its source line",
      async check() {
        const event = { specversion: '1.0', id: randomUUID(), source: 'shop.orders', type: 'OrderPlaced' }
        const body = JSON.stringify({ ...event, data: { orderId, sku: 'unicorn', quantity: 1 } })

        const { LogResult = '' } = await lambda.send(
          new InvokeCommand({
            FunctionName: await getPhysicalId('AWS::Lambda::Function', 'Stock'),
            Payload: JSON.stringify({ Records: [{ messageId: 'unicorn', body }] }),
            LogType: 'Tail',
          }),
        )

        const log = Buffer.from(LogResult, 'base64').toString()
        const lines = (await readFile(path.join(project, 'src/stock.ts'), 'utf8')).split('\n')
        const location = `src/stock.ts:${lines.findIndex((line) => line.includes('UnknownProduct')) + 1}:`
        assert(log.includes(location), `the log does not name ${location}\n${log}`)
        return location
      },
    },
    {
      name: 'a redeployment runs a new migration before updating the code and keeps the database credentials',
      async check() {
        const before = await readCredentials()
        const statements = [
          'SELECT 1 AS slept FROM pg_sleep(2)',
          'ALTER TABLE orders ADD COLUMN channel text',
          'CREATE TABLE migrated AS SELECT clock_timestamp() AS at',
        ]
        await edit('src/migration/migrations.ts', '\n}\n', `\n'004-channel': ${JSON.stringify(statements)}\n}\n`)
        await edit('src/orders.ts', '(id, sku, quantity) VALUES (', '(channel, id, sku, quantity) VALUES (NULL, ')
        mustSucceed(await cdk.deploy('Shop', '-c', `project=${project}`))

        const FunctionName = await getPhysicalId('AWS::Lambda::Function', 'Orders')
        const { LastModified = '' } = await lambda.send(new GetFunctionConfigurationCommand({ FunctionName }))
        const { second } = await site.row('SELECT floor(extract(epoch FROM at))::text AS second FROM migrated')
        assert(
          Date.parse(LastModified) >= Number(second) * 1000,
          `the code changed at ${LastModified}, before the migration`,
        )

        assert.deepEqual(await readCredentials(), before)
        const response = await putOrder(randomUUID())
        assert.match(response, /^201 /)
        return response
      },
    },
    {
      name: 'the example from 0.5.0 compiles and passes its tests after the upgrade steps',
      async check() {
        const archive = path.join(directory, 'first-example.tar')
        await run(root, 'git', 'archive', '--output', archive, FIRST_EXAMPLE, 'examples/serverless')
        await run(directory, 'tar', '-xf', archive)
        const folder = path.join(directory, 'examples/serverless')
        // The CDK finds a project's root by its lock file.
        for (const name of ['node_modules', 'package-lock.json']) {
          await symlink(path.join(project, name), path.join(folder, name))
        }

        // Transactions and handlers run once unless the service opts in or the message is delivered again.
        await edit('src/orders.ts', "this id' })\n  }", '$&, { maxAttempts: 3 }', folder)
        await edit('test/stock.test.ts', 'shop.loseResponse(call)', '$&\n  await handler(batch)', folder)
        return compileAndTest(folder)
      },
    },
  ])
}
