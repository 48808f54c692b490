import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startConsole } from '../../../src/console/server.js'
import { withDataApi } from '../../../src/local/setup/database.js'
import { accessibilityErrors, copyWith, startBrowser } from '../../support/console/browser.js'
import { hostileKey, refusedOrder, startIncident, type Incident } from '../../support/console/incident.js'

let incident: Incident
let browser: Browser
let consoleUrl: string

beforeAll(async () => {
  ;[incident, browser] = await Promise.all([startIncident(), startBrowser()])
  consoleUrl = `${incident.stack.description.endpoint}/_local/console/`
})

afterAll(async () => {
  await browser.close()
  await incident.stop()
})
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())))

const open = async (hash: string, options: BrowserContextOptions = {}): Promise<Page> => {
  const page = await (await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options })).newPage()
  await page.goto(consoleUrl + hash)
  return page
}

const expectVisible = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()

const getRejectedEventId = async () => {
  const [row] = await incident.query(
    `SELECT CAST(id AS text) AS id FROM outbox.events WHERE aggregate_id = '${refusedOrder}'`,
  )
  return String(row?.['id'])
}

describe("the console's pages", () => {
  test('the overview shows a headline and problem cards that link to their events', async () => {
    const page = await open('#/')
    await page.getByRole('heading', { name: '3 problems require action' }).waitFor()
    await expect.poll(() => page.title()).toBe('3 problems require action · Outbox local')

    const card = page.getByRole('article').filter({ hasText: 'AccessDenied at "billing"' })
    expect(await card.innerText()).toMatch(/184 events\s+since .*\(42 min\)\s+action required/)
    await card.getByRole('link', { name: 'View the events' }).click()
    await expectVisible(page, 'All 184 events:')
  })

  test('clicking an event group stores its filter in the URL and in the copied outbox console command', async () => {
    const page = await open('#/events', { permissions: ['clipboard-read', 'clipboard-write'] })
    const group = page.getByRole('row').filter({ hasText: 'VoucherIssued' }).filter({ hasText: 'no route' }).first()
    await group.getByRole('link', { name: '3', exact: true }).click()
    await expectVisible(page, 'All 3 events:')

    const { databaseUrl } = incident.stack.description
    expect(page.url()).toContain('#/events?status=pending&type=VoucherIssued&destination=')
    expect(await copyWith(page, 'Copy command')).toBe(
      `outbox console --open '${new URL(page.url()).hash}' --database-url ${databaseUrl} --schema outbox`,
    )
  })

  test('the event page shows the history and records each payload view in the audit log', async () => {
    const page = await open(`#/event/${await getRejectedEventId()}`)
    await expectVisible(page, 'InvalidMessageContents')
    await expectVisible(page, '12 later events')
    expect(await page.locator('.timeline').innerText()).toMatch(/Written[^]*Failed at mail/)

    const readAuditEntries = () =>
      incident.query(`SELECT 1 FROM outbox.audit WHERE event_ids @> ARRAY[CAST('${page.url().slice(-36)}' AS uuid)]`)
    expect(await readAuditEntries()).toHaveLength(0)

    await page.getByRole('button', { name: 'Show payload' }).click()
    await expectVisible(page, '"<b>bold</b>"')
    expect(await readAuditEntries()).toHaveLength(1)

    await page.goto(`${consoleUrl}#/acts`)
    await page.getByRole('link', { name: `event ${await getRejectedEventId()}` }).waitFor()
  })

  test("an ordering key's page marks the event that blocks the key", async () => {
    const page = await open('#/key?destination=mail&key=customer-7')
    const blockingRow = page.getByRole('row').filter({ hasText: 'blocks the key' })
    await blockingRow.waitFor()
    expect(await blockingRow.innerText()).toContain(refusedOrder)
  })

  test('the search finds an aggregate, an ordering key or an event by ID', async () => {
    const page = await open('#/')
    const search = async (text: string) => {
      await page.keyboard.press('/')
      await page.keyboard.type(text)
      await page.keyboard.press('Enter')
    }

    await expectVisible(page, 'Destinations')
    await search(refusedOrder)
    await page.waitForURL(/#\/events\?status=any&aggregate=order-4711/)

    await search('customer-7')
    await page.waitForURL(/#\/events\?status=any&key=customer-7/)

    const id = await getRejectedEventId()
    await search(` ${id.toUpperCase()} `)
    await page.waitForURL(new RegExp(`#/event/${id}`))

    const write = (aggregateId: string) =>
      incident.query(`INSERT INTO outbox.events (event_type, aggregate_id, payload, available_at)
        VALUES ('OrderPaid', '${aggregateId}', '{}', now() + interval '1 day')`)
    await write('987654')
    await write('no-number')

    await search('987654')
    await page.waitForURL(/aggregate=987654/)
    await search('order-0815')
    await expectVisible(page, 'No event, aggregate or key matches “order-0815”')
  })

  test("a blocked key's card shows the error first, offers retry last and warns before a release", async () => {
    const page = await open('#/')
    const card = page.getByRole('article').filter({ hasText: 'InvalidMessageContents' })

    expect(await card.innerText()).toMatch(/^InvalidMessageContents at "mail"\s+the message holds characters/)
    expect(await card.innerText()).toMatch(/1 failed event\s+since/)
    expect(await page.getByRole('row', { name: /^mail/ }).innerText()).toContain('delayed')
    expect(await card.getByRole('button').allInnerTexts()).toEqual(['Discard…', 'Reroute…', 'Release key…', 'Retry…'])

    await card.getByRole('button', { name: 'Release key' }).click()
    await expectVisible(page, '12 later events will overtake it.')
  })

  test("the overview, event and key pages show the destination's message before the number of attempts", async () => {
    const message = 'the message holds characters that are not allowed'
    const attempts = 'gave up after 3 counted attempts (limit: 3)'
    const id = await getRejectedEventId()
    const [stored] = await incident.query(`SELECT last_error FROM outbox.queue WHERE event_id = '${id}'`)
    const storeError = async (error: string) => {
      await incident.query(`UPDATE outbox.queue SET last_error = '${error}' WHERE event_id = '${id}'`)
    }
    await storeError(`${attempts}; last error: ${message}`)
    onTestFinished(() => storeError(String(stored?.['last_error'])))

    const pages = {
      '#/': 'Destinations',
      '#/events?type=MailRequested': 'Event groups',
      [`#/event/${id}`]: 'History',
      '#/key?destination=mail&key=customer-7': 'blocks the key',
    }
    for (const [hash, text] of Object.entries(pages)) {
      const page = await open(hash)
      await expectVisible(page, text)
      await expectVisible(page, `${message}; ${attempts}`)
      expect(await page.locator('main').innerText(), hash).not.toContain(`${attempts}; last error`)
      await page.close()
    }
  })

  test('the event page lists the consumers that handled the event, noting that those without an inbox are not shown', async () => {
    const id = await getRejectedEventId()
    await incident.query(`INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ('<b>stock</b>', '${id}')`)

    const consumers = (await open(`#/event/${id}`)).getByRole('region', { name: 'Consumers' })
    expect(await consumers.innerText()).toMatch(
      /Handled by a consumer named "<b>stock<\/b>" .*\s+.*or no inbox are not shown/,
    )
  })

  test('a healthy overview says that consumer queues and dead-letter queues are not checked', async () => {
    const page = await open('#/events')
    await page.route('**/api/now', async (route) => {
      const { answer, requests } = (await (await route.fetch()).json()) as { answer: object; requests: number }
      const checks = [{ name: 'failed', ok: true, text: 'none' }]
      await route.fulfill({ json: { answer: { ...answer, checks, destinations: [] }, requests } })
    })

    await page.goto(`${consoleUrl}#/`)
    await page.reload()

    await page.getByRole('heading', { name: 'No backlog in the outbox' }).waitFor()
    expect(await page.locator('.headline').innerText()).toContain(
      'Consumer queues and dead-letter queues are not checked here.',
    )
  })

  test('an acknowledge preview warns that retries keep the cluster awake with the on-demand profile', async () => {
    const [{ profile } = {}] = await incident.query('SELECT profile FROM outbox.meta')
    await incident.query(`UPDATE outbox.meta SET profile = 'on-demand'`)
    onTestFinished(async () => {
      await incident.query(`UPDATE outbox.meta SET profile = '${String(profile)}'`)
    })

    const page = await open('#/events?status=pending&destination=billing')
    await page.getByRole('button', { name: 'Acknowledge' }).click()

    const warning = await page.getByText('keeps the cluster awake').innerText()
    expect(warning).toMatch(
      /^Acknowledged events at "billing" are still being retried.*pause their destination\. Discard them only if no consumer needs them\.$/,
    )
  })

  test('filters accept common input formats and reject invalid values', async () => {
    const page = await open(`#/event/ ${(await getRejectedEventId()).toUpperCase()}`)
    await expectVisible(page, 'History')

    await page.goto(`${consoleUrl}#/events?status=FAILED&from=1h30m&until=2999-12-25 00:30:00.123+00`)
    await expectVisible(page, '1 row')

    await page.getByLabel('Event version').fill('2')
    await page.keyboard.press('Tab')
    await expectVisible(page, 'No matching events.')

    await page.getByLabel('Event version').fill('')
    await page.keyboard.press('Tab')
    await expectVisible(page, '1 row')

    const from = page.getByLabel('From (UTC)', { exact: true })
    await from.fill('Now')
    await from.blur()
    await expectVisible(page, 'No matching events.')

    await from.fill('last summer')
    await from.blur()
    await expectVisible(page, 'from is "last summer". It must be')
    expect(await page.getByRole('button', { name: 'Discard' }).count()).toBe(0)
  })

  test('a filter field matches the applied filter after the user taps a tab', async () => {
    const page = await open('#/events', { hasTouch: true })
    const field = page.getByLabel('Type', { exact: true })

    await field.fill('Order')
    await page.getByRole('navigation', { name: 'State' }).getByRole('link', { name: 'Failed', exact: true }).tap()
    await page.locator('[aria-current]', { hasText: /^Failed/ }).waitFor()

    expect(await field.inputValue()).toBe(new URLSearchParams(page.url().split('?')[1]).get('type') ?? '')
  })

  test('HTML in an ordering key is shown as text', async () => {
    const page = await open('#/events?type=VoucherIssued')
    await expectVisible(page, hostileKey)
    expect(await page.locator('img').count()).toBe(0)
    expect(await page.title()).not.toBe('hacked')
  })
})

describe("the console's refresh", () => {
  test('data is marked as stale when the outbox cannot be read', async () => {
    const page = await open('#/')
    await expectVisible(page, '3 problems require action')

    await page.context().setOffline(true)
    await page.getByRole('button', { name: 'Refresh' }).click()

    await page.getByRole('heading', { name: 'The outbox could not be read' }).waitFor()
    await expectVisible(page, 'This data is stale.')
  })

  test.each([
    ['#/events', 'Aggregate ID', 'aggregate'],
    ['#/acts', 'Search by actor', 'search'],
  ])('a refresh keeps the text that is being typed at %s', async (hash, label, parameter) => {
    const page = await open(hash)
    await page.waitForLoadState('networkidle')
    const field = page.locator('main').getByLabel(label)
    await field.fill('order-')

    const before = await page.locator('footer').innerText()
    await Promise.all([
      page.waitForResponse(/api\/now/),
      page.evaluate(`document.dispatchEvent(new Event('visibilitychange'))`),
    ])
    await expect.poll(() => page.locator('footer').innerText()).not.toBe(before)

    await field.pressSequentially('17')
    await field.press('Enter')
    await expect.poll(() => new URL(page.url()).hash).toBe(`${hash}?${parameter}=order-17`)
    // Wait for the page to show this search, or it might only see the URL that Back restores.
    await expectVisible(page, /^No matching (events|actions)\.$/)

    await page.goBack()
    await expect.poll(() => field.inputValue()).toBe('')
  })

  test('polling pauses after a slow refresh and while the tab is hidden', async () => {
    const page = await (await browser.newContext()).newPage()
    await page.clock.install()

    let calls = 0
    await page.route('**/api/now', async (route) => {
      if (++calls > 1) {
        return
      }
      await page.clock.runFor(8000)
      const response = await route.fetch()
      await route.fulfill({ response, body: (await response.text()).replace(/"due":\d+/, '"due":2000000') })
    })

    const countCallsAfter = async (ms: number, isHidden: boolean) => {
      await page.evaluate(
        `Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true }).hidden`,
      )
      await page.clock.runFor(ms)
      await page.waitForTimeout(200)
      return calls
    }

    await page.goto(consoleUrl)
    await expectVisible(page, /^at least 2.000.000$/)
    expect(await countCallsAfter(60_000, false)).toBe(1)
    await expectVisible(page, 'The last refresh was slow. Auto-refresh is paused until')
    expect(await countCallsAfter(300_000, true)).toBe(1)

    await countCallsAfter(10_000, false)
    await expect.poll(() => calls).toBeGreaterThan(1)
  })

  test('polling stops after 15 minutes of inactivity', async () => {
    const context = await browser.newContext()
    const page = await context.newPage()
    await page.clock.install()
    let calls = 0
    page.on('request', (request) => (calls += request.url().endsWith('/api/now') ? 1 : 0))

    await page.goto(consoleUrl)
    await expectVisible(page, 'Destinations')
    const readFooter = () => page.locator('footer').innerText()
    const initialFooter = await readFooter()

    // Advance the clock because a slow first response on a busy machine would pause polling.
    await page.clock.setSystemTime(Date.now() + 360_000)
    await page.clock.runFor(11_000)
    // The footer changes when the response arrives. Until then, the page ignores clicks on Refresh.
    await expect.poll(readFooter).not.toBe(initialFooter)
    expect(calls).toBe(2)

    await page.clock.fastForward('16:00')
    await page.clock.runFor(60_000)
    await expectVisible(page, /^Auto-refresh stopped, updated/)

    const callsWhenStopped = calls
    await page.clock.runFor(60_000)
    expect(calls).toBe(callsWhenStopped)

    await page.getByRole('button', { name: 'Refresh' }).click()
    await expect.poll(() => calls).toBe(callsWhenStopped + 1)
  })
})

describe("the console's accessibility", () => {
  test.each(['light', 'dark'] as const)(
    'axe finds no errors on the overview, event, key and audit log pages in %s mode',
    async (colorScheme) => {
      const page = await open('#/', { colorScheme })
      const errors: Record<string, readonly string[]> = {}
      const pages = {
        '#/': 'Destinations',
        '#/events?type=MailRequested': 'Event groups',
        [`#/event/${await getRejectedEventId()}`]: 'History',
        '#/key?destination=mail&key=customer-7': 'blocks the key',
        '#/acts': 'Audit log',
      }

      for (const [hash, text] of Object.entries(pages)) {
        await page.goto(consoleUrl + hash)
        await page.locator('main').getByText(text).first().waitFor()
        errors[hash] = await accessibilityErrors(page)
      }

      await page.goto(`${consoleUrl}#/events?status=failed`)
      await page.getByRole('button', { name: 'Discard' }).click()
      await page.getByLabel('Reason', { exact: true }).waitFor()
      errors['the drawer'] = await accessibilityErrors(page)

      expect(errors).toEqual(Object.fromEntries([...Object.keys(pages), 'the drawer'].map((name) => [name, []])))
    },
  )

  test("a passed check's name stays on one line with a wide font", async () => {
    const page = await open('#/events')
    await page.route('**/api/now', async (route) => {
      const { answer, requests } = (await (await route.fetch()).json()) as { answer: object; requests: number }
      const checks = ['destinations', 'lost'].map((name) => ({ name, ok: true, text: 'none' }))
      await route.fulfill({ json: { answer: { ...answer, checks }, requests } })
    })

    await page.goto(`${consoleUrl}#/`)
    await page.reload()
    // The page uses the system's font, and only some fonts are wide enough to break the name.
    await page.evaluate("document.body.style.letterSpacing = '4px'")

    const longName = await page.locator('dt', { hasText: 'Destinations' }).boundingBox()
    const shortName = await page.locator('dt', { hasText: 'Lost' }).boundingBox()
    expect(longName!.height).toBe(shortName!.height)
  })

  test('pages fit a phone without horizontal scrolling', async () => {
    const page = await open('#/', { viewport: { width: 360, height: 740 } })
    for (const hash of ['#/', '#/events', `#/event/${await getRejectedEventId()}`, '#/acts']) {
      await page.goto(consoleUrl + hash)
      await page.locator('main h1').waitFor()
      await page.waitForLoadState('networkidle')
      expect(await page.evaluate('document.documentElement.scrollWidth'), hash).toBe(360)
    }
  })

  test('filters collapse into a summary of the active filters on a phone', async () => {
    const page = await open('#/events?destination=billing', { viewport: { width: 360, height: 740 } })
    const toggle = page.getByRole('button', { name: 'Filters: billing' })
    await toggle.waitFor()
    expect(await page.getByLabel('Error code').isVisible()).toBe(false)

    await toggle.click()
    await page.getByLabel('Error code').waitFor()
  })

  test('a read-only console shows the outbox retry command instead of a confirm button', async () => {
    const { database: databaseName, schema } = incident.stack.description
    await withDataApi(incident.stack.description, async (database) => {
      const server = await startConsole({ database, databaseName, schema, actor: 'ann', mayWrite: false }, 0)
      try {
        const page = await open('')
        await page.goto(`${server.address}#/events?status=failed`)
        await page.getByRole('button', { name: 'Retry' }).click()

        const drawer = page.getByRole('dialog')
        await drawer.getByText('This console is read-only.').waitFor()
        await drawer.getByText(/^outbox retry --status failed --until \S+ --reason "\.\.\." --schema outbox$/).waitFor()
        expect(await drawer.getByRole('button').allInnerTexts()).toEqual(['Close', 'Copy'])
        expect(
          await page.evaluate("fetch('api/pause', { method: 'POST', body: '{}' }).then(({ status }) => status)"),
        ).toBe(403)
      } finally {
        await server.stop()
      }
    })
  })
})
