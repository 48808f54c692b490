// Follows "Replace a `putEvents` call" from start to finish, using its code blocks.
import { execSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { describe, expect, test } from 'vitest'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { findCodeBlocks } from '../support/manual/code-blocks.js'
import { readServiceGrants, runProjectTests } from '../support/manual/reader-project.js'
import { buildAppModule, createShopStack } from '../support/manual/shop-stack.js'
import { readSections } from '../support/procedures/manual.js'

const sections = readSections()
const getCodeBlocks = (section: string) => findCodeBlocks(sections.get(section)!)
const getGuideBlocks = (heading: string) => getCodeBlocks(`guide/replace-a-publish-call.md#${heading}`)
const [client = ''] = getGuideBlocks("1. Disable the SDK's retries")
const [queueService = ''] = getGuideBlocks('2. Write the event in your transaction')
const grants = readServiceGrants()
const [, connectService = ''] = getGuideBlocks('4. Add the outbox to your stack')
const [putEvents = '', writeEvents = '', outboxStack = ''] = getGuideBlocks('Replace a `putEvents` call')
const [consumer = ''] = getGuideBlocks('A rule that invokes Lambda')
const [failureStack = ''] = getGuideBlocks('Add a failure destination')
const [testSetup = ''] = getCodeBlocks('guide/test-your-service.md#In JavaScript or TypeScript')
const [rulesTest = ''] = getCodeBlocks('guide/test-your-service.md#Test your EventBridge rules')
const [createInbox = '', inboxGrants = ''] = getCodeBlocks('guide/plain-sql.md#Create the inbox')

const folder = createSuiteFolder()
const stack = createShopStack(folder, outboxStack + connectService + failureStack)

const HANDLER_TEST = `
  test('the handler skips only duplicates', async () => {
    await owner.query('CREATE TABLE shipments (order_id integer); GRANT INSERT ON shipments TO shop_orders')
    await owner.query(readFileSync('inbox.sql', 'utf8'))
    await owner.query(readFileSync('inbox-grants.sql', 'utf8'))
    const { handler } = await import('./shipping.js')
    const shipping = await addRule('shipping', { 'detail-type': ['Order Placed'] })

    await placeOrder({ id: 43, sku: 'pen' })
    await stack.invoke('relay')
    const [event] = await shipping()
    const readShipments = async () => (await owner.query('SELECT order_id FROM shipments')).rows

    await handler(event)
    await handler(event)
    assert.deepEqual(await readShipments(), [{ order_id: 43 }])

    // A different event with the same payload isn't a duplicate.
    await handler({ ...event, resources: [crypto.randomUUID()] })
    assert.equal((await readShipments()).length, 2)
  })
`

const CLI = `"${process.execPath}" dist/esm/bin/outbox.js`
const printCommand = `${createInbox.trim().replace('npx --no-install aurora-outbox-relay', CLI)} --print`
const guideFiles = {
  'app.js': buildAppModule(stack),
  'add-rule.mjs': readFileSync('examples/javascript/add-rule.mjs', 'utf8'),
  'database.js': client,
  'orders.js': replaceOnce(queueService, /await outbox\.write\([^]*?\]\)/, writeEvents),
  'grants.sql': grants,
  'shipping.js': consumer,
  'inbox.sql': execSync(printCommand, { encoding: 'utf8' }),
  'inbox-grants.sql': inboxGrants.replaceAll('my_consumer', 'shop_orders'),
  // Without the local stack's own inbox, the handler depends on the guide's migration.
  'orders.test.js': replaceOnce(testSetup, 'relays: 0', "relays: 0, inbox: 'off'") + rulesTest + HANDLER_TEST,
}

/** Throws if the guide no longer has the text, so that a variant can't silently test the original. */
function replaceOnce(code: string, text: string | RegExp, replacement: string): string {
  const changed = code.replace(text, () => replacement)
  if (changed === code) {
    throw new Error(`the guide's code doesn't contain ${String(text)}`)
  }
  return changed
}

