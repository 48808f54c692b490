import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { MetricSums } from '../../rigs/chaos/metrics.js'
import type { FaultSetting } from '../../../src/local/stack.js'
import { outOfOrder, readQueue, type Delivery } from '../../support/destinations/queue-reader.js'
import { startTestStack } from '../../support/local-stack/test-stack.js'

// Promise 5: a relay that lost its lease changes nothing.

const events = 60
const keys = 12
interface Totals {
  readonly delivered: number
}

/** The shortest lease allowed with this request timeout. */
const leaseSeconds = 6

const { stack, clients, lines, connect } = await startTestStack({
  relays: 1,
  config: {
    destinations: { queue: { type: 'sqs', create: {} } },
    relay: { leaseSeconds, requestTimeoutMs: 1900, maxHelpers: 0 },
  },
  // Shorten the runs but keep the long function timeout so that a frozen relay isn't killed.
  environment: { OUTBOX_PASS_SECONDS: '5' },
  periods: { relay: 86_400, monitor: 86_400, cleanup: 86_400 },
})
const database = await connect()
// Wait for the invocation that every relay makes at startup.
beforeAll(() =>
  vi.waitFor(() => expect(lines.some((line) => line.includes('Relay pass completed'))).toBe(true), { timeout: 60_000 }),
)
afterEach(() => stack.faults.clear())

