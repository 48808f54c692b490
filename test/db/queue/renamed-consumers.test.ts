// Shows which deployments can replace a checked consumer in one step (ADR 64).
import { beforeEach, describe, expect, test } from 'vitest'
import type { ExpectedConsumers } from '../../../src/core/model/expected-consumers.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { installOutbox, type InstallRequest } from '../../../src/operations/install/install-outbox.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { readConsumerDeclaration, writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import { installEmptyInbox } from '../../support/database/pruning.js'
import { delivered, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('renamed_consumers')
const database = rig.executor as SqlDatabase

interface Changes extends Pick<InstallRequest, 'installation' | 'takeOverFrom'> {
  readonly isInEffect?: boolean
  readonly targets?: Record<string, string>
}

/** Deploys consumers as `addConsumer` does, each with its own queue. */
function deploy(consumers: ExpectedConsumers['consumers'], { isInEffect, targets, ...claim }: Changes = {}) {
  const destinations = Object.keys(consumers)
  const routes = [...new Set(Object.values(consumers).flat())].map((eventType) => ({
    eventType,
    to: destinations.filter((name) => consumers[name]!.includes(eventType)),
  }))
  const queues = Object.fromEntries(destinations.map((name) => [name, `arn:aws:sqs:eu-central-1:111122223333:${name}`]))
  const checked = Object.fromEntries(Object.entries(consumers).filter(([, types]) => types.length > 0))

  return installOutbox(
    { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) },
    {
      installation: 'shop',
      ...claim,
      routing: { destinations, routes, targets: { ...queues, ...targets }, isInEffect },
      expectedConsumers: { consumers: checked, afterSeconds: 3600 },
      readUsers: () => Promise.resolve([]),
    },
  )
}

async function listRouted(): Promise<string[]> {
  const rows = await rig.query<{ destination: string }>('SELECT destination FROM outbox.routes ORDER BY destination')
  return rows.map(({ destination }) => destination)
}

async function deliver(): Promise<void> {
  await rig.write('Placed')
  await rig.settle('stock', await rig.claim('stock'), delivered)
}

beforeEach(async () => {
  await rig.clear([], [])
  await rig.query("UPDATE outbox.meta SET installation = 'shop'")
  await installEmptyInbox(rig.engine, rig)
  await writeConsumerDeclaration(database, 'outbox', null)
  await deploy({ stock: ['Placed'] })
})

describe('renaming a consumer in one deployment', () => {
  const insertRecord =
    rig.engine === 'mysql'
      ? "INSERT INTO outbox.inbox_events (consumer, event_id, call_id) VALUES ('stock', 'a', UUID())"
      : "INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ('stock', 'a')"

  test.each<[string, () => Promise<unknown>]>([
    ['a queued event', () => rig.write('Placed')],
    ['a receipt', deliver],
    ['an inbox record', () => rig.query(insertRecord)],
  ])('is refused and changes nothing if the old name has %s', async (_, use) => {
    await use()

    await expect(deploy({ inventory: ['Placed', 'Paid'] })).rejects.toThrow(
      'this deployment replaces the consumer "stock" with "inventory"',
    )

    expect(await listRouted()).toEqual(['stock'])
    expect(await readConsumerDeclaration(database, 'outbox')).toMatchObject({ consumers: [{ name: 'stock' }] })
  })

  test('is allowed if only another consumer has been used', async () => {
    await deploy({ stock: ['Placed'], biling: ['Paid'] })
    await deliver()

    await deploy({ stock: ['Placed'], billing: ['Paid'] })

    expect(await listRouted()).toEqual(['billing', 'stock'])
  })

  test('is allowed if the old name is unused and there is no inbox', async () => {
    await rig.query('DROP TABLE outbox.inbox_events')

    await deploy({ inventory: ['Placed'] })

    expect(await listRouted()).toEqual(['inventory'])
  })

  test('can be reverted after the new name has been used', async () => {
    await deploy({ inventory: ['Placed'] })
    await rig.write('Placed')

    await deploy({ stock: ['Placed'] })

    expect(await listRouted()).toEqual(['stock'])
  })
})

describe('a used consumer can be replaced', () => {
  beforeEach(deliver)

  test.each<[string, string, Changes]>([
    ['by a consumer for other types', 'Paid', {}],
    [
      'by a name for the same queue',
      'Placed',
      { targets: { inventory: 'arn:aws:sqs:eu-central-1:111122223333:stock' } },
    ],
    ['in a rollback', 'Placed', { isInEffect: true }],
    ['in a takeover', 'Placed', { installation: 'store', takeOverFrom: 'shop' }],
  ])('%s', async (_, type, changes) => {
    await deploy({ inventory: [type] }, changes)

    expect(await listRouted()).toEqual(['inventory'])
  })

  test('by a consumer that was prepared', async () => {
    await deploy({ stock: ['Placed'], inventory: [] })

    await deploy({ inventory: ['Placed'] })

    expect(await listRouted()).toEqual(['inventory'])
  })
})
