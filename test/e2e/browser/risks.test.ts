import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { startBrowser } from '../../support/console/browser.js'
import { type Incident, startIncident } from '../../support/console/incident.js'

let incident: Incident
let browser: Browser
let page: Page

beforeAll(async () => {
  ;[incident, browser] = await Promise.all([startIncident(), startBrowser()])

  // Both statements run in one transaction, so the relay can't claim the events before their next attempt is set.
  await incident.query(`INSERT INTO outbox.events (event_type, destination, payload)
    SELECT 'Rejected', 'bus', '{}' FROM generate_series(1, 1200);
    UPDATE outbox.queue
    SET tries = 1, last_error_code = 'InternalError', due_at = now() - interval '1 hour', next_at = now() + interval '1 hour'
    WHERE event_type = 'Rejected'`)
})

beforeEach(async () => {
  page = await browser.newPage()
  await page.goto(`${incident.stack.description.endpoint}/_local/console/`)
  return () => page.close()
})

afterAll(async () => {
  await browser.close()
  await incident.stop()
})

async function findCard(errorCode: string): Promise<Locator> {
  const card = page.getByRole('article').filter({ hasText: errorCode })
  await card.waitFor()
  return card
}

async function readPreview(): Promise<string> {
  await page.getByLabel('Reason', { exact: true }).waitFor()
  return page.getByRole('dialog').innerText()
}

test("the console's problem card for a failed event shows its risk warning before the action buttons", async () => {
  const card = await findCard('InvalidMessageContents')

  expect(await card.innerText()).toMatch(/Risk: a replacement arrives after[^]*Discard…/)
})

test("the console's problem card for retrying events offers only Retry, without a risk warning", async () => {
  const card = await findCard('InternalError')
  expect(await card.getByRole('button').allInnerTexts()).toEqual(['Retry…'])
  expect(await card.innerText()).not.toContain('Risk:')

  await card.getByRole('button').click()

  expect(await readPreview()).not.toContain('Risk:')
})

test('the Discard dialog warns that an error code filter also matches healthy events', async () => {
  const card = await findCard('InternalError')

  await card.getByRole('link', { name: 'View the events' }).click()
  await card.waitFor({ state: 'detached' })
  await page.getByRole('button', { name: 'Discard' }).click()

  expect(await readPreview()).toMatch(/Risk: this filter also matches healthy events[^]*Discard 1,200 events/)
})

test("the console's problem cards format counts with thousands separators", async () => {
  const card = await findCard('InternalError')

  expect(await card.innerText()).toMatch(/1,200 rejected events[^]*1,200 events are waiting/)
})

test("the console's problem card for missed events describes the gap and previews its replay", async () => {
  const types = [{ eventType: 'Missed', sinceMs: 0 }]
  const declaration = { installation: 'local', afterSeconds: 0, consumers: [{ name: 'stock', types }], removed: [] }
  await incident.query(`UPDATE outbox.meta SET expected_consumers = '${JSON.stringify(declaration)}';
    INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ('stock', 'an earlier event');
    INSERT INTO outbox.events (event_type, destination, payload) SELECT 'Missed', 'bus', '{}' FROM generate_series(1, 2);
    WITH sent AS (DELETE FROM outbox.queue WHERE event_type = 'Missed' RETURNING *)
    INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, seq, event_type)
    SELECT event_id, destination, now() - interval '3 hours', 'delivered', 1, seq, event_type FROM sent`)
  await page.reload()

  const card = await findCard('Consumer "stock" missed 2 events')
  expect(await card.innerText()).toMatch(
    /2 Missed events delivered to "bus" between \S+ and \S+,[^]*Risk: without --to/,
  )

  await card.getByRole('button', { name: 'Replay at bus…' }).click()

  expect(await readPreview()).toContain('Replay 2 events')
})
