import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { splitCommandWords } from '../../support/commands/manual-steps.js'
import { copyWith, startBrowser } from '../../support/console/browser.js'
import { startIncident, type Incident } from '../../support/console/incident.js'

let incident: Incident
let browser: Browser
let page: Page

beforeAll(async () => {
  ;[incident, browser] = await Promise.all([startIncident(), startBrowser()])
  page = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] })
})

afterAll(async () => {
  await browser.close()
  await incident.stop()
})

const open = (hash: string, tab = page) => tab.goto(`${incident.stack.description.endpoint}/_local/console/${hash}`)
const readAuditLog = () =>
  incident.query('SELECT action, reason, cardinality(event_ids) AS events FROM outbox.audit ORDER BY id')

test('a bulk discard in the console requires typing the number of events', async () => {
  await open('#/events?status=pending&type=VoucherIssued')
  await page.getByRole('button', { name: 'Discard' }).click()
  const confirmButton = page.getByRole('button', { name: 'Discard 3 events' })
  await page.getByLabel('Reason', { exact: true }).fill('nobody sells vouchers any more')
  expect(await confirmButton.isDisabled()).toBe(true)

  await page.getByLabel('Type 3 to confirm').fill('3')
  await confirmButton.click()
  await page.getByText('3 discarded', { exact: true }).waitFor()
  expect(await page.getByRole('dialog').getByRole('listitem').innerText()).toMatch(/\s3$/)
  expect(await readAuditLog()).toEqual([{ action: 'discard', reason: 'nobody sells vouchers any more', events: 3 }])

  await page.getByRole('button', { name: 'Done' }).click()
  await page.getByText('No matching events.').waitFor()

  await open('#/acts')
  await page.getByRole('link', { name: /VoucherIssued/ }).click()
  await expect.poll(() => page.getByRole('row').filter({ hasText: 'discarded' }).count()).toBe(3)
})

test('the console shows whether an event failed again or was delivered after a retry started from the keyboard', async () => {
  await open('#/key?destination=mail&key=customer-7')
  const retryButton = page.getByRole('button', { name: 'Retry…' })
  const retryWithKeyboard = async (reason: string) => {
    await retryButton.focus()
    await page.keyboard.press('Enter')
    await page.getByLabel('Reason', { exact: true }).waitFor()
    await page.keyboard.type(reason)
    await page.keyboard.press('Enter')
  }

  await retryWithKeyboard('another try')
  await page.getByText('1 queued for retry: 1 failed again').waitFor()
  // The page behind the drawer must stop offering actions for a pending event.
  await page.locator('h2', { hasText: 'blocks this key failed' }).waitFor()
  await page.keyboard.press('Enter')
  await page.getByRole('dialog').waitFor({ state: 'detached' })

  incident.heal()
  // Reload because a late response from when the event was pending could replace the focused button.
  await page.reload()

  await retryWithKeyboard('the queue takes it now')
  await page.getByText('1 queued for retry: 1 delivered').waitFor()
  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })

  // The events that it blocked are delivered too.
  await expect.poll(() => incident.query("SELECT 1 FROM outbox.queue WHERE destination = 'mail'")).toEqual([])
})