test("the guide's service sends the same events as before, and its handler applies each one once", async () => {
  const moreTests = `
    const { handler } = await import('./shipping.js')
    const countShipments = async (id) => (await owner.query('SELECT FROM shipments WHERE order_id = $1', [id])).rowCount
    const deliver = async (receive) => stack.invoke('relay').then(receive)

    test('both ways send the same events', async () => {
      const { EventBridge } = await import('@aws-sdk/client-eventbridge')
      const eventBridge = new EventBridge()
      const receive = await addRule('all', { source: [{ prefix: 'shop.' }] })
      const summarize = (events) => events.map((event) => [event.source, event['detail-type'], event.detail]).sort()
      const order = { id: 44, sku: 'Bücher "A" 📚' }
      ${putEvents.replaceAll("EventBusName: 'shop'", "EventBusName: 'bus'")}
      const old = await receive()
      await placeOrder(order)

      assert.equal(old.length, 2)
      assert.deepEqual(summarize(await deliver(receive)), summarize(old))
      await assert.rejects(handler(old[0]), /id must be a string/)
    })

    test('different events whose payloads have the same id are both handled', async () => {
      const receive = await addRule('same-id', { detail: { id: [45] } })
      await owner.query(\`INSERT INTO outbox.events (event_type, payload) SELECT 'Order Placed', '{"id": 45}' FROM generate_series(1, 2)\`)

      for (const event of await deliver(receive)) await handler(event, { getRemainingTimeInMillis: () => 30_000 })

      assert.equal(await countShipments(45), 2)
    })

    test('a replay is handled only with --again, and only once', async () => {
      const { execFile } = await import('node:child_process')
      const { promisify } = await import('node:util')
      const receive = await addRule('replays', { detail: { id: [46] } })
      await placeOrder({ id: 46, sku: 'pen' })
      const [original] = await deliver(receive)
      await handler(original)
      const replay = async (...flags) => {
        const cli = 'node_modules/aurora-outbox-relay/dist/esm/bin/outbox.js'
        const args = [cli, 'replay', '--id', original.resources[0], '--destination', 'bus', '--reason', 'test', ...flags]
        await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...stack.environment } })
        const [event] = await deliver(receive)
        await handler(event)
        await handler(event)
      }

      await replay()
      assert.equal(await countShipments(46), 1)
      await replay('--again')
      assert.equal(await countShipments(46), 2)
    })
  `

  const report = await runProjectTests(folder, {
    ...guideFiles,
    'orders.test.js': guideFiles['orders.test.js'] + moreTests,
  })

  expect(report).toMatch(/^# pass 5\n# fail 0$/m)
})

describe("the guide's tests pass", () => {
  test('with the cloudevents format', async () => {
    const tests = replaceOnce(
      guideFiles['orders.test.js'],
      'resources: [crypto.randomUUID()]',
      'detail: { ...event.detail, id: crypto.randomUUID() }',
    )
    const detailConsumer = replaceOnce(consumer, 'inbox.handle(ids,', 'inbox.handle(event.detail,')

    const report = await runProjectTests(folder, {
      ...guideFiles,
      'app.js': buildAppModule(createShopStack(folder, replaceOnce(outboxStack, "format: 'raw',", ''))),
      // The first test's patterns and assertions describe raw events.
      'orders.test.js': replaceOnce(tests, "test('each rule", "test.skip('each rule"),
      'shipping.js': replaceOnce(detailConsumer, 'event.detail.id', 'event.detail.data.id'),
    })

    expect(report).toMatch(/^# pass 1\n# fail 0$/m)
  })

  test("with a subclass of the service's own Data API client", async () => {
    const subclass = `
      import { RDSDataClient } from '@aws-sdk/client-rds-data'
      class ShopClient extends RDSDataClient {}
      export const client = new ShopClient({ maxAttempts: 1 })
      export const database = createDataApiDatabase(connection)
    `

    const report = await runProjectTests(folder, {
      ...guideFiles,
      'database.js': replaceOnce(client, /export const client[^]*/, subclass),
      'orders.test.js': testSetup + rulesTest,
    })

    expect(report).toMatch(/^# pass 1\n# fail 0$/m)
  })
})

describe("the guide's stack", () => {
  const template = Template.fromStack(stack)

  test('reuses the bus and configures both event sources without warnings', () => {
    const functions = JSON.stringify(template.findResources('AWS::Lambda::Function')).replaceAll('\\', '')

    template.resourceCountIs('AWS::Events::EventBus', 1)
    expect(functions).toContain('"format":"raw","sourceByType":{"Invoice Sent":"shop.billing"}')
    expect(functions).toContain('"OUTBOX_SOURCE":"shop.orders"')
    expect(Annotations.fromStack(stack).findWarning('*', Match.anyValue())).toEqual([])
  })

  test("updates the service after the outbox's migration", () => {
    const functions = template.findResources('AWS::Lambda::Function')
    const [, orderService] = Object.entries(functions).find(([id]) => id.startsWith('Orders'))!

    expect(orderService['DependsOn']).toContainEqual(expect.stringMatching(/^OutboxMigration/))
  })

  test("keeps the function's and the rule's failed events in a queue that has an alarm", () => {
    const failedEvents = (attribute: string) => ({
      'Fn::GetAtt': [Match.stringLikeRegexp('^ShippingFailures'), attribute],
    })

    template.hasResourceProperties('AWS::Lambda::EventInvokeConfig', {
      FunctionName: { Ref: Match.stringLikeRegexp('^ShippingFunction') },
      DestinationConfig: { OnFailure: { Destination: failedEvents('Arn') } },
    })
    template.hasResourceProperties('AWS::Events::Rule', {
      Targets: [Match.objectLike({ DeadLetterConfig: { Arn: failedEvents('Arn') } })],
    })
    template.hasResourceProperties('AWS::CloudWatch::Alarm', {
      Dimensions: [{ Name: 'QueueName', Value: failedEvents('QueueName') }],
    })
  })
})
