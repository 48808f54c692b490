import { expect, test } from 'vitest'
import type { Backlog } from '../../../src/core/model/backlog.js'
import type { OutboxStore } from '../../../src/core/ports/index.js'
import { createMonitor } from '../../../src/runtime/monitor.js'

const backlog = { destination: 'cdc', configured: true, target: 'debezium:orders', ageSeconds: 0, due: 0 } as Backlog
const healthy: Partial<OutboxStore> = {
  backlog: () => Promise.resolve([backlog]),
  findLostEvents: () => Promise.resolve({ events: 0, scan: { startId: null, nextId: 'next' } }),
  moveEventScan: () => Promise.resolve(),
  countUnsentRows: () => Promise.resolve({ refused: 0, held: 0, tables: 1 }),
  findBrokenAdoptions: () => Promise.resolve([]),
  logProblems: () => Promise.resolve([]),
  replicationSlot: () => Promise.resolve(null),
  horizonHolders: () => Promise.resolve([]),
}

/** Runs the monitor, and returns the names of the metrics that it emitted before it ended or failed. */
async function emitted(store: Partial<OutboxStore>): Promise<readonly string[]> {
  const names: string[] = []
  const telemetry = { metric: (name: string) => void names.push(name), log: () => undefined }
  const monitor = createMonitor({ store: store as OutboxStore, settings: { installation: 'shop' }, telemetry })
  await monitor({ id: 'run', deadline: { remainingMs: () => 60_000 } }).catch(() => undefined)
  return names
}

test('a complete run emits the liveness metric', async () => {
  expect(await emitted(healthy)).toEqual(expect.arrayContaining(['UnroutedAge', 'LostEvents', 'DebeziumLogDown']))
})

test.each([
  'findLostEvents',
  'moveEventScan',
  'countUnsentRows',
  'findBrokenAdoptions',
  'logProblems',
  'replicationSlot',
  'horizonHolders',
])('a run that fails in %s emits the backlog, but not the liveness metric', async (call) => {
  const names = await emitted({ ...healthy, [call]: () => Promise.reject(new Error('refused')) })
  expect(names).toContain('BacklogAge')
  expect(names).not.toContain('UnroutedAge')
})
