import { expect, inject, it } from 'vitest'
import { startDebeziumRig } from '../../support/database/debezium-rig.js'
import { ids } from '../../support/database/queue-rig.js'

const url = new URL(inject('mysqlUrl'))
url.pathname = 'mysql'
const rig = await startDebeziumRig(url.href)
const [importer, writer] = [await rig.openSession(), await rig.openSession()]
const queue = { type: 'sqs', queueUrl: 'http://127.0.0.1/000000000000/queue' } as const

it("a deployment waiting for a SERIALIZABLE writer doesn't block relays or other writers", async () => {
  await rig.deploy({ old: queue })
  for (const session of [importer, writer]) {
    await session.query('SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE')
  }
  await importer.query('BEGIN')
  await importer.write('Made')
  // Unchanged routes don't require a lock.
  await rig.deploy({ old: queue })

  const deploying = rig.deploy({ old: queue, next: queue }, [{ eventType: '*', to: 'next' }])
  await expect.poll(() => rig.query(rig.dialect.waiting)).not.toEqual([])
  const written = await writer.write('Made')
  expect(ids(await rig.claim('old'))).toEqual(written)

  await importer.query('COMMIT')
  await deploying
  const rerouted = await writer.write('Made')
  expect(ids(await rig.claim('next'))).toEqual(rerouted)
})

it("an event for Debezium stays queued if it's written with binary logging disabled", async () => {
  await rig.deploy({ cdc: { type: 'debezium', topic: 'orders' } })
  const session = await rig.openSession()
  await session.query('SET SESSION sql_log_bin = 0')
  const written = await session.write('Made', 'k')

  expect(ids(await rig.claim('cdc'))).toEqual(written)
  await expect(session.store.handOver('orders', [{ value: '{}' }])).rejects.toThrow('Debezium needs the binary log')
})
