// No relay runs here, so each test controls the state of every event.
import { randomUUID } from 'node:crypto'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { startConsole } from '../../../src/console/server.js'
import type { Outcome } from '../../../src/core/model/outcome.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { SqlDatabase, SqlResult } from '../../../src/core/ports/index.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { setPaused } from '../../../src/store/actions/pause.js'
import { copyWith, startBrowser } from '../../support/console/browser.js'
import { delivered, failed, retryAfter, startQueueRig } from '../../support/database/queue-rig.js'

const HOUR_MS = 3_600_000
const PHONE = { width: 360, height: 740 }
const LONG_NAME = 'order-notifications-for-the-european-fulfillment-partners'

const rig = await startQueueRig('shown_events')
const handle = openDatabase({ kind: 'direct', url: rig.url })

/** Lets a test delay or fail the console's statements. */
type Interceptor = (sql: string, execute: () => Promise<SqlResult>) => Promise<SqlResult>
let intercept: Interceptor | null = null
const database: SqlDatabase = {
  serverVersion: (options) => handle.serverVersion(options),
  begin: (options) => handle.begin(options),
  execute: (statement, options) => {
    const execute = () => handle.execute(statement, options)
    return intercept?.(statement.sql, execute) ?? execute()
  },
}

const server = await startConsole({ database, databaseName: 'shop', schema: 'outbox', actor: 'ann', mayWrite: true }, 0)
const browser: Browser = await startBrowser()
const signedIn = await browser.newContext()
await signedIn.request.get(server.address)
const storageState = await signedIn.storageState()
let page: Page

beforeEach(async () => {
  intercept = null
  await rig.clear(['a', 'b', LONG_NAME], [{ eventType: 'Order*', to: 'a' }])
  page = await browser.newPage({ storageState, permissions: ['clipboard-read', 'clipboard-write'] })
})
afterEach(() => page.close())

afterAll(async () => {
  await browser.close()
  await server.stop()
  await handle.close()
})

const open = (hash: string) => page.goto(new URL(hash, new URL('/', server.address)).href)
const click = (name: string | RegExp) => page.getByRole('button', { name }).click()
const expectVisible = (text: string | RegExp) => page.getByText(text).first().waitFor()
const findCard = (text: string) => page.getByRole('article').filter({ hasText: text })
/** Keeps a page's counts as they were loaded, however long the test takes. Call it before opening the page. */
const disableAutoRefresh = () => page.addInitScript('window.setInterval = () => 0')
const readDialog = () => page.getByRole('dialog').innerText()
const readRowIds = () => page.locator('table.events th .id').allInnerTexts()
const readQueuedIds = async () =>
  (await rig.query<{ id: string }>('SELECT event_id AS id FROM outbox.queue ORDER BY seq')).map(({ id }) => id)
const countAuditEntries = async () => (await rig.query('SELECT 1 FROM outbox.audit')).length

const changePause = (action: 'pause' | 'resume', destination: string, reason = 'upkeep') =>
  setPaused(rig.executor, 'outbox', { action, destination, actor: 'bob', reason, request: randomUUID() })

const failWith = (errorCode: string): Outcome => ({ kind: 'failed', charge: true, errorCode, error: 'x' })

async function writeSettled(count: number, outcome: Outcome, key: string | null = null): Promise<string[]> {
  const ids = await rig.write('OrderPlaced', key, count)
  await rig.settle('a', await rig.claim('a'), outcome)
  return ids
}

/** Fills in the open dialog and submits it. */
async function confirm(typedCount?: number): Promise<void> {
  await page.getByLabel('Reason', { exact: true }).fill('a test')
  if (typedCount !== undefined) {
    await page.getByLabel(`Type ${typedCount} to confirm`).fill(String(typedCount))
  }
  await page.keyboard.press('Enter')
}

/** Returns a promise that a test can wait on, and a function that resolves it. */
function createGate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let openGate = (): void => undefined
  const opened = new Promise<void>((resolve) => (openGate = resolve))
  onTestFinished(openGate)
  return { opened, open: openGate }
}

