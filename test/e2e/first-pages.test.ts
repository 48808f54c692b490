// Joins the code from the README and the deploy, write and consume guides, as a reader who pastes it into an app would.
import { randomUUID } from 'node:crypto'
import path from 'node:path'
import { SQS } from '@aws-sdk/client-sqs'
import { CfnOutput, Duration, Stack } from 'aws-cdk-lib'
import { Annotations, Match } from 'aws-cdk-lib/assertions'
import { Vpc } from 'aws-cdk-lib/aws-ec2'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import * as rds from 'aws-cdk-lib/aws-rds'
import { afterAll, expect, test, vi } from 'vitest'
import * as z from 'zod'
import * as constructs from '../../lib/index.js'
import * as library from '../../src/client/drivers/data-api.js'
import { startLocalStack } from '../../src/local/index.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { createApp } from '../support/deployment/cdk-app.js'
import { runExample } from '../support/manual/run-example.js'

const INSTALL = 'docs/start/install.md'
const DEPLOY = 'docs/start/deploy.md'
const WRITE = 'docs/start/write-events.md'
const CONSUME = 'docs/start/consume-events.md'
const USER_HEADING = '## Create a database user for your service'

const getCode = (page: string, heading: string, language = 'ts') => blocksBelow(page, heading, language)[0]!

/** Replaces `NodejsFunction`, which would bundle a file that the guide doesn't provide. */
class InlineFunction extends LambdaFunction {
  constructor(scope: Stack, id: string, { timeout }: { timeout: Duration }) {
    super(scope, id, { timeout, runtime: Runtime.NODEJS_26_X, handler: 'index.handler', code: Code.fromInline('0') })
  }
}

const assembly = createSuiteFolder()

/** Runs CDK code in a stack that already has a cluster and two functions. */
async function createShop(name: string, code: string): Promise<Stack> {
  const shop = new Stack(createApp(path.join(assembly, name)), 'Shop')
  const timeout = Duration.seconds(30)

  await runExample(code.replaceAll('(this,', '(shop,'), {
    ...constructs,
    CfnOutput,
    Duration,
    EventBus,
    Runtime,
    NodejsFunction: InlineFunction,
    shop,
    orderService: new InlineFunction(shop, 'Service', { timeout }),
    stockFunction: new InlineFunction(shop, 'Stock', { timeout }),
    cluster: new rds.DatabaseCluster(shop, 'Database', {
      engine: rds.DatabaseClusterEngine.auroraPostgres({ version: rds.AuroraPostgresEngineVersion.VER_16_8 }),
      writer: rds.ClusterInstance.serverlessV2('Writer'),
      vpc: new Vpc(shop, 'Vpc'),
      defaultDatabaseName: 'shop',
      enableDataApi: true,
    }),
  })
  return shop
}

const [readmeWrite, readmeHandler, readmeStack] = blocksBelow('README.md', '# Outbox Relay', 'ts')
const stackCode = [
  getCode(DEPLOY, '## Add the construct to your CDK app'),
  getCode(WRITE, USER_HEADING),
  getCode(CONSUME, '## Connect the queue'),
  getCode('docs/operate/cli-tasks.md', '## Set up on-call access'),
]
const shops = {
  'the README': await createShop('readme', readmeStack!),
  'the guides': await createShop('guides', stackCode.join('\n')),
}
const outbox = shops['the guides'].node.findChild('Outbox') as constructs.OutboxRelay

const stack = await startLocalStack({ config: outbox.localConfig, port: 0, relays: 0, inbox: 'off' })
afterAll(() => stack.stop())
vi.stubEnv('AWS_PROFILE', undefined)
for (const [name, value] of Object.entries(stack.environment)) {
  vi.stubEnv(name, value)
}
afterAll(() => vi.unstubAllEnvs())

const owner = library.createDataApiDatabase()
const execute = (sql: string) => owner.execute({ sql, repeatable: true })
const ordersSecret = await stack.createUser({ role: 'shop_orders' })
const stockSecret = await stack.createUser({ role: 'shop_stock', inbox: true })

// The tables come from the tutorial, and the grants come from the guides.
const migrationsFile = path.resolve('examples/serverless/src/migration/migrations.ts')
const { migrations } = (await import(migrationsFile)) as { migrations: Record<string, string[]> }
const tables = Object.values(migrations)
  .flat()
  .filter((sql) => /^(CREATE TABLE|INSERT)/.test(sql))
const grants = getCode(WRITE, USER_HEADING, 'sql') + getCode(CONSUME, '## Connect the queue', 'sql')
for (const sql of [...tables, ...grants.trim().split('\n')]) {
  await execute(sql)
}

/** Runs a service's code as the database user in `secretArn`. */
function runAs(secretArn: string, code: string): Promise<unknown> {
  vi.stubEnv('OUTBOX_SECRET_ARN', secretArn)
  return runExample(code, { ...library, randomUUID, SQS, z })
}

/** Runs the relay and returns the messages in the consumer's queue. */
async function deliver() {
  await stack.invoke('relay')
  return stack.receive('stock')
}

/** Returns a service that runs the double-quoted `INSERT` from a shell command. */
function buildInsertService(commands: readonly string[]): string {
  const [insert] = /"INSERT INTO .*"/.exec(commands.join('\n'))!
  return `await createDataApiDatabase().transaction((tx) => tx.execute(${insert}))`
}

const firstWrite = getCode(WRITE, '# Write events')
const [defineEvent, writeTyped] = getCode(WRITE, '## Typed events').replace('export ', '').split('\nawait ')
const readmeOrder = "const order = { orderId: randomUUID(), sku: 'book', quantity: 2 }\n"
const writers = {
  "the README's service": readmeOrder + readmeWrite!,
  "the install guide's INSERT": buildInsertService(blocksBelow(INSTALL, '## Send your first event', 'sh')),
  "the deploy guide's INSERT": buildInsertService(blocksBelow(DEPLOY, '## Send the first event', 'sh')),
  "the write guide's service": firstWrite,
  "the write guide's typed event": defineEvent! + firstWrite.replace(/outbox\.write\(.*/, writeTyped!),
}

const firstHandler = getCode(CONSUME, '## Write the handler')
const handlers = {
  "the README's handler": readmeHandler!,
  "the consume guide's first handler": firstHandler,
  "the consume guide's handler for failures":
    firstHandler.split('export const')[0]! + getCode(CONSUME, '## Handle failures'),
}

test.each(['the README', 'the guides'] as const)('the stack from %s has no warnings', (name) => {
  expect(Annotations.fromStack(shops[name]).findWarning('*', Match.anyValue())).toEqual([])
})

test.each([
  ["the README's service", "the README's handler"],
  ["the install guide's INSERT", "the consume guide's first handler"],
  ["the deploy guide's INSERT", "the consume guide's first handler"],
  ["the write guide's service", "the consume guide's first handler"],
  ["the write guide's typed event", "the consume guide's first handler"],
  ["the write guide's service", "the consume guide's handler for failures"],
] as const)('an order from %s changes the stock once through %s', async (writer, consumer) => {
  await execute('UPDATE stock SET available = 100')
  const handler = (await runAs(stockSecret, handlers[consumer])) as library.SqsHandler

  await runAs(ordersSecret, writers[writer])
  const batch = await deliver()

  expect(batch.Records).toHaveLength(1)
  expect(await handler(batch)).toEqual({ batchItemFailures: [] })
  expect(await handler(batch)).toEqual({ batchItemFailures: [] })
  // Each example orders two books.
  expect((await execute('SELECT available FROM stock')).rows).toEqual([{ available: 98 }])
})