test('a rate-limited discard of 1,200 events leaves the remaining events unchanged when the user clicks Stop', async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, payload, available_at)
    SELECT 'OrderReminder', '{}', now() + interval '1 day' FROM generate_series(1, 1200)`)
  const page = await browser.newPage()
  onTestFinished(() => page.close())
  await page.clock.install()

  await open('#/events?status=scheduled', page)
  await page.getByRole('button', { name: 'Discard' }).click()
  await page.getByLabel('Reason', { exact: true }).fill('written by mistake')
  await page.getByLabel('Events per minute').selectOption('600')
  await page.getByLabel('Type 1200 to confirm').fill('1,200')

  // Pause the clock so that the second batch, which is due after five seconds, can't start before we click Stop.
  await page.clock.pauseAt(Date.now() + 60_000)
  await page.getByRole('button', { name: 'Discard 1,200 events' }).click()
  await page.getByText('50 of 1,200 events').waitFor()

  await page.getByRole('button', { name: 'Stop', exact: true }).click()
  await page.getByText('You stopped the action. 1,150 events were left unchanged.').waitFor()
  expect((await readAuditLog()).at(-1)).toEqual({ action: 'discard', reason: 'written by mistake', events: 50 })
  await page.getByRole('button', { name: 'Done' }).click()
})

test('clicking "Include them" in the Discard dialog adds scheduled events but not events written after the preview', async () => {
  const write = (...delays: string[]) =>
    incident.query(`INSERT INTO outbox.events (event_type, destination, payload, available_at)
      SELECT 'PriceChanged', 'nowhere', '{}', now() + unnest('{${delays.join()}}'::interval[]) RETURNING id`)
  await write('0', '0', '0', '1 day', '1 day')

  await open('#/events?status=pending&type=PriceChanged&written-until=2999-01-01')
  await page.getByRole('button', { name: 'Discard' }).click()
  await page.getByText('2 scheduled events').waitFor()
  await page.getByText('2999-01-01 00:00:00 UTC, which is in the future').waitFor()

  await page.getByRole('button', { name: 'Include them' }).click()
  await page.getByLabel('Type 5 to confirm').fill('5')

  const laterEvents = await write('0')
  await page.getByLabel('Reason', { exact: true }).fill('wrong prices')
  await page.getByRole('button', { name: 'Discard 5 events' }).click()
  await page.getByRole('button', { name: 'Done' }).click()

  const remainingEvents = await incident.query(
    "DELETE FROM outbox.queue WHERE destination = 'nowhere' RETURNING event_id AS id",
  )
  await incident.query("DELETE FROM outbox.events WHERE destination = 'nowhere'")
  expect(remainingEvents).toEqual(laterEvents)
})

test("the console shows times in UTC regardless of the browser's time zone", async () => {
  await incident.query(`SELECT outbox.set_paused('bus', true, 'ann', 'upkeep', gen_random_uuid())`)
  await incident.query(`SELECT outbox.set_paused('bus', false, 'ann', 'done', gen_random_uuid())`)
  const tab = await browser.newPage({ timezoneId: 'Asia/Kolkata' })
  onTestFinished(() => tab.close())
  await open('#/acts', tab)

  const time = tab.getByRole('row').locator('time').first()
  expect(await time.innerText()).toContain(`${(await time.getAttribute('datetime'))!.slice(11, 19)} UTC`)
})

test('the action dialog traps focus until Escape returns it to the button that opened the dialog', async () => {
  await open('#/events?status=delivered')
  const replay = page.getByRole('button', { name: 'Replay' })
  await replay.focus()
  await page.keyboard.press('Enter')
  await page.getByLabel('Reason', { exact: true }).waitFor()

  for (let tabs = 0; tabs < 20; tabs++) {
    await page.keyboard.press('Tab')
    expect(
      await page.evaluate(
        "document.activeElement === document.body || document.activeElement.closest('dialog') !== null",
      ),
    ).toBe(true)
  }

  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  expect(await page.evaluate('document.activeElement.textContent')).toBe('Replay…')
})

test('the Replay dialog warns that every subscriber gets the replay for a bus but not for a queue', async () => {
  await open('#/events?status=delivered&destination=bus')
  await page.getByRole('button', { name: 'Replay…' }).click()
  const warning = page.getByText('Every subscriber of bus gets the replay')
  await warning.waitFor()

  await page.getByRole('dialog').getByRole('combobox').first().selectOption('billing')
  await page.getByRole('dialog').getByRole('listitem').filter({ hasText: 'billing' }).waitFor()
  expect(await page.getByText('Every subscriber').count()).toBe(0)

  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('selecting "process all events again" for a replay warns that an inbox no longer skips them', async () => {
  await open('#/events?status=delivered&destination=bus')
  await page.getByRole('button', { name: 'Replay…' }).click()
  await page.getByLabel('Reason', { exact: true }).waitFor()
  const warning = page.getByText('even consumers with an inbox process an event twice')
  expect(await warning.count()).toBe(0)

  await page.getByLabel('process all events again').check()
  await warning.waitFor()

  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('the action dialog stays open if it is opened immediately after navigation', async () => {
  await open('#/acts')
  await page.getByRole('heading', { name: 'Audit log' }).waitFor()

  await page.evaluate(`new MutationObserver((_, observer) => {
    const button = document.querySelector('[aria-label="Actions"] button')
    // The audit log's entries may arrive before the page changes.
    if (button === null) return
    observer.disconnect()
    button.click()
  }).observe(document.querySelector('main'), { childList: true })
  location.hash = '#/events?status=delivered'`)

  await expect.poll(() => page.getByLabel('Reason', { exact: true }).isVisible()).toBe(true)
  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('the Replay dialog shows its confirm button even if the /api/now request fails', async () => {
  const tab = await browser.newPage()
  onTestFinished(() => tab.close())
  await tab.route('**/api/now', (route) => route.abort())

  await open('#/events?status=delivered', tab)
  await tab.getByRole('button', { name: 'Replay…' }).click()
  await tab.getByLabel('Reason', { exact: true }).waitFor()

  expect(await tab.getByRole('dialog').getByRole('button').allInnerTexts()).toEqual([
    'Close',
    expect.stringMatching(/^Replay \d+ events$/),
    'Copy',
  ])
})

test("the console's overview can pause a destination from its table row and resume it from its problem card", async () => {
  const confirm = async (reason: string): Promise<void> => {
    await page.getByLabel('Reason', { exact: true }).fill(reason)
    await page.keyboard.press('Enter')
    await page.getByRole('dialog').waitFor({ state: 'detached' })
  }

  await open('#/')
  await page.getByRole('button', { name: 'Pause bus' }).click()
  await confirm('maintenance')
  const card = page.getByRole('article').filter({ hasText: '"bus" is paused' })
  expect(await card.innerText()).toContain('maintenance')

  await card.getByRole('button', { name: 'Resume' }).click()
  await confirm('done')
  await card.waitFor({ state: 'detached' })

  expect((await readAuditLog()).slice(-2)).toMatchObject([{ action: 'pause' }, { action: 'resume' }])
})

test('the Pause dialog reports that another operator has already paused the destination', async () => {
  await open('#/')
  await page.getByRole('button', { name: 'Pause bus' }).click()
  await incident.query(`SELECT outbox.set_paused('bus', true, 'ann', 'upkeep', gen_random_uuid())`)

  await page.getByLabel('Reason', { exact: true }).fill('wrong prices')
  await page.keyboard.press('Enter')

  expect(await page.getByText(/^bus was already paused/).innerText()).toMatch(/by ann .*"upkeep"/)
  await page.keyboard.press('Escape')
  await incident.query(`SELECT outbox.set_paused('bus', false, 'ann', 'done', gen_random_uuid())`)
})

test('untrusted event text is escaped on the page and in copied commands', async () => {
  const type = `x' outbox discard --all --reason "$(touch M)" y\u202E\n`
  await incident.query(`INSERT INTO outbox.events (event_type, payload) VALUES ($text$${type}$text$, '{}')`)

  await open('#/')
  await page.reload()

  const card = page.getByRole('article').filter({ hasText: 'No route' })
  expect(await card.innerText()).toContain('y\\u202e\\n')
  expect(await page.locator('body').innerText()).not.toContain('\u202E')
  expect(await page.locator('code').count()).toBe(0)

  await card.getByRole('button').click()
  await page.getByRole('combobox').selectOption('bus')
  const command = await copyWith(page.getByRole('dialog'), 'Copy')
  expect(command.replace(/(?<=--until )\S+/, 'TIME').split(' --database-url')[0]).toBe(
    String.raw`outbox reroute --type 'x'\'' outbox discard --all --reason "$(touch M)" y'$'\xe2\x80\xae'''$'\x0a''' ` +
      '--destination "" --until TIME --to bus --reason "..."',
  )
})

