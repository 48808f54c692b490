import { afterEach, describe, expect, it } from 'vitest'
import type { FaultSetting } from '../../../src/local/stack.js'
import { outOfOrder, readQueue } from '../../support/destinations/queue-reader.js'
import { startTestStack } from '../../support/local-stack/test-stack.js'

// Promises 1 and 3: when a relay is killed, its claimed events are neither lost nor overtaken.

const events = 300
const keys = 20

const { stack, clients, connect } = await startTestStack({ relays: 1, config: { relay: { maxHelpers: 0 } } })
const database = await connect()
afterEach(() => stack.faults.clear())

describe('a relay process that is killed', () => {
  const write = (scenario: string) =>
    database.query(
      `INSERT INTO outbox.events (event_type, payload, ordering_key, destination)
       SELECT $1, json_build_object('key', i % $2::int, 'n', i / $2::int)::text, $1 || i % $2::int, 'queue'
         FROM generate_series(0, $3::int - 1) i`,
      [scenario, keys, events],
    )

  const readSettledIds = async (scenario: string) => {
    const sql =
      'SELECT r.event_id AS id FROM outbox.receipts r JOIN outbox.events e ON e.id = r.event_id WHERE e.event_type = $1'
    return (await database.query<{ id: string }>(sql, [scenario])).rows.map(({ id }) => id)
  }

  const injectFaults = (rules: readonly object[]) => stack.faults.set({ seed: 1, rules } as unknown as FaultSetting)
  const countFaultHits = () => stack.faults.get().rules.reduce((sum, rule) => sum + rule.hits, 0)

  const buildQueueFault = (fault: object) => ({ service: 'sqs', operation: 'SendMessageBatch', fault })
  const buildDatabaseFault = (match: string, fault: object) => ({ service: 'rds-data', match, fault })
  const latencyFault = buildQueueFault({ kind: 'latency', ms: 500 })

  it.each([
    ['during requests that still reach the queue', [latencyFault]],
    ['during requests that never reach the queue', [latencyFault, buildQueueFault({ kind: 'reset' })]],
    ['after sending events but before settling them', [buildDatabaseFault('.settle(', { kind: 'reset' })]],
    ['after a claim whose response is lost', [buildDatabaseFault('.claim(', { kind: 'drop-reply' })]],
  ])(
    '%s loses no events, preserves key order and causes no duplicates of recorded deliveries',
    async (scenario, rules) => {
      const { endpoint, queues } = stack.description
      injectFaults(rules)
      await write(scenario)
      // Also wait for a lease because the fault might hit an empty claim.
      await expect
        .poll(async () => [(await countLeases()) > 0, countFaultHits() > 0], { timeout: 30_000 })
        .toEqual([true, true])

      const [relay] = (await stack.state()).relays
      expect(stack.signalRelay(relay!.pid, 'SIGKILL')).toBe('sent')
      // Filter by PID because the schedule may have started another relay.
      await expect.poll(async () => (await stack.state()).relays.filter(({ pid }) => pid === relay!.pid)).toEqual([])

      const settledIds = await readSettledIds(scenario)
      expect(settledIds.length).toBeLessThan(events)
      stack.faults.clear()

      // Expire the leases. An in-flight claim from the killed relay can still create another lease.
      await database.query(`UPDATE outbox.leases SET until = '-infinity'`)
      void stack.invokeRelay('relay-1')
      await expect.poll(async () => (await readSettledIds(scenario)).length, { timeout: 90_000 }).toBe(events)
      expect((await database.query('SELECT * FROM outbox.queue')).rows).toEqual([])

      const messageCount = await clients.waiting('queue')
      const deliveries = await readQueue(endpoint, queues['queue']!, ({ length }) => length >= messageCount)
      expect(new Set(deliveries.map(({ eventId }) => eventId)).size).toBe(events)
      expect(outOfOrder(deliveries)).toEqual([])

      const deliveryCounts = new Map<string, number>()
      for (const { eventId } of deliveries) {
        deliveryCounts.set(eventId, (deliveryCounts.get(eventId) ?? 0) + 1)
      }
      expect(settledIds.filter((id) => deliveryCounts.get(id) !== 1)).toEqual([])
    },
  )

  async function countLeases(): Promise<number> {
    return (await database.query(`SELECT FROM outbox.leases WHERE events <> '{}'`)).rowCount ?? 0
  }
})