describe('an action changes only the events that were shown', () => {
  test.each([1, 2])("a card's Discard takes its %i failed events but not an acknowledged one", async (count) => {
    const invalid = failWith('InvalidMessageContents')
    const acknowledged = await writeSettled(1, invalid)
    await rig.act('acknowledge', { ids: acknowledged })
    await writeSettled(count, invalid)

    await disableAutoRefresh()
    await open('#/')
    await expectVisible(`${count} failed event`)
    const later = await writeSettled(1, invalid)
    await findCard('InvalidMessageContents').getByRole('button', { name: 'Discard' }).click()
    await confirm(count === 1 ? undefined : count)

    await expectVisible(`${count} discarded`)
    expect(await readQueuedIds()).toEqual([...acknowledged, ...later])
  })

  test("a card's Reroute lists its types, and leaves acknowledged and scheduled events", async () => {
    await rig.act('acknowledge', { ids: await rig.write('Old', null, 4) })
    await rig.write('Later', null, 3, { inMs: HOUR_MS })
    const shownIds = [...(await rig.write('Voucher')), ...(await rig.write('Bonus'))]

    await open('#/')
    await findCard('No route').getByRole('button', { name: 'Reroute' }).click()
    await page.getByRole('combobox').selectOption('b')
    await expectVisible('Types: Bonus, Voucher')
    expect(await readDialog()).toMatch(/4 acknowledged events[^]*3 scheduled events[^]*--unacknowledged/)
    await confirm()

    await expectVisible('2 rerouted')
    const moved = await rig.query("SELECT event_id AS id FROM outbox.queue WHERE destination = 'b' ORDER BY seq")
    expect(moved).toEqual(shownIds.map((id) => ({ id })))
  })

  test('a dialog asks before it includes an event that was committed after the list was loaded', async () => {
    await rig.write('OrderPlaced', null, 2)
    const session = await rig.openSession()
    await session.query('BEGIN')
    await session.write('OrderPlaced')
    await disableAutoRefresh()
    await open('#/events?status=pending')
    await expectVisible('All 2 events:')
    await session.query('COMMIT')

    await click('Discard')

    await expectVisible('The page showed 2 events, but this action selects 3.')
    expect(await page.getByLabel('Reason', { exact: true }).count()).toBe(0)
    await click('Include all 3')
    await page.getByRole('button', { name: 'Discard 3 events' }).waitFor()
  })

  test("an outage's card says that Retry takes only its failed events", async () => {
    await writeSettled(2, failed)
    await rig.write('OrderPlaced', null, 3)
    const backoff = { openings: 0, durationMs: HOUR_MS, cause: 'unavailable', code: 'X', reason: 'x' } as const
    await rig.settle('a', await rig.claim('a'), retryAfter(0, false), backoff)

    await open('#/')
    await findCard('5 events').getByRole('button', { name: 'Retry 2 failed events' }).click()

    await expectVisible('Retry 2 events')
  })

  test('a relative time moves with each refresh, for both the list and its action', async () => {
    await writeSettled(4, delivered)
    await open('#/events?status=delivered&from=1h')
    await expectVisible('4 rows')

    // Date the deliveries just before the start of the period as of now, which is inside the period of the first load.
    await rig.query("UPDATE outbox.receipts SET at = now() - interval '1 hour 1 millisecond'")
    await writeSettled(2, delivered)
    await click('Refresh')
    await expectVisible('2 rows')
    await click('Replay…')

    await page.getByRole('button', { name: 'Replay 2 events' }).waitFor()
  })

  test('one click on Replay applies the filter that is being typed and previews its events', async () => {
    await writeSettled(4, delivered)
    await rig.query("UPDATE outbox.receipts SET at = at - interval '2 hours'")
    await writeSettled(2, delivered)
    await open('#/events?status=delivered')
    await expectVisible('6 rows')

    await page.getByLabel('From (UTC)', { exact: true }).fill('1h')
    await click('Replay…')

    await page.getByRole('button', { name: 'Replay 2 events' }).waitFor()
  })

  test('the list of a period includes the replayed events that Replay selects', async () => {
    await writeSettled(8, delivered)
    await rig.query("UPDATE outbox.receipts SET at = at - interval '30 minutes'")
    await rig.act('replay', { fromMs: 0 })
    await rig.settle('a', await rig.claim('a'), delivered)

    await open('#/events?status=delivered&from=1h&until=20m')
    await expectVisible('8 rows')
    await expectVisible('Some of these events were replayed')
    await click('Replay…')

    await page.getByRole('button', { name: 'Replay 8 events' }).waitFor()
  })

  test('Resume leaves a pause that replaced the displayed one until it is confirmed again', async () => {
    await changePause('pause', 'a')
    await rig.query("UPDATE outbox.audit SET at = at - interval '1 minute'")
    await open('#/')
    await click('Resume a')

    await changePause('resume', 'a')
    await changePause('pause', 'a', 'wrong prices')
    await confirm()

    await expectVisible('The pause has changed')
    expect(await readDialog()).toContain('wrong prices')
    expect(await countAuditEntries()).toBe(3)

    await page.getByRole('dialog').getByRole('button', { name: 'Resume a' }).click()
    await page.getByRole('button', { name: 'Pause a' }).waitFor()
    await expect.poll(() => page.evaluate('document.activeElement === document.body')).toBe(false)
  })

  test('an erasure does not start if its matches have changed since the preview', async () => {
    await rig.write('OrderPlaced', 'customer-1')
    await open('#/erase')
    await page.getByLabel('Erase by').selectOption('orderingKey')
    await page.getByRole('textbox', { name: 'Ordering key' }).fill('customer-1')
    await click('Preview')
    await expectVisible('1 never delivered')

    await rig.write('OrderPlaced', 'customer-1')
    await confirm()

    await expectVisible('matching events changed after the preview, so nothing was erased')
    expect(await readQueuedIds()).toHaveLength(2)
  })
})