describe('a relay process that is frozen', () => {
  const write = (scenario: string) =>
    database.query(
      `INSERT INTO outbox.events (event_type, payload, ordering_key)
       SELECT $1, json_build_object('key', i % $2::int, 'n', i / $2::int)::text, $1 || i % $2::int FROM generate_series(0, $3::int - 1) i`,
      [scenario, keys, events],
    )

  /** Returns the version of every row that a relay can change, except for destination locks, which are harmless. */
  const snapshotRows = async () => {
    const { rows: all } = await database.query<Record<'of' | 'id' | 'version', string>>(
      `SELECT 'queue' AS of, event_id::text AS id, xmin::text AS version FROM outbox.queue UNION ALL
       SELECT 'receipt', event_id::text, xmin::text FROM outbox.receipts UNION ALL
       SELECT 'lease', token::text, xmin::text FROM outbox.leases WHERE events <> '{}' UNION ALL
       SELECT 'destination', name, concat(paused_until, failures, accepted_at) FROM outbox.destinations ORDER BY 1, 2`,
    )
    return all
  }

  const count = async (fromClause: string) => (await database.query(`SELECT FROM ${fromClause}`)).rowCount ?? 0
  const injectFaults = (...rules: readonly object[]) => stack.faults.set({ seed: 1, rules } as unknown as FaultSetting)
  const countFaultHits = () => stack.faults.get().rules.reduce((sum, rule) => sum + rule.hits, 0)

  const countReportedDeliveries = (logs: readonly string[]) => {
    const metrics = new MetricSums()
    for (const line of logs) {
      metrics.add(line)
    }
    return metrics.get('DeliveryLatency')
  }

  const buildQueueFault = (fault: object) => ({ service: 'sqs', operation: 'SendMessageBatch', times: 1, fault })
  const buildDatabaseFault = (match: string, fault: object) => ({ service: 'rds-data', match, times: 1, fault })
  /** Long enough that a request sent before the freeze arrives after another relay finishes, even on a busy machine. */
  const afterLeaseMs = (leaseSeconds + 25) * 1000

  it.each([
    ['frozen while a claim is in flight', [buildDatabaseFault('.claim(', { kind: 'latency', ms: 2000 })], 'none'],
    [
      'frozen during a request that the queue accepts in the meantime',
      [buildQueueFault({ kind: 'latency', ms: 2000 })],
      'early',
    ],
    [
      'frozen during a request that arrives after another relay finishes',
      [buildQueueFault({ kind: 'latency', ms: afterLeaseMs })],
      'late',
    ],
    [
      'frozen during a settle call that never reaches the database',
      [
        buildDatabaseFault('.settle(', { kind: 'latency', ms: 2000 }),
        buildDatabaseFault('.settle(', { kind: 'reset' }),
      ],
      'early',
    ],
  ] as const)(
    'changes no rows and logs lease-lost if it resumes after its lease expired (%s)',
    async (scenario, rules, duplicates) => {
      const { endpoint, queues } = stack.description
      const [relay] = (await stack.state()).relays
      await write(scenario)
      injectFaults(...rules)

      const frozenInvocation = stack.invokeRelay('relay-1')
      await expect.poll(() => countFaultHits(), { timeout: 60_000, interval: 5 }).toBe(rules.length)
      expect(stack.signalRelay(relay!.pid, 'SIGSTOP')).toBe('sent')
      await expect.poll(() => count(`outbox.leases WHERE events <> '{}'`), { timeout: 60_000 }).toBeGreaterThan(0)

      // No relay takes over until the lease expires. On a busy machine, it may have expired already.
      const runOtherRelay = async () => ((await stack.invoke('relay')).result as Totals).delivered
      let delivered = await runOtherRelay()
      const countActiveLeases = () => count(`outbox.leases WHERE events <> '{}' AND until > clock_timestamp()`)
      if ((await countActiveLeases()) > 0) {
        expect(delivered).toBe(0)
      }

      await expect.poll(countActiveLeases, { timeout: 60_000 }).toBe(0)
      const drainAndCount = async () => {
        delivered += await runOtherRelay()
        return count('outbox.queue')
      }
      await expect.poll(drainAndCount, { timeout: 60_000 }).toBe(0)
      const before = await snapshotRows()

      const arrivedCount = await clients.waiting('queue')
      if (duplicates === 'late') {
        await expect.poll(() => clients.waiting('queue'), { timeout: 60_000 }).toBeGreaterThan(arrivedCount)
      }

      stack.signalRelay(relay!.pid, 'SIGCONT')
      const { logs } = await frozenInvocation

      expect(logs.some((line) => line.includes('lease-lost'))).toBe(true)
      // Each event is counted once, even if it was sent twice.
      expect(countReportedDeliveries(logs) + delivered).toBe(events)
      expect(await snapshotRows()).toEqual(before)

      const messageCount = await clients.waiting('queue')
      const deliveries = await readQueue(endpoint, queues['queue']!, ({ length }) => length >= messageCount)
      expect(new Set(deliveries.map(({ eventId }) => eventId)).size).toBe(events)
      expect(outOfOrder(deliveries)).toEqual([])
      expect(countDuplicates(deliveries) > 0).toBe(duplicates !== 'none')
    },
  )

  it('holds no lease between invocations and delivers events when Lambda thaws it', async () => {
    const { endpoint, queues } = stack.description
    expect((await stack.invokeRelay('relay-1')).error).toBeNull()

    const [relay] = (await stack.state()).relays
    stack.signalRelay(relay!.pid, 'SIGSTOP')
    const frozenAtMs = performance.now()
    expect(await count(`outbox.leases WHERE events <> '{}'`)).toBe(0)

    // The endpoint closes idle connections after 5 seconds.
    await expect.poll(() => performance.now() - frozenAtMs, { timeout: 60_000 }).toBeGreaterThan(7000)
    await write('frozen between')
    stack.signalRelay(relay!.pid, 'SIGCONT')
    const { error, result } = await stack.invokeRelay('relay-1')

    expect(error).toBeNull()
    expect(result).toMatchObject({ delivered: events, leaseLost: 0 })
    expect((await stack.state()).relays[0]!.pid).toBe(relay!.pid)

    const deliveries = await readQueue(endpoint, queues['queue']!, ({ length }) => length >= events)
    expect(countDuplicates(deliveries)).toBe(0)
    expect(outOfOrder(deliveries)).toEqual([])
  })
})

function countDuplicates(deliveries: readonly Delivery[]): number {
  return deliveries.length - new Set(deliveries.map(({ eventId }) => eventId)).size
}
