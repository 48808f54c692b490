// Pauses, repairs and resumes a destination under traffic, with a real relay.
import pg from 'pg'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { startLocalStack } from '../../../src/local/stack.js'
import { startBrowser } from '../../support/console/browser.js'

const browser = await startBrowser()
afterAll(() => browser.close())

const config = {
  destinations: { bus: { type: 'eventbridge', create: {} } },
  routes: [{ eventType: '*', to: 'bus' }],
} as const

const faults = {
  missing: { kind: 'error', name: 'ResourceNotFoundException', status: 400 },
  unavailable: { kind: 'error', name: 'ServiceUnavailable', status: 503 },
  throttled: { kind: 'throttle' },
} as const

test.each(['missing', 'unavailable', 'throttled'] as const)(
  'a destination that was %s requires action after a resume only if it is still broken',
  { timeout: 240_000 },
  async (condition) => {
    const stack = await startLocalStack({ port: 0, relays: 1, config })
    // The relay is still starting, so its first check of the bus fails too.
    stack.faults.set({ seed: 1, rules: [{ service: 'events', rate: 1, fault: faults[condition] }] })
    const client = new pg.Pool({ connectionString: stack.description.databaseUrl, max: 1 })
    const page = await browser.newPage()
    const write = (events: number) =>
      client.query(`INSERT INTO outbox.events (event_type, ordering_key, payload)
        SELECT 'Placed', gen_random_uuid(), '{}' FROM generate_series(1, ${events})`)
    const traffic = setInterval(() => void write(1), 200)
    onTestFinished(async () => {
      clearInterval(traffic)
      await page.close()
      await client.end()
      await stack.stop()
    })

    const change = async (action: 'Pause' | 'Resume') => {
      await page.getByRole('button', { name: `${action} bus` }).click()
      await page.getByLabel('Reason', { exact: true }).fill('a test')
      await page.keyboard.press('Enter')
      await page.getByRole('dialog').waitFor({ state: 'detached' })
    }
    const readCards = async () => {
      await Promise.all([page.waitForResponse('**/api/now'), page.getByRole('button', { name: 'Refresh' }).click()])
      return (await page.getByRole('article').allInnerTexts()).join('\n')
    }
    const count = async (rows: string) => (await client.query(`SELECT FROM ${rows}`)).rowCount ?? 0

    // Build a backlog that has errors and is old enough for its alarm.
    await write(3000)
    await expect.poll(() => count('outbox.destinations WHERE failures > 0'), { timeout: 60_000 }).toBe(1)
    await page.goto(`${stack.description.endpoint}/_local/console/`)
    await change('Pause')
    await client.query(`LOCK TABLE outbox.queue; UPDATE outbox.queue SET due_at = due_at - interval '20 minutes'`)

    // Resume it too early.
    await change('Resume')
    await expect.poll(readCards, { timeout: 60_000, interval: 1000 }).toMatch(/ at "bus"[^]*action required/)

    // Repair it, and watch until the backlog is gone.
    await change('Pause')
    await expect.poll(() => count('outbox.leases WHERE cardinality(events) > 0'), { timeout: 60_000 }).toBe(0)
    stack.faults.set({ seed: 1, rules: [{ service: 'events', rate: 1, fault: { kind: 'latency', ms: 300 } }] })
    await change('Resume')
    await page.getByText(/"bus" is catching up after a pause|DestinationRecreated at "bus"/).waitFor()
    while ((await count("outbox.queue WHERE due_at < now() - interval '10 minutes'")) > 0) {
      expect(await readCards()).not.toContain('action required')
      await page.waitForTimeout(1000)
    }
  },
)