describe('an erasure', () => {
  async function start(events: number): Promise<void> {
    await rig.write('OrderPlaced', 'customer-1', events)
    await open('#/erase')
    await page.getByLabel('Erase by').selectOption('orderingKey')
    await page.getByRole('textbox', { name: 'Ordering key' }).fill('customer-1')
    await click('Preview')
    await page.getByLabel('Reason', { exact: true }).fill('a test')
    await page.getByLabel(`Type ${events} to confirm`).fill(events.toLocaleString('en'))
    await click('Erase permanently')
  }

  test('accepts a count with a separator, and finishes after the user opens another page', async () => {
    const gate = createGate()
    await page.route('**/api/erase', (route) => gate.opened.then(() => route.continue()))
    await start(1001)

    await open('#/acts')
    await page.locator('h1', { hasText: 'Audit log' }).waitFor()
    gate.open()

    await expect.poll(readQueuedIds, { timeout: 60_000 }).toEqual([])
  })

  test('by key suggests a search by text when it ends', async () => {
    await start(2)

    await expectVisible('To find them, erase by “Text in the event”.')
  })
})

describe("an action's result", () => {
  const lostResponse = () => new SqlError('ambiguous', 'the response was lost', { errorName: 'TimeoutError' })
  const isAction = (sql: string) => /\.(act|replay)\(/.test(sql)

  /** Each function loses the response to every action after it takes effect. */
  const losses: Readonly<Record<string, () => unknown>> = {
    'the database': () => {
      intercept = async (sql, execute) => {
        const result = await execute()
        return isAction(sql) ? Promise.reject(lostResponse()) : result
      }
    },
    'the database, which then stops responding': () => {
      intercept = async (sql, execute) => {
        const result = await execute()
        if (!isAction(sql)) {
          return result
        }
        intercept = () => Promise.reject(new SqlError('not-executed', 'connection refused', { errorName: 'Error' }))
        throw lostResponse()
      }
    },
    'the browser, once': () =>
      page.route('**/api/act', (route) => route.fetch().then(() => route.abort()), { times: 1 }),
    'the browser, every time': () => page.route('**/api/act', (route) => route.fetch().then(() => route.abort())),
  }

  test.each([
    ['Discard', 'the database', '3 discarded'],
    ['Replay', 'the database, which then stops responding', 'The outcome is unknown'],
    ['Replay', 'the browser, once', '3 queued for replay'],
    ['Discard', 'the browser, every time', 'The outcome is unknown'],
  ])('for a %s whose response is lost in %s is "%s"', async (action, place, result) => {
    await writeSettled(3, action === 'Discard' ? failed : delivered)
    await open(`#/events?status=${action === 'Discard' ? 'failed' : 'delivered'}`)
    await click(action)
    await losses[place]?.()

    await confirm(3)

    await expectVisible(result)
    expect(await readDialog()).not.toMatch(/Nothing was changed|left unchanged/)
    expect(await rig.query('SELECT events FROM outbox.audit')).toEqual([{ events: 3 }])
  })

  test.each([
    ['Retry', 'a'],
    ['Reroute', 'b'],
  ])('for a %s says that the events wait for the paused destination', async (action, destination) => {
    await writeSettled(2, failed)
    await changePause('pause', destination)
    await open('#/events?status=failed')
    await click(action)
    if (action === 'Reroute') {
      await page.getByRole('dialog').getByRole('combobox').selectOption(destination)
    }

    await confirm()

    await expectVisible(`"${destination}" is paused, so its events wait until it is resumed.`)
    expect(await readDialog()).not.toContain('Delivery continues')
  })

  test('for a reroute says that scheduled events wait until they are due', async () => {
    await rig.write('OrderPlaced', null, 2, { inMs: HOUR_MS })
    await open('#/events?status=scheduled')
    await click('Reroute')
    await page.getByRole('dialog').getByRole('combobox').selectOption('b')

    await confirm()

    await expectVisible('2 rerouted: 2 scheduled')
    expect(await readDialog()).not.toContain('Delivery continues')
  })

  test.each(['Escape', 'Back'])('shows the number discarded so far after %s interrupts it', async (interruption) => {
    await rig.write('OrderPlaced', null, 1200)
    const gate = createGate()
    await page.route('**/api/act', (route) => gate.opened.then(() => route.continue()))
    await open('#/acts')
    await open('#/events?status=pending')
    await click('Discard')
    await confirm(1200)
    await expectVisible('0 of 1,200 events')

    if (interruption === 'Back') {
      await page.goBack()
      await page.locator('h1', { hasText: 'Audit log' }).waitFor()
    } else {
      await page.evaluate(
        "void document.querySelector('dialog').addEventListener('close', () => (window.isClosed = true))",
      )
      await page.keyboard.press('Escape')
      await page.waitForFunction('window.isClosed')
    }
    gate.open()

    // At the default rate of 3,000 events per minute, a batch has five seconds' worth.
    await expectVisible('250 discarded')
    expect(await readQueuedIds()).toHaveLength(950)
  })

  test.each([
    ['Pause', 'pause'],
    ['Show payload', 'payload'],
  ])('%s is busy until its response arrives, so a second click does nothing', async (label, name) => {
    const [id] = await rig.write('OrderPlaced')
    const gate = createGate()
    let calls = 0
    await page.route(`**/api/${name}`, async (route) => {
      calls++
      await gate.opened
      await route.continue()
    })

    await open(name === 'pause' ? '#/' : `#/event/${id}`)
    if (name === 'pause') {
      await click('Pause a')
      await page.getByLabel('Reason', { exact: true }).fill('a test')
    }
    const button = page.locator(name === 'pause' ? 'dialog' : 'main').getByRole('button', { name: label })
    await button.dblclick()

    expect(await button.isDisabled()).toBe(true)
    gate.open()
    await button.waitFor({ state: 'detached' })
    expect(calls).toBe(1)
  })
})

describe("a key's page", () => {
  test('lists events in delivery order, even if the third was written by the transaction that began first', async () => {
    const session = await rig.openSession()
    await session.query('BEGIN')
    const earlierIds = await rig.write('OrderPlaced', 'k', 2)
    const thirdIds = await session.write('OrderPlaced', 'k')
    await session.query('COMMIT')

    await open('#/key?destination=a&key=k')

    await expect.poll(readRowIds).toEqual([...earlierIds, ...thirdIds])
  })

  test.each([
    ['OrderPlaced', 'a', '"a" is paused'],
    ['Unknown', '', 'These events have no route'],
  ])('does not blame a waiting %s event at "%s", but says: %s', async (eventType, destination, cause) => {
    await changePause('pause', 'a')
    await rig.write(eventType, 'k', 2)

    await open(`#/key?destination=${destination}&key=k`)

    await page.getByRole('heading', { name: cause }).waitFor()
    expect(await page.locator('main').innerText()).not.toMatch(/blocks|Discard/)
  })

  test("is linked from a failed event's card and page, and offers actions although nothing else waits", async () => {
    await writeSettled(1, failed, 'k')

    await open('#/')
    const keyLink = page.getByRole('link', { name: 'View the ordering key' })
    expect(await keyLink.getAttribute('href')).toBe('#/key?destination=a&key=k')
    await page.getByRole('link', { name: 'View the event', exact: true }).click()
    await expectVisible('History')
    await keyLink.click()

    await expectVisible('blocks this key')
    await click('Discard')
    await confirm()
    await click('Done')
    await expectVisible('This key has no waiting')
    await expect.poll(() => page.evaluate('document.activeElement.tagName')).toBe('MAIN')
  })
})

describe('the overview', () => {
  const recordRelayRun = () =>
    rig.query(`INSERT INTO outbox.passes (id, kind, version, started_at, ended_at, totals)
      VALUES (gen_random_uuid(), 'relay', '1.0.0', now(), now(), '{}')`)

  test('says that a resumed destination is catching up, without demanding an action', async () => {
    await recordRelayRun()
    await changePause('pause', 'a')
    await rig.write('OrderPlaced', null, 20)
    await rig.query("UPDATE outbox.queue SET due_at = now() - interval '2 minutes'")

    await open('#/')
    await click('Resume a')
    await confirm()

    expect(await findCard('"a" is catching up after a pause').innerText()).toContain('recovers automatically')
    await page.getByRole('heading', { name: 'No action required' }).waitFor()
  })

  test('on a phone shows that its data is old while the database hangs, and says when it tries again', async () => {
    await page.setViewportSize(PHONE)
    await page.clock.install()
    await open('#/')
    await page.getByText('shop.outbox').waitFor({ state: 'attached' })

    const [called, failure] = [createGate(), createGate()]
    intercept = async () => {
      called.open()
      await failure.opened
      throw new SqlError('not-executed', 'connection refused', { errorName: 'Error' })
    }
    await click('Refresh')
    await called.opened
    await page.clock.runFor(6000)

    await page.getByRole('heading', { name: 'Waiting for the database' }).waitFor()
    await expectVisible('This data is stale.')

    failure.open()
    await expectVisible(/connection refused.* Auto-refresh is paused until .* UTC/i)
  })

  test('stops showing a green headline when a slow response pauses auto-refresh', async () => {
    await recordRelayRun()
    await page.clock.install()
    await open('#/')
    await page.getByRole('heading', { name: 'No backlog in the outbox' }).waitFor()
    await page.route('**/api/now', (route) => page.clock.runFor(7000).then(() => route.continue()), { times: 1 })
    await Promise.all([page.waitForResponse('**/api/now'), click('Refresh')])
    await page.getByRole('heading', { name: /No backlog|out of date/ }).waitFor()

    await page.clock.runFor(10_000)

    await page.getByRole('heading', { name: 'This overview is out of date' }).waitFor()
    await expectVisible(/The last refresh was slow. Auto-refresh is paused until .* UTC/)
  })

  test('keeps the error and the steps of a destination that is paused by keyboard, and returns the focus', async () => {
    const missing = {
      kind: 'retry',
      charge: false,
      delayMs: 0,
      errorCode: 'ResourceNotFoundException',
      error: 'no bus',
    } as const
    await writeSettled(2, missing)
    await open('#/')
    await page.getByRole('button', { name: 'Pause a' }).press('Enter')

    await confirm()

    expect(await findCard('"a" is paused after ResourceNotFoundException').innerText()).toMatch(
      /no bus[^]*replay the events[^]*create[^]*Subscribe its consumers before you resume it/,
    )
    await expect.poll(() => page.evaluate('document.activeElement.ariaLabel')).toBe('Resume a')
    await page.keyboard.press('Enter')
    await page.getByRole('dialog').getByText('Subscribe its consumers').waitFor()
  })

  test("fits a long destination name into a phone's Resume button", async () => {
    await changePause('pause', LONG_NAME)
    await page.setViewportSize(PHONE)
    await open('#/')
    await click(`Resume ${LONG_NAME}`)

    await page.getByRole('dialog').waitFor()
    const button = "document.querySelector('dialog [type=submit]')"
    expect(await page.evaluate(`${button}.scrollWidth - ${button}.clientWidth`)).toBe(0)
  })
})

describe('a list', () => {
  test('reaches every event by paging, and Back returns to the same place', async () => {
    const ids = await rig.write('OrderPlaced', null, 230)
    const goToNextPage = () => page.getByRole('link', { name: 'Next page' }).click()

    await open('#/events')
    await expect.poll(readRowIds).toEqual(ids.slice(0, 100))
    await goToNextPage()
    await expect.poll(readRowIds).toEqual(ids.slice(100, 200))

    const link = page.getByRole('rowheader').nth(70).getByRole('link')
    // Read the position during the click because the counts can still arrive and move the list until then.
    await page.evaluate("addEventListener('click', () => (window.clickedY = scrollY), { capture: true })")
    await link.click()
    await expectVisible('History')
    const scrollY = await page.evaluate('window.clickedY')
    expect(scrollY).toBeGreaterThan(0)
    await page.goBack()
    await expect.poll(readRowIds).toEqual(ids.slice(100, 200))
    await expect.poll(() => page.evaluate('scrollY')).toBe(scrollY)

    await goToNextPage()
    await expect.poll(readRowIds).toEqual(ids.slice(200))
    expect(await page.getByRole('link', { name: 'Next page' }).count()).toBe(0)
    await expectVisible('rows 201 to 230 of 230')

    await page.getByRole('link', { name: 'Previous page' }).click()
    await expect.poll(readRowIds).toEqual(ids.slice(100, 200))
  })

  test('that is empty points to the matches in another tab', async () => {
    const ids = await writeSettled(1, delivered, 'order-42')
    await open('#/events?key=order-42')

    await page.getByRole('link', { name: 'View all matching events' }).click()

    await expect.poll(readRowIds).toEqual(ids)
  })

  test('accepts multiple types, and its copied command has a fixed period', async () => {
    const ids = [...(await rig.write('OrderPaid')), ...(await rig.write('OrderShipped'))]
    await rig.write('OrderPlaced')
    await open('#/events?written-from=15m')

    await page.getByLabel('Type', { exact: true }).fill('OrderPaid, OrderShipped')
    await page.keyboard.press('Tab')

    await expect.poll(readRowIds).toEqual(ids)
    expect(await copyWith(page, 'Copy command')).toMatch(/written-from=20\d\d-[^&]*Z&type=OrderPaid&type=OrderShipped/)
  })

  test('shows a type that contains a comma in quotes, and keeps it whole when another type is added', async () => {
    const qualifiedType = 'Shop.OrderPaid, Shop.Contracts'
    const ids = [...(await rig.write(qualifiedType)), ...(await rig.write('OrderShipped'))]
    await rig.write('Shop.OrderPaid')
    await open(`#/events?type=${encodeURIComponent(qualifiedType)}`)
    const field = page.getByLabel('Type', { exact: true })
    const shownText = await field.inputValue()

    await field.fill(`${shownText}, OrderShipped`)
    await page.keyboard.press('Tab')

    await expect.poll(readRowIds).toEqual(ids)
    expect(shownText).toBe('"Shop.OrderPaid, Shop.Contracts"')
  })

  test("of actions shows an action's batches as one entry that links to all of its events", async () => {
    const ids = await rig.write('OrderPlaced', null, 3)
    const filter = { writtenUntilMs: Date.now() + 1000 }
    await rig.act('discard', filter, { maxRows: 2 })
    await rig.act('discard', filter, { maxRows: 2 })

    await open('#/acts')
    await page
      .getByRole('row', { name: /Discard 3 2 batches/ })
      .getByRole('link')
      .click()

    await expect.poll(readRowIds).toEqual(ids)
  })

  test("pages through the audit log and an entry's events", async () => {
    const ids = await rig.write('OrderPlaced', null, 120)
    await rig.act('discard', {}, { maxRows: 120 })
    await rig.query(
      "SELECT outbox.set_paused('b', n % 2 = 1, 'bob', 'upkeep', gen_random_uuid()) FROM generate_series(1, 100) n",
    )

    await open('#/acts')
    await page.getByRole('link', { name: 'Next page' }).click()
    await page.getByRole('link', { name: 'all', exact: true }).click()
    await expect.poll(readRowIds).toEqual(ids.slice(0, 100))
    await page.getByRole('link', { name: 'Next page' }).click()

    await expect.poll(readRowIds).toEqual(ids.slice(100))
  })

  test('counts every event if there are more groups than it shows', async () => {
    await rig.query(
      "INSERT INTO outbox.events (event_type, payload) SELECT 'Order' || n, '{}' FROM generate_series(1, 60) n",
    )

    await open('#/events?status=pending')

    await expectVisible('All 60 events:')
  })

  test('keeps a typed filter when a status tab is chosen', async () => {
    await open('#/events')
    await page.getByLabel('Type', { exact: true }).fill('OrderPlaced')

    await page.getByRole('link', { name: 'Failed', exact: true }).click()

    await expect.poll(() => new URL(page.url()).hash).toBe('#/events?type=OrderPlaced&status=failed')
  })

  test.each([
    ['from=1h&until=2h', '"Until" must be later than "From"'],
    ['written-from=today&written-until=yesterday', '"Written until" must be later than "Written from"'],
    ['key=a%00b', 'key must not contain the character U+0000'],
    ['status=failed&from=2999-01-01', 'No matching events.'],
  ])('with the filter %s says: %s', async (query, message) => {
    await open(`#/events?${query}`)

    await expectVisible(message)
  })
})

test("an event's page labels its headers, shows hidden spaces and offers a command that opens it", async () => {
  const id = randomUUID()
  await rig.query(
    `INSERT INTO outbox.events (id, event_type, aggregate_id, headers, payload) VALUES ($1, 'OrderPlaced', 'a  b c ', $2, '{}')`,
    [id, '{"Cookie": ["secret"]}'],
  )

  await open(`#/event/${id}`)
  await click('Show payload')

  await expectVisible('"Cookie" is not sent because it might contain a credential.')
  expect(await page.getByRole('heading', { level: 3 }).allInnerTexts()).toEqual(['Headers', 'Payload'])
  await expectVisible('a␣␣b c␣')
  expect(await copyWith(page, 'Copy command')).toBe(`outbox console --open '#/event/${id}' --schema outbox`)
})

test('a search for a number does not guess an aggregate ID', async () => {
  await rig.query(
    "INSERT INTO outbox.events (event_type, aggregate_id, payload) VALUES ('OrderPlaced', 'customer-42', '{}')",
  )
  await open('#/')

  await page.getByRole('searchbox').fill('42')
  await page.keyboard.press('Enter')

  await expectVisible('No event, aggregate or key matches “42”')
})

test('a payload keeps the sign of a number before its digits after a right-to-left key', async () => {
  const id = randomUUID()
  await rig.query("INSERT INTO outbox.events (id, event_type, payload) VALUES ($1, 'OrderPlaced', $2)", [
    id,
    '{"מלאי": -3}',
  ])
  await open(`#/event/${id}`)
  await click('Show payload')
  await expectVisible('-3')

  const [signX, digitX] = await page.evaluate<[number, number]>(`['-', '3'].map((character) => {
    const node = [...document.querySelector('pre').childNodes].at(-1)
    const range = new Range()
    range.setStart(node, node.data.indexOf(character))
    range.setEnd(node, node.data.indexOf(character) + 1)
    return range.getBoundingClientRect().x
  })`)

  expect(signX).toBeLessThan(digitX)
})

test("the Erase page's errors use its field labels", async () => {
  await open('#/erase')
  await page.getByLabel('Erase by').selectOption('containing')
  await page.getByRole('textbox', { name: 'Text in the event' }).fill('abc')
  await click('Preview')

  await expectVisible('Text in the event must be at least 6 characters long')
})
