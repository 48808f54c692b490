// Runs the code blocks of replace-a-publish-call.md for a queue, and of the pages that build on its service.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { transformSync } from 'esbuild'
import { expect, test } from 'vitest'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { readSections } from '../support/procedures/manual.js'
import { findCodeBlocks } from '../support/manual/code-blocks.js'
import { createProject, readServiceGrants, runProjectTests } from '../support/manual/reader-project.js'
import { buildAppModule, createShopStack } from '../support/manual/shop-stack.js'

const sections = readSections()
const getCodeBlocks = (section: string) => findCodeBlocks(sections.get(section)!)
const getGuideBlocks = (heading: string) => getCodeBlocks(`guide/replace-a-publish-call.md#${heading}`)
const [sendMessage = ''] = getGuideBlocks('Replace a `sendMessage`, `publish` or `putEvents` call')
const [client = ''] = getGuideBlocks("1. Disable the SDK's retries")
const [queueService = ''] = getGuideBlocks('2. Write the event in your transaction')
const grants = readServiceGrants()
const queueStack = getGuideBlocks('4. Add the outbox to your stack').join('')
const queueTest = getCodeBlocks('guide/test-your-service.md#In JavaScript or TypeScript').join('')
const [consumer = ''] = getCodeBlocks('start/consume-events.md#Write the handler')
const [drizzleWrite = ''] = getCodeBlocks('guide/database-libraries.md#With Drizzle')
const [tracedWrite = ''] = getCodeBlocks('guide/tracing.md#Continue an X-Ray trace')
const [devScript = ''] = getCodeBlocks('reference/local-stack.md#Run your consumer')

const run = promisify(execFile)
const folder = createSuiteFolder()
const appModule = buildAppModule(createShopStack(folder, queueStack))

/** Runs tests that connect as a service's user with the manual's grant, and returns the report. */
function runAsService(tests: string, files: Record<string, string>): Promise<string> {
  expect(tests).toContain('stack.createUser')
  return runProjectTests(folder, {
    'app.js': appModule,
    'database.js': client,
    'grants.sql': grants,
    'orders.test.js': tests,
    ...files,
  })
}

test("the sendMessage guide's stack reuses the queue in raw format and adds a message age alarm without warnings", () => {
  const stack = createShopStack(folder, queueStack)
  const template = Template.fromStack(stack)

  expect(template.toJSON().Resources).toMatchObject(
    Template.fromStack(createShopStack(folder, '')).findResources('AWS::SQS::Queue'),
  )
  expect(JSON.stringify(template.findResources('AWS::Lambda::Function'))).toContain(String.raw`\"format\":\"raw\"`)
  expect(Annotations.fromStack(stack).findWarning('*', Match.anyValue())).toEqual([])

  const [subscription] = Object.values(
    template.findResources('AWS::SNS::Subscription', { Properties: { Protocol: 'email' } }),
  )
  template.hasResourceProperties('AWS::CloudWatch::Alarm', {
    MetricName: 'ApproximateAgeOfOldestMessage',
    Dimensions: [{ Name: 'QueueName', Value: { 'Fn::GetAtt': [Match.stringLikeRegexp('^Shipping'), 'QueueName'] } }],
    AlarmActions: [(subscription!['Properties'] as { TopicArn: unknown }).TopicArn],
  })
})

test("the sendMessage guide's stack updates the service after the outbox's migration", () => {
  const functions = Template.fromStack(createShopStack(folder, queueStack)).findResources('AWS::Lambda::Function')
  const [, service] = Object.entries(functions).find(([id]) => id.startsWith('Orders'))!

  expect(service['DependsOn']).toContainEqual(expect.stringMatching(/^OutboxMigration/))
})