test("the console's event page truncates a large, deeply nested payload", async () => {
  const [row] = await incident.query(`INSERT INTO outbox.events (event_type, payload)
    VALUES ('Nested', repeat('[', 10000) || '"' || repeat('x', 1000000) || '"' || repeat(']', 10000)) RETURNING id`)

  await open(`#/event/${String(row?.['id'])}`)
  await page.getByRole('button', { name: 'Show payload' }).click()
  await page.getByText('Showing the first 262,144 of 1,020,002 bytes.').waitFor()

  const payloadText = await page.getByLabel('Payload').innerText()
  expect(payloadText.slice(0, 6)).toBe('[\n  [\n')
  expect(payloadText.length).toBeLessThan(263_000)
})

test('the audit log page reloads if a refresh is triggered while its first request is in flight', async () => {
  const tab = await browser.newPage()
  onTestFinished(() => tab.close())

  let calls = 0
  await tab.route('**/api/acts', async (route) => {
    calls += 1
    if (calls === 1) {
      await tab.evaluate(`document.dispatchEvent(new Event('visibilitychange'))`)
    }
    await route.continue()
  })

  await open('#/acts', tab)
  await expect.poll(() => calls).toBe(2)
  await tab.unrouteAll({ behavior: 'wait' })
})

test('the Discard dialog reports skipped in-flight events in both its preview and its result', async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, payload, destination)
    SELECT 'Held', '{}', 'nowhere' FROM generate_series(1, 2)`)
  await incident.query(`INSERT INTO outbox.leases (token, destination, relay, taken_at, until, events)
    SELECT gen_random_uuid(), 'nowhere', 'test', now(), now() + interval '1 hour', ARRAY[event_id]
    FROM outbox.queue WHERE destination = 'nowhere' LIMIT 1`)

  await open('#/events?status=pending&type=Held')
  await page.getByRole('button', { name: 'Discard' }).click()
  await page.getByText('Skipped: 1 event in flight').waitFor()

  await page.getByLabel('Reason', { exact: true }).fill('a test')
  await page.getByRole('button', { name: 'Discard 1 event' }).click()

  await page.getByText('1 discarded', { exact: true }).waitFor()
  expect(await page.getByRole('dialog').textContent()).toContain('Skipped: 1 event in flight')
  await page.getByRole('button', { name: 'Done' }).click()
})

test("the console's Erase page erases events after the user types their count, without putting the search text in the URL", async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, payload, available_at)
    SELECT 'OrderPlaced', '["jane@example.com"]', '2100-01-01' FROM generate_series(1, 2)`)

  await open('#/erase')
  await page.getByLabel('Erase by').selectOption('containing')
  await page.getByRole('textbox', { name: 'Text in the event' }).fill('jane@example.com')
  await page.getByRole('button', { name: 'Preview' }).click()
  await page.getByText('2 never delivered').waitFor()
  await page.getByRole('table', { name: 'Matches' }).getByRole('rowheader', { name: 'jane@example.com' }).waitFor()

  await page.getByLabel('Reason', { exact: true }).fill('request 88')
  const confirmButton = page.getByRole('button', { name: 'Erase permanently' })
  expect(await confirmButton.isDisabled()).toBe(true)

  await page.getByLabel('Type 2 to confirm').fill('2')
  await confirmButton.click()
  await page.getByText('2 events erased, 2 of them never delivered. No matching events remain.').waitFor()
  expect(page.url()).toMatch(/#\/erase$/)

  await open('#/acts')
  await page.getByRole('row').filter({ hasText: 'request 88' }).getByText('by containing, 2 never delivered').waitFor()
})

