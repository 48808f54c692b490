// Repairs a real consumer on the local stack, using only the console.
import pg from 'pg'
import type { Page } from 'playwright-core'
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { createDataApiDatabase, createInbox, sqsHandler } from '../../../src/client/drivers/data-api.js'
import type { ReceivedEvent } from '../../../src/core/model/received-event.js'
import { startLocalConsumer } from '../../../src/local/consumer/consumer.js'
import { startLocalStack } from '../../../src/local/stack.js'
import { writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import { accessibilityErrors, startBrowser } from '../../support/console/browser.js'
import { consolePage } from '../../support/console/console-page.js'

const config = {
  destinations: { stock: { type: 'sqs', create: { order: 'fifo' } } },
  routes: [{ eventType: '*', to: 'stock' }],
} as const
const [stack, browser] = await Promise.all([startLocalStack({ port: 0, relays: 0, config }), startBrowser()])
const client = new pg.Client(stack.description.databaseUrl)
await client.connect()

/** The handler throws these errors, by the label in the event's payload. */
const errors = new Map<string, Error>()
const applied: string[] = []

function apply({ data }: ReceivedEvent): Promise<unknown> {
  const { label } = data as { label: string }
  const error = errors.get(label)
  return error === undefined ? Promise.resolve(applied.push(label)) : Promise.reject(error)
}

for (const [name, value] of Object.entries(stack.environment)) {
  vi.stubEnv(name, value)
}
const inbox = createInbox({ consumer: 'stock', database: createDataApiDatabase() })
const handler = sqsHandler(inbox, { '*': apply }, () => undefined)
const consumer = await startLocalConsumer({ name: 'stock', from: 'stock', handler, maxReceiveCount: 2 })

let page: Page
beforeEach(async () => {
  applied.length = 0
  page = await (await browser.newContext()).newPage()
})
afterEach(() => page.context().close())

afterAll(async () => {
  await Promise.all([browser.close(), consumer.stop(), client.end()])
  await stack.stop()
  vi.unstubAllEnvs()
})

const consoleUrl = `${stack.description.endpoint}/_local/console/`
const open = (hash: string) => page.goto(consoleUrl + hash)
const click = (name: string | RegExp) => page.getByRole('button', { name }).click()
const follow = (name: string | RegExp) => page.getByRole('link', { name }).first().click()
const expectVisible = (text: string | RegExp) => page.getByText(text).first().waitFor()
const count = async (rows: string) => (await client.query(`SELECT FROM ${rows}`)).rowCount

/** Delivers events, and waits until the consumer has applied each one or it's a dead letter. A label starts with its key. */
async function publish(...labels: string[]): Promise<void> {
  await client.query(
    `INSERT INTO outbox.events (event_type, ordering_key, payload)
     SELECT 'Placed', left(label, -1), json_build_object('label', label) FROM unnest($1::text[]) AS label`,
    [labels],
  )
  await stack.invoke('relay')

  const unsettled = `outbox.events e
    WHERE NOT EXISTS (SELECT FROM outbox.consumer_failures f WHERE f.event_id = e.id AND f.gave_up)
      AND NOT EXISTS (SELECT FROM outbox.inbox_events i WHERE i.event_id = e.id::text)`
  await expect.poll(() => count(unsettled)).toBe(0)

  const readQueues = async () =>
    (await consolePage(consoleUrl).call('previewConsumerRetry', { consumer: 'stock' })).answer
  await expect.poll(readQueues).toMatchObject({ deadLetters: errors.size })
}

async function confirm(label: string): Promise<void> {
  await page.getByLabel('Reason', { exact: true }).fill('a test')
  await click(label)
}

test('an operator finds the cause of failures, discards one group and retries the rest', async () => {
  const invalid = new RangeError('no stock for Ada')
  errors.set('a1', invalid).set('b1', invalid).set('c1', new TypeError('a bug'))
  await publish('a1', 'b1', 'c1', 'd1')

  // The card groups the failures, and shows no message.
  await open('#/')
  const card = page.getByRole('article').filter({ hasText: 'Consumer "stock" is failing' })
  expect(await card.innerText()).toMatch(/3 gave up[^]*RangeError at \w+\.test\.ts:\d+:\d+\s+–\s+2[^]*TypeError/)
  expect(await page.locator('.headline').getAttribute('class')).toContain('bad')
  expect(await accessibilityErrors(page)).toEqual([])

  // Lists and the event's page show the state. Only the audited payload view has the message.
  await follow('RangeError')
  await expectVisible('2 rows')
  await follow('Placed')
  await page.getByRole('heading', { name: /stock gave up attempt \d+: RangeError/ }).waitFor()
  expect(await page.content()).not.toContain('Ada')
  await click('Show payload and error messages')
  await expectVisible('RangeError: no stock for Ada')
  expect(await count("outbox.audit WHERE action = 'read'")).toBe(1)
  await open('#/events?status=delivered')
  await expect.poll(() => page.locator('.outcomes .state').allInnerTexts()).toHaveLength(4)
  expect(await page.locator('.outcomes').getByText('gave up').count()).toBe(3)

  // Discard one group.
  await open('#/')
  await click('Discard RangeError')
  await page.getByLabel('Type 2 to confirm').fill('2')
  await confirm('Discard 2 events')
  await expectVisible('2 events discarded. "stock" skips them at its next attempt')
  await click('Done')

  // The retry moves all three dead letters, and the consumer applies only the one that's left.
  errors.clear()
  await click('Retry all dead letters')
  await confirm('Retry 3 dead letters')
  await expectVisible('3 dead letters moved to the queue of "stock".')
  await expect.poll(() => applied).toEqual(['d1', 'c1'])
  await expect.poll(() => count("outbox.inbox_events WHERE replay_id = ''")).toBe(4)
  await click('Done')
  await page.getByRole('article', { name: 'stock' }).getByText('No failures').waitFor()

  await open('#/acts')
  await page.getByRole('row', { name: /Retry – a test dead letters of consumer stock/ }).waitFor()
  await page.getByRole('row', { name: /Discard 2 a test for consumer stock, RangeError at/ }).waitFor()
})

test('a retry that would reorder a key needs to be accepted, and an event can be discarded on its page', async () => {
  errors.set('k1', new TypeError('a bug')).set('m1', new RangeError('a test order'))
  await publish('k1', 'm1')
  await publish('k2')

  await open('#/consumer?name=stock&error=RangeError')
  await follow('Placed')
  await click('Discard for stock')
  await confirm('Discard 1 event')
  await click('Done')
  await expectVisible('Discarded for stock')

  errors.clear()
  await open('#/')
  await click('Retry all dead letters')
  await page.getByLabel('Reason', { exact: true }).fill('a test')
  await expectVisible(/could apply events out of order because later events with these keys have reached "stock": k\./)
  const submit = page.getByRole('button', { name: 'Retry 2 dead letters' })
  expect(await submit.isDisabled()).toBe(true)

  await page.getByLabel('Apply these events out of order').check()
  await submit.click()
  await expect.poll(() => applied).toEqual(['k2', 'k1'])
})

test('a declared consumer that records nothing requires action, and its card links to the waiting events', async () => {
  const database = createDataApiDatabase()
  const consumers = [{ name: 'email', types: [{ eventType: 'Paid', sinceMs: 0 }] }]
  await writeConsumerDeclaration(database, 'outbox', { installation: null, afterSeconds: 7200, consumers, removed: [] })
  onTestFinished(() => writeConsumerDeclaration(database, 'outbox', null))
  await client.query(`INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('Paid', 'p', '{}')`)
  await stack.invoke('relay')
  await client.query("UPDATE outbox.receipts SET at = at - interval '2 minutes' WHERE event_type = 'Paid'")

  await open('#/')
  await page.getByRole('heading', { name: 'Consumer "email" has stopped handling events' }).waitFor()
  expect(await page.locator('.headline').getAttribute('class')).toContain('bad')
  await follow('View the unhandled events')

  await page.getByRole('row', { name: /Paid .* email not handled yet/ }).waitFor()
})