test("the sendMessage guide's service sends the same body through the outbox with only the documented grants", async () => {
  const comparison = `
    test('both ways send the same body', async () => {
      const { SQSClient, SendMessageCommand } = await import('@aws-sdk/client-sqs')
      const sqs = new SQSClient(), QueueUrl = process.env.QUEUE_URL_SHIPPING, order = { id: 43, sku: 'Bücher "A" 📚', prices: [19.9] }
      ${sendMessage}
      await placeOrder(order)
      await stack.invoke('relay')
      const [old, event] = (await stack.receive('shipping')).Records
      assert.equal(event.body, old.body)
    })
  `

  expect(await runAsService(queueTest + comparison, { 'orders.js': queueService })).toMatch(/^# pass 2\n# fail 0$/m)
})

test("the sendMessage guide's service stores an order only with its event, and an inbox handles the event once", async () => {
  const moreTests = `
    const query = async (sql) => (await owner.query(sql)).rows
    const count = async (id) => (await query(\`SELECT
      (SELECT count(*) FROM orders WHERE id = \${id})::int AS orders,
      (SELECT count(*) FROM outbox.events WHERE aggregate_id = 'order-\${id}')::int AS events\`))[0]
    const failOnce = (operation, fault) => stack.faults.set({ rules: [{ service: 'rds-data', operation, times: 1, fault }] })

    test('the migration runs again through the Data API, one line at a time', async () => {
      const { createDataApiDatabase } = await import('aurora-outbox-relay/data-api')
      for (const sql of readFileSync('grants.sql', 'utf8').trim().split('\\n')) {
        await createDataApiDatabase().execute({ sql, repeatable: true })
      }
    })

    test('an invalid event rolls back the order', async () => {
      await assert.rejects(placeOrder({ id: 50, sku: 'book', note: 'x'.repeat(1_000_001) }), /payload/)
      assert.deepEqual(await count(50), { orders: 0, events: 0 })
    })

    test('a statement is not sent again after a lost response', async () => {
      failOnce('ExecuteStatement', { kind: 'drop-reply' })
      await assert.rejects(placeOrder({ id: 51, sku: 'book' }), (error) => !/duplicate key/.test(error.message))
      assert.deepEqual(await count(51), { orders: 0, events: 0 })
    })

    test('a throttled call is retried', async () => {
      failOnce('ExecuteStatement', { kind: 'throttle' })
      await placeOrder({ id: 52, sku: 'pen', quantity: 2 })
      assert.deepEqual(await count(52), { orders: 1, events: 1 })
    })

    test('the consumer skips a duplicate', async () => {
      process.env.OUTBOX_SECRET_ARN = await stack.createUser({ role: 'shop_stock', inbox: true })
      await query("CREATE TABLE stock AS SELECT 'pen' AS sku, 10 AS available; GRANT SELECT, UPDATE ON stock TO shop_stock")
      const { handler } = await import('./stock.js')
      await stack.invoke('relay')
      const batch = await stack.receive('shipping')

      assert.deepEqual(await handler(batch), { batchItemFailures: [] })
      assert.deepEqual(await handler(batch), { batchItemFailures: [] })
      assert.deepEqual(await query('SELECT available FROM stock'), [{ available: 8 }])
    })
  `

  const report = await runAsService(queueTest + moreTests, { 'orders.js': queueService, 'stock.js': consumer })

  expect(report).toMatch(/^# pass 6\n# fail 0$/m)
})

test('the ORM and X-Ray examples in the guides write the expected events', async () => {
  const ormService = transformSync(drizzleWrite, { loader: 'ts' }).code
  const ormDatabase = `
    import { drizzle } from 'drizzle-orm/node-postgres'
    import { integer, pgTable, text } from 'drizzle-orm/pg-core'
    export const db = drizzle(process.env.DATABASE_URL), orders = pgTable('orders', { id: integer(), sku: text() })
  `
  const moreTests = `
    test('the ORM writes an event', async () => {
      const orm = await import('./orm.js')
      const { db } = await import('./db.js')
      await orm.placeOrder({ id: 44, sku: 'pen' }).finally(() => db.$client.end())
      await stack.invoke('relay')
      assert.deepEqual((await stack.receive('shipping')).Records.map(({ body }) => body), ['{"id":44,"sku":"pen"}'])
    })

    test('the trace is stored if there is one', async () => {
      const { createDataApiDatabase, createOutbox } = await import('aurora-outbox-relay/data-api')
      const owner = createDataApiDatabase(), outbox = createOutbox()
      await owner.execute({ sql: 'DELETE FROM outbox.events', repeatable: true })
      const write = () => owner.transaction(async (tx) => { ${tracedWrite} })
      const root = (process.env._X_AMZN_TRACE_ID = 'Root=1-67891233-abcdef012345678912345678')
      await write()
      delete process.env._X_AMZN_TRACE_ID
      await write()
      const sql = "SELECT CAST(headers AS json) ->> 'X-Amzn-Trace-Id' AS trace FROM outbox.events WHERE event_type = 'OrderPlaced' ORDER BY 1"
      assert.deepEqual((await owner.execute({ sql, repeatable: true })).rows.map(({ trace }) => trace), [root, null])
    })
  `

  const report = await runAsService(queueTest + moreTests, {
    'orders.js': queueService,
    'orm.js': ormService,
    'db.js': ormDatabase,
  })

  expect(report).toMatch(/^# pass 3\n# fail 0$/m)
})

test('the documented dev.ts script reports a missing local stack when run in a CommonJS project', async () => {
  const cwd = createProject(folder, {
    'package.json': '{}',
    'dev.ts': devScript,
    'src/stock.ts': 'export const handler = async () => {}',
  })

  const execution = run(path.resolve('node_modules/.bin/tsx'), ['dev.ts'], {
    cwd,
    env: { ...process.env, AWS_ENDPOINT_URL: '' },
  })

  await expect(execution).rejects.toThrow('must point to a local stack')
})