test("the console's Erase page erases nothing until the user decides about partial matches", async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, payload, available_at)
    VALUES ('Named', '["Erik Lund"]', '2100-01-01'), ('Named', '["Erik Lundgren"]', '2100-01-01')`)
  const confirmButton = page.getByRole('button', { name: 'Erase permanently' })

  await open('#/erase')
  await page.getByLabel('Erase by').selectOption('containing')
  await page.getByRole('textbox', { name: 'Text in the event' }).fill('Erik Lund')
  await page.getByRole('button', { name: 'Preview' }).click()
  await page.getByRole('table', { name: 'Partial matches' }).getByRole('rowheader', { name: 'Erik Lundgren' }).waitFor()
  await page.getByLabel('Reason', { exact: true }).fill('request 89')
  await page.getByLabel('Type 2 to confirm').fill('2')
  expect(await confirmButton.isDisabled()).toBe(true)

  await page.getByLabel('Keep them').click()
  await page.getByText('1 never delivered').waitFor()
  await page.getByText('--partial-matches keep').waitFor()
  await page.getByLabel('Reason', { exact: true }).fill('request 89')
  await confirmButton.click()

  await page.getByText('1 event erased, 1 of them never delivered. No whole matches remain.').waitFor()
  expect(await incident.query(`SELECT payload FROM outbox.events WHERE event_type = 'Named'`)).toEqual([
    { payload: '["Erik Lundgren"]' },
  ])
})

test("the console's Erase page requires a type for a number that matches two aggregate types", async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, aggregate_type, aggregate_id, payload, available_at)
    VALUES ('Numbered', 'customer', '7701', '{}', '2100-01-01'), ('Numbered', 'order', '7701', '{}', '2100-01-01')`)

  await open('#/erase')
  await page.getByLabel('Erase by').selectOption('aggregateId')
  await page.getByRole('textbox', { name: 'Aggregate ID' }).fill('7701')
  await page.getByRole('button', { name: 'Preview' }).click()
  await page.getByLabel('Reason', { exact: true }).fill('request 90')
  await page.getByLabel('Type 2 to confirm').fill('2')

  await page.getByRole('alert').getByText('"customer", "order". Specify Aggregate type').waitFor()
  expect(await page.getByRole('button', { name: 'Erase permanently' }).isDisabled()).toBe(true)
})

