// Tests the commands that repair or backfill one consumer.
import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { executeInBatches } from '../../../src/operations/actions/batches.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { delivered, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('replay_types')
const { claim, settle, query } = rig

const outbox = (command: string) => runOnDatabase(rig.url, command.split(' '))
const readQueue = () => query('SELECT event_id AS id, destination FROM outbox.queue ORDER BY seq')

/** One key's history. The IDs descend, so sorting by ID gives the wrong order. */
const TYPES = ['Placed', 'Paid', 'Noted', 'Placed', 'paid', 'Paid', 'Paid', 'Placed']
const writtenIds = TYPES.map((): string => randomUUID())
  .sort()
  .reverse()
const selectedIds = writtenIds.filter((_, index) => TYPES[index] === 'Placed' || TYPES[index] === 'Paid')

beforeEach(async () => {
  await rig.clear(['bus', 'stock', 'reports'], [{ eventType: '*', to: ['bus', 'stock'] }])
  for (const [index, id] of writtenIds.entries()) {
    const sql = `INSERT INTO outbox.events (id, event_type, ordering_key, payload) VALUES ($1, $2, 'order-1', '{}')`
    await query(sql, [id, TYPES[index]])
  }

  for (const destination of ['bus', 'stock']) {
    for (let events = await claim(destination); events.length > 0; events = await claim(destination)) {
      await settle(destination, events, delivered)
    }
  }
})

test('replay --destination queues events only for that destination', async () => {
  expect(await outbox('replay --destination stock --reason purged')).toMatchObject({ code: 0 })

  expect(await readQueue()).toEqual(writtenIds.map((id) => ({ id, destination: 'stock' })))
})

describe('multiple types', () => {
  test.each(['--type Placed --type Paid', '--type Paid --type Placed --type Paid'])(
    'are replayed in their original order with %s',
    async (types) => {
      const { out } = await outbox(`replay --destination bus ${types} --to reports --reason backfill`)

      expect(out).toBe('6 events queued for replay: 6 at "reports"\n')
      expect(await readQueue()).toEqual(selectedIds.map((id) => ({ id, destination: 'reports' })))
    },
  )

  test('are not selected by a stray argument after --type', async () => {
    expect(await outbox('replay --type Paid order-1 --reason backfill')).toMatchObject({ code: 2 })

    expect(await readQueue()).toEqual([])
  })

  test('stay in order across the batches of a replay', async () => {
    const selection = { destination: 'bus', eventTypes: ['Paid', 'Placed'], untilMs: Date.now() + 60_000 }

    await executeInBatches(
      rig.executor as SqlDatabase,
      'outbox',
      { action: 'replay', filter: { ...selection, to: 'reports', replayId: randomUUID() } },
      { actor: 'test', reason: 'test' },
      { batchEvents: 2, onBatch: () => undefined },
    )

    expect(await readQueue()).toEqual(selectedIds.map((id) => ({ id, destination: 'reports' })))
  })

  test('share the order and the limit of a list', async () => {
    const { out } = await outbox('list --type Paid --type Placed --key order-1 --destination bus --limit all --oldest')
    const newest = await outbox('list --type Paid --type Placed --destination bus --limit 3 --json')

    expect(out.match(/[\da-f-]{36}/g)).toEqual(selectedIds)
    expect(JSON.parse(newest.out)).toMatchObject({ more: true, events: { length: 3 } })
  })
})
