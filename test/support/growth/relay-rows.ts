import { randomUUID } from 'node:crypto'
import { expect } from 'vitest'
import type { Claim } from '../../../src/core/ports/index.js'
import type { PlanRig } from '../database/plan-rig.js'
import { delivered } from '../database/queue-rig.js'
import { queueBuilder } from './queue-builder.js'
import type { GrowthRow, Work } from './row.js'
import { shapes, type Shape } from './shapes.js'

/** Cases where a relay claims and settles events for each queue shape. */
export const relayRows: readonly GrowthRow[] = shapes.map((shape) => ({
  size: 1500,
  // MySQL also counts the rows of its temporary tables.
  window: { postgres: 100_000, mysql: 250_000 },
  ...shape,
  name: `with ${shape.name}, a relay`,
  play: (rig, size) => (shape.holdsSnapshot ? rig.underSnapshot(() => play(rig, shape, size)) : play(rig, shape, size)),
}))

async function play(rig: PlanRig, shape: Shape, size: number): Promise<Work> {
  const { query, write, store, settle, measure } = rig.session
  const queue = queueBuilder(rig)
  await shape.make(queue, size)

  // So many blocked events follow this one that a claim does not find it among the newest.
  const middleEventId = randomUUID()
  if (shape.claims === undefined) {
    await queue.add(1, 'due', `'middle'`, { event_id: `'${middleEventId}'` })
    await queue.add(1, 'failed', `'last'`)
    await queue.add(1100, 'due', `'last'`)
  }

  const [newKeyEventId] = await write('A', 'new', 1, { destination: 'q' })
  const [otherDestinationEventId] = await write('A', 'new', 1, { destination: 'other' })
  const destinations = await query<{ name: string }>(`SELECT name FROM outbox.destinations WHERE name <> ''`)
  const limits = new Map(destinations.map(({ name }) => [name, name === 'q' ? { ...shape.limits } : {}]))

  const reads = { claims: [] as number[], settlements: [0] }
  const claimNumbers = new Map<string | undefined, number>()
  let inFlight: readonly Claim[] = []
  // Like a relay, this claims again while its last claim is in flight, and admits suspects in every second claim.
  for (let number = 1; number <= (shape.claims ?? 100) && (number <= 2 || !claimNumbers.has(middleEventId)); number++) {
    // The low-water marks expire after a time, which would make the reads depend on the speed of the machine.
    await query(`UPDATE outbox.destinations SET floors_set_at = '2000-01-01' WHERE floors_set_at IS NOT NULL`)
    const lease = { token: randomUUID(), sendBy: { remainingMs: () => Infinity } }
    const request = { lease, leaseMs: 600_000, relay: 'test', limits, maxRows: 500, maxBytes: 700_000, waitMs: 0 }
    const { result, entries } = await measure(() =>
      store.claim({ ...request, suspects: number % 2 ? 'second-crash' : 'none' }),
    )

    reads.claims.push(entries)
    for (const { id } of result.flatMap(({ events }) => events)) {
      claimNumbers.set(id, number)
    }
    for (const { destination, events } of inFlight) {
      reads.settlements.push((await measure(() => settle(destination, events, delivered))).entries)
    }
    inFlight = result
  }

  expect(
    claimNumbers.get(otherDestinationEventId),
    'the claim with the event of another destination',
  ).toBeLessThanOrEqual(2)
  if (shape.isBlocked) {
    expect(claimNumbers.get(newKeyEventId), 'the claim with the event of a new key').toBeLessThanOrEqual(2)
  }
  expect(claimNumbers.has(middleEventId), 'the event in the middle was claimed').toBe(shape.claims === undefined)
  return {
    bounded: {
      'one settlement': Math.max(...reads.settlements),
      ...(!shape.hasLinearClaims && { 'one claim': Math.max(...reads.claims) }),
    },
    linear: { 'all calls': [...reads.claims, ...reads.settlements].reduce((sum, entries) => sum + entries) },
  }
}