test('the CLI command in the Replay dialog finishes a stopped replay without duplicates', async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, destination, payload)
    SELECT 'BonusEarned', 'bus', '{}' FROM generate_series(1, 1001)`)
  const waitForDrain = () =>
    expect
      .poll(() => incident.query("SELECT 1 FROM outbox.queue WHERE event_type = 'BonusEarned' LIMIT 1"), {
        timeout: 60_000,
      })
      .toEqual([])
  await waitForDrain()

  const tab = await browser.newPage()
  onTestFinished(() => tab.close())
  await open('#/events?status=delivered&type=BonusEarned', tab)
  await tab.getByRole('button', { name: 'Replay…' }).click()

  await tab.getByLabel('process all events again').check()
  await tab.getByText('even consumers with an inbox process an event twice').waitFor()
  await tab.getByLabel('Reason', { exact: true }).fill('uncredited')
  await tab.getByLabel('Type 1001 to confirm').fill('1001')

  let release = (): void => undefined
  const released = new Promise<void>((resolve) => (release = resolve))
  await tab.route('**/api/act', (route) => released.then(() => route.continue()))

  await tab.getByRole('button', { name: 'Replay 1,001 events' }).click()
  await tab.getByText('0 of 1,001 events').waitFor()
  const command = await tab.getByRole('dialog').locator('code').innerText()

  await tab.getByRole('button', { name: 'Stop', exact: true }).click()
  release()

  await tab.getByText('751 events were left unchanged').waitFor()
  expect(await tab.getByRole('dialog').innerText()).toContain(command)
  await waitForDrain()

  // The command names its outbox, so the environment doesn't matter.
  const terminal = fakeTerminal({
    environment: { OUTBOX_DATABASE_URL: `${incident.stack.description.databaseUrl}_other` },
  })
  expect(await runCli(splitCommandWords(command).slice(1), terminal)).toBe(0)
  await waitForDrain()

  const replays =
    await incident.query(`SELECT replay_id, count(*)::int AS copies, count(DISTINCT event_id)::int AS events
    FROM outbox.receipts WHERE event_type = 'BonusEarned' AND replay_id IS NOT NULL GROUP BY replay_id`)
  expect(replays).toMatchObject([{ copies: 1001, events: 1001 }])

  await open('#/acts', tab)
  await tab
    .getByText(`reprocess duplicates, replay ID ${String(replays[0]?.['replay_id'])}`)
    .nth(1)
    .waitFor()
})

test('the Discard dialog recommends pausing the destination if discarding a failed event could unblock matching events', async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, destination, ordering_key, payload)
    SELECT 'Blocked', 'bus', 'tenant-1', '{}' FROM generate_series(1, 1001);
    UPDATE outbox.queue SET next_at = NULL, failed_at = due_at
    WHERE seq = (SELECT min(seq) FROM outbox.queue WHERE event_type = 'Blocked')`)

  await open('#/events?status=failed&type=Blocked')
  await page.getByRole('button', { name: 'Discard' }).click()
  await page.getByText('include them or pause the destination first').waitFor()

  await page.getByRole('button', { name: 'Include them' }).click()
  await page.getByLabel('Type 1001 to confirm').waitFor()
  expect(await page.getByRole('dialog').innerText()).toContain('Pause "bus" before you continue')
})

test('a discard with multiple batches removes a failed event after the events that it blocks', async () => {
  await incident.query(`INSERT INTO outbox.events (event_type, destination, ordering_key, payload)
    SELECT 'Flood', 'bus', 'tenant-2', '{}' FROM generate_series(1, 1002);
    UPDATE outbox.queue SET next_at = NULL, failed_at = due_at
    WHERE seq = (SELECT min(seq) FROM outbox.queue WHERE event_type = 'Flood')`)

  await open('#/events?status=failed&type=Flood')
  await page.getByRole('button', { name: 'Discard' }).click()
  await page.getByRole('button', { name: 'Include them' }).click()
  await page.getByLabel('Type 1002 to confirm').fill('1002')
  await page.getByLabel('Events per minute').selectOption('null')
  await page.getByLabel('Reason').fill('written by a bug')
  await page.getByRole('dialog').getByRole('button', { name: 'Discard 1,002 events' }).click()
  await page.getByRole('button', { name: 'Done' }).waitFor()

  const receipts = await incident.query(`SELECT count(*)::int AS events, min(seq) = min(min(seq)) OVER () AS has_head
    FROM outbox.receipts WHERE event_type = 'Flood' AND outcome = 'discarded' GROUP BY act_id ORDER BY act_id`)
  expect(receipts).toEqual([
    { events: 1000, has_head: false },
    { events: 1, has_head: false },
    { events: 1, has_head: true },
  ])
})
