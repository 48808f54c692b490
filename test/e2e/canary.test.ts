import { describe, expect, it } from 'vitest'
import { sumLocalBacklog } from '../support/local-stack/outbox-clients.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

/** Returns each `CanaryAge` value and its destination, in the order they were logged. */
function parseCanaryAges(lines: readonly string[]): { readonly destination: string; readonly seconds: number }[] {
  return lines
    .filter((line) => line.startsWith('canary {') && line.includes('"CanaryAge"') && line.includes('CloudWatchMetrics'))
    .map((line) => JSON.parse(line.slice('canary '.length)) as { destination: string; CanaryAge: number | number[] })
    .map(({ destination, CanaryAge }) => ({ destination, seconds: [CanaryAge].flat()[0]! }))
}

const bus = { type: 'eventbridge', create: {} } as const
const config = {
  destinations: { bus, raw: { ...bus, format: 'raw' }, queue: { type: 'sqs', create: {} } },
  routes: [{ eventType: '*', to: 'queue' }],
  source: 'shop',
  relay: longTimeouts,
} as const
const { stack, clients, lines } = await startTestStack({ relays: 0, config })

describe('a canary event in the local stack', () => {
  /** Writes and delivers a canary event for each bus. */
  async function sendCanaries(): Promise<void> {
    const invocation = await stack.invoke('canary')
    expect(invocation).toMatchObject({ error: null, result: { kind: 'written', destinations: ['bus', 'raw'] } })
    expect((await stack.invoke('relay')).error).toBeNull()
    expect(sumLocalBacklog(await stack.state())).toEqual({ due: 0, failed: 0 })
  }

  const getCanaryAges = (destination: string) => parseCanaryAges(lines).filter((age) => age.destination === destination)
  const waitForCanaries = (count: number) =>
    expect
      .poll(() => [getCanaryAges('bus').length, getCanaryAges('raw').length], { timeout: 60_000 })
      .toEqual([count, count])

  it('makes a round trip through each bus, which is reported in the CanaryAge metric', async () => {
    await sendCanaries()
    await waitForCanaries(1)

    for (const { seconds } of parseCanaryAges(lines)) {
      expect(seconds).toBeGreaterThanOrEqual(0)
      expect(seconds).toBeLessThan(120)
    }
    const { records } = await clients.execute(
      "SELECT status, destination FROM outbox.status WHERE event_type = 'OutboxCanary' ORDER BY destination",
    )
    expect(records).toEqual(['bus', 'raw'].map((name) => [{ stringValue: 'delivered' }, { stringValue: name }]))
  })

  it('is written by a database user with only the INSERT privilege', async () => {
    const { records } = await clients.execute(
      `SELECT has_table_privilege('local_canary', 'outbox.events', 'INSERT'), has_table_privilege('local_canary', 'outbox.events', 'SELECT, UPDATE, DELETE'),
         has_table_privilege('local_canary', 'outbox.queue', 'SELECT')`,
    )
    expect(records).toEqual([[{ booleanValue: true }, { booleanValue: false }, { booleanValue: false }]])
  })

  it('produces no CanaryAge metric if its bus silently drops it', async () => {
    const initialCount = getCanaryAges('bus').length
    stack.faults.set({ rules: [{ service: 'events', destination: 'bus', fault: { kind: 'swallow' } }] })

    await sendCanaries()
    await sendCanaries()
    await waitForRawCanaries(initialCount + 2)
    expect(stack.faults.get().rules[0]!.hits).toBe(2)

    stack.faults.clear()
    await sendCanaries()
    await waitForRawCanaries(initialCount + 3)
    await expect.poll(() => getCanaryAges('bus').length, { timeout: 60_000 }).toBeGreaterThan(initialCount)

    // Only the last of the three canaries arrives because the bus dropped the other two.
    expect(getCanaryAges('bus')).toHaveLength(initialCount + 1)
    const { records } = await clients.execute(
      "SELECT count(*) FROM outbox.status WHERE event_type = 'OutboxCanary' AND destination = 'bus' AND status = 'delivered'",
    )
    expect(records).toEqual([[{ longValue: 4 }]])
  })

  const waitForRawCanaries = (count: number) =>
    expect.poll(() => getCanaryAges('raw').length, { timeout: 60_000 }).toBe(count)

  it('is ignored without triggering a new canary if it comes from another installation', async () => {
    const countCanaries = () => clients.execute("SELECT count(*) FROM outbox.events WHERE event_type = 'OutboxCanary'")
    const { records } = await countCanaries()

    const invocation = await stack.invoke('canary', {
      'detail-type': 'OutboxCanary',
      source: 'shop',
      time: new Date().toISOString(),
      detail: { installation: 'somebody-else', destination: 'bus' },
    })

    expect(invocation).toMatchObject({ error: null, result: { kind: 'ignored' } })
    expect((await countCanaries()).records).toEqual(records)
  })
})
