// Replaces and renames webhooks and routing keys, whose recorded targets don't show who the consumer is.
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { getTargetsByName } from '../../../src/config/destinations.js'
import { digestSettings, getEndpoints } from '../../../src/config/setting-digests.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import type { Destination, Destinations } from '../../../src/destinations/kinds.js'
import { changeDestinations } from '../../../src/operations/install/change-destinations.js'
import { recordSettingDigests } from '../../../src/store/routing/configure.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('change_of_endpoints')

beforeEach(() => rig.clear([], []))

/** Release 0.18.0 stores the same setting digests, but no digest in the targets, and compares targets as text. */
async function deploy(release: '0.18.0' | 'current', destinations: Destinations): Promise<void> {
  const database = rig.executor
  const names = Object.keys(destinations)
  const routing = {
    destinations: names,
    routes: [{ eventType: 'Invoice', to: names }],
    targets: getTargetsByName(destinations),
    endpoints: release === 'current' ? getEndpoints(destinations) : undefined,
  }

  const deadline = deadlineAfter(systemClock, 60_000)
  await changeDestinations({ database, schema: 'outbox', clock: systemClock, deadline }, routing)
  await recordSettingDigests(database, 'outbox', digestSettings({ destinations, source: 'shop' }))
}

async function listBacklogs(): Promise<string[]> {
  const rows = await rig.query<{ destination: string }>('SELECT destination FROM outbox.queue ORDER BY destination')
  return rows.map(({ destination }) => destination)
}

const webhook = (path: string): Destination => ({ type: 'webhook', url: `https://partner.test/${path}` })
const exchange = { type: 'rabbitmq', url: 'amqps://broker.test', exchange: 'shop' } as const

describe.each<[string, Destination, Destination]>([
  ['paths', webhook('private-1'), webhook('private-2')],
  ['queries', webhook('?private-1'), webhook('?private-2')],
  ['routing keys', { ...exchange, routingKey: 'private-1' }, { ...exchange, routingKey: 'private-2' }],
  ['a routing key and the default', { ...exchange, routingKey: 'private-1' }, exchange],
  ['the default and a routing key', exchange, { ...exchange, routingKey: 'private-2' }],
])('two consumers that differ in %s', (_, first, second) => {
  test.each([
    ['current', 'current'],
    ['0.18.0', 'current'],
    ['current', '0.18.0'],
  ] as const)("don't get each other's backlog when %s is followed by %s", async (before, after) => {
    await deploy(before, { acme: first })
    await rig.write('Invoice')

    await deploy(after, { globex: second })

    expect(await listBacklogs()).toEqual(['acme'])
  })

  test.each(['current', '0.18.0'] as const)('keep their own backlogs if both are renamed after %s', async (before) => {
    await deploy(before, { a: first, b: second })
    await rig.write('Invoice', null, 1, { destination: 'a' })

    await deploy('current', { c: second, d: first })

    expect(await listBacklogs()).toEqual(['d'])
  })

  test('keep their backlogs through an upgrade and a rollback', async () => {
    await deploy('0.18.0', { a: first, b: second })
    await rig.write('Invoice')

    await deploy('current', { a: first, b: second })
    await deploy('0.18.0', { a: first, b: second })

    expect(await listBacklogs()).toEqual(['a', 'b'])
  })
})

test.each(['current', '0.18.0'] as const)('a rollback to %s moves a renamed backlog back', async (release) => {
  await deploy(release, { partner: webhook('1') })
  await rig.write('Invoice')
  await deploy('current', { acme: webhook('1') })

  await deploy(release, { partner: webhook('1') })

  expect(await listBacklogs()).toEqual(['partner'])
})

test("a webhook that reuses a former name doesn't get the renamed webhook's backlog", async () => {
  await deploy('current', { partner: webhook('1') })
  await deploy('current', { acme: webhook('1') })
  await rig.write('Invoice')

  await deploy('current', { partner: webhook('2') })

  expect(await listBacklogs()).toEqual(['acme'])
})

test("the backlog stays if an earlier release didn't record the routing key", async () => {
  await deploy('0.18.0', { acme: { ...exchange, routingKey: 'acme' } })
  await recordSettingDigests(rig.executor, 'outbox', {})
  await rig.write('Invoice')

  await deploy('current', { globex: exchange })

  expect(await listBacklogs()).toEqual(['acme'])
})

test("a migration doesn't fail if the stored digests exceed the Data API's row size limit", async () => {
  await deploy('current', { partner: webhook('1') })
  await rig.write('Invoice')
  const execute = rig.executor.execute.bind(rig.executor)
  const oversize = new SqlError('oversize', 'the row is too large', { errorName: 'UnsupportedResultException' })
  const spy = vi
    .spyOn(rig.executor, 'execute')
    .mockImplementation((statement, options) =>
      statement.sql.startsWith('SELECT setting_digests') ? Promise.reject(oversize) : execute(statement, options),
    )
  onTestFinished(() => spy.mockRestore())

  await deploy('current', { acme: webhook('1') })

  expect(await listBacklogs()).toEqual(['acme'])
})

test("a webhook's path isn't stored, and operators don't see its digest", async () => {
  await deploy('current', { partner: webhook('private') })
  await rig.write('Invoice')

  expect(JSON.stringify(await rig.query('SELECT target FROM outbox.destinations'))).not.toContain('private')
  expect(await rig.store.backlog()).toContainEqual(expect.objectContaining({ target: 'https://partner.test' }))
})
