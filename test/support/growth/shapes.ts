import type { ClaimLimits } from '../../../src/core/ports/index.js'
import type { QueueBuilder } from './queue-builder.js'
import type { GrowthRow } from './row.js'

/** The state of a queue after an incident. */
export interface Shape extends Partial<Pick<GrowthRow, 'size' | 'window' | 'inCi'>> {
  readonly name: string
  readonly make: (queue: QueueBuilder, size: number) => Promise<unknown>
  readonly limits?: ClaimLimits
  /** Nothing at the front can be claimed, so a new event of another key must not wait for the backlog. */
  readonly isBlocked?: true
  /**
   * The maximum number of claims. By default, the relay continues until it claims an event from the middle of the
   * queue.
   */
  readonly claims?: number
  readonly holdsSnapshot?: true
  /**
   * A claim reads all events in flight, whose number the relays limit, and all that are waiting for their new route.
   */
  readonly hasLinearClaims?: true
}

type State = Parameters<QueueBuilder['add']>[1]

const uniqueKey = `CONCAT('k', i)`
const roundRobinKeys = (keys: number) => `CONCAT('k', i % ${keys})`
const consecutiveKeys = (events: number) => `CONCAT('k', FLOOR((i - 1) / ${events}))`

/** Each key has two events, and all heads were written before the first follower. */
const pairs =
  (heads: State, followers: State = 'due'): Shape['make'] =>
  async ({ add }, size) => {
    await add(size, heads, uniqueKey)
    await add(size, followers, uniqueKey)
  }

const leasedHeads =
  (leaseMs: number): Shape['make'] =>
  async ({ add, lease }, size) => {
    await add(size, 'due', uniqueKey)
    await lease(leaseMs)
    await add(size, 'due', uniqueKey)
  }

/** The smaller size fills every window, so the claims must not grow at all. */
const longTail = { size: 7000, window: { postgres: 0, mysql: 0 }, claims: 2 }
const blocked = { isBlocked: true, inCi: true } as const

export const shapes: readonly Shape[] = [
  { name: 'keys that each have one event blocked by a failed event', ...blocked, make: pairs('failed') },
  { name: 'keys whose first event is waiting for a retry', ...blocked, claims: 2, make: pairs('waiting for a retry') },
  {
    name: 'keys whose first event is leased by another relay',
    ...blocked,
    size: 400,
    hasLinearClaims: true,
    make: leasedHeads(3_600_000),
  },
  {
    name: 'keys whose first event was retried during a pause',
    inCi: true,
    claims: 3,
    make: pairs('due since a moment'),
  },
  {
    name: 'keys blocked by failed events during a long-running transaction',
    ...blocked,
    holdsSnapshot: true,
    make: pairs('failed'),
  },
  {
    name: 'keys blocked by failed events at a rate-limited destination',
    ...blocked,
    size: 500,
    limits: { maxPerSecond: 100, headsOnly: true },
    make: pairs('failed'),
  },
  {
    name: 'interleaved keys that each have ten events blocked by a failed event',
    ...blocked,
    claims: 2,
    make: async ({ add }, size) => {
      await add(size / 10, 'failed', roundRobinKeys(size / 10))
      await add(size, 'due', roundRobinKeys(size / 10))
    },
  },
  {
    name: 'keys that each have 500 consecutive events blocked by a failed event',
    ...blocked,
    claims: 2,
    make: async ({ add }, size) => {
      await add(size / 500, 'failed', consecutiveKeys(1))
      await add(size, 'due', consecutiveKeys(500))
    },
  },
  {
    name: 'keys blocked by failed events at six destinations',
    ...blocked,
    size: 600,
    claims: 2,
    make: async ({ add, query }, size) => {
      for (const name of ['a', 'b', 'c', 'd', 'e', 'q']) {
        if (name !== 'q') {
          await query(`INSERT INTO outbox.destinations (name) VALUES ('${name}')`)
        }
        await add(size / 100, 'failed', consecutiveKeys(1), { destination: `'${name}'` })
        await add(size, 'due', consecutiveKeys(100), { destination: `'${name}'` })
      }
    },
  },
  {
    name: 'thousands of events blocked by one failed event',
    ...blocked,
    ...longTail,
    make: async ({ add }, size) => {
      await add(1, 'failed', `'k'`)
      await add(size, 'due', `'k'`)
    },
  },
  {
    name: 'thousands of healthy events across 100 keys',
    ...blocked,
    ...longTail,
    make: ({ add }, size) => add(size, 'due', roundRobinKeys(100)),
  },

  { name: 'healthy events that have no ordering key', make: ({ add }, size) => add(size, 'due') },
  { name: 'three healthy events per key', make: ({ add }, size) => add(size, 'due', consecutiveKeys(3)) },
  {
    name: "failed events that don't block other events",
    isBlocked: true,
    make: ({ add }, size) => add(size, 'failed', uniqueKey),
  },
  {
    name: 'failed events that another destination has accepted',
    isBlocked: true,
    make: async ({ add, query }, size) => {
      await add(size, 'failed', uniqueKey)
      await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts)
        SELECT event_id, 'other', due_at, 'delivered', 1 FROM outbox.queue`)
    },
  },
  {
    name: 'one healthy event after every 99 blocked events',
    make: async ({ add }, size) => {
      await add(size, 'failed', uniqueKey)
      await add(size, 'due', `CONCAT(CASE WHEN i % 100 = 0 THEN 'healthy' ELSE 'k' END, i)`)
    },
  },
  { name: 'keys whose first event is due for a retry', claims: 6, make: pairs('due for a retry') },
  { name: 'keys whose first event has an expired lease', size: 300, claims: 6, make: leasedHeads(0) },
  {
    name: 'keys whose first event is delayed after repeated relay crashes',
    isBlocked: true,
    make: pairs('delayed suspect'),
  },
  {
    name: 'blocked events that are suspected of crashing a relay',
    isBlocked: true,
    claims: 4,
    make: pairs('failed', 'suspect'),
  },
  {
    name: 'blocked events that an operator has prioritized',
    isBlocked: true,
    claims: 4,
    make: pairs('failed', 'sent by an operator'),
  },
  {
    name: 'events parked behind an event that was just retried',
    claims: 6,
    make: pairs('due since a moment', 'parked'),
  },
  { name: 'keys that were just unblocked by a discard', claims: 6, make: pairs('due', 'parked') },
  {
    name: 'scheduled events that all become due at the same time',
    claims: 6,
    make: ({ add }, size) => add(size, 'due since a moment'),
  },
  {
    name: 'ordered events that an operator has prioritized',
    claims: 6,
    make: ({ add }, size) => add(size, 'sent by an operator', roundRobinKeys(size / 4)),
  },
  {
    name: 'ordered events that have large payloads',
    claims: 6,
    make: ({ add }, size) => add(size, 'due', consecutiveKeys(3), { bytes: 40_000 }),
  },
  {
    name: 'ordered events waiting behind a half-open circuit breaker',
    ...longTail,
    size: 20_000,
    make: async ({ add, query }, size) => {
      await add(size, 'due', consecutiveKeys(4))
      await query(`UPDATE outbox.destinations SET failures = 3, rejections = 3 WHERE name = 'q'`)
    },
  },
  {
    name: 'unrouted events that now match a route',
    size: 5000,
    claims: 4,
    hasLinearClaims: true,
    make: ({ add }, size) => add(size, 'due', uniqueKey, { destination: `''` }),
  },
]
