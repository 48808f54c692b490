// Drains one ordering key from PostgreSQL into a real Kafka broker with a 20 ms round trip, with and without batching.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { pickFreePort } from '../../scripts/support/ports.js'
import { resolveTuning } from '../../src/config/relay-tuning.js'
import { deadlineAfter } from '../../src/core/model/deadline.js'
import { relayPass } from '../../src/core/relay/relay-pass.js'
import { openDatabase } from '../../src/db/open-database.js'
import { systemClock, systemRandom } from '../../src/db/shared/system-clock.js'
import { loadClient } from '../../src/destinations/kafka/client.js'
import { connect } from '../../src/destinations/kafka/connect.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { createOutboxStore } from '../../src/store/relay/outbox-store.js'
import { startKafka } from '../../test/support/destinations/kafka.js'
import { DESTINATION } from '../../test/support/load/workload.js'
import { startTcpProxy } from '../../test/support/network/tcp-proxy.js'
import { install, openOutboxes } from '../support/outboxes.js'
import { interleave, ratePerSecond, type Suite } from '../support/suite.js'

const ROUND_TRIP_MS = 20

export const suite: Suite = async (context) => {
  await loadClient()

  const port = await pickFreePort()
  const proxy = await startTcpProxy(port)
  context.atEnd(() => proxy.stop())
  proxy.latency(ROUND_TRIP_MS / 2)

  const kafka = await startKafka({
    listeners: { DISTANT: { protocol: 'PLAINTEXT', port, advertisedPort: proxy.port } },
  })
  context.atEnd(() => kafka.stop())

  const server = await startPostgres()
  context.atEnd(() => server.stop())
  await install('postgres', server.url(), 'outbox')
  const { empty, write, query } = await openOutboxes('postgres', server.url(), context)

  const database = openDatabase({ kind: 'direct', url: server.url() })
  context.atEnd(() => database.close())
  const tuning = resolveTuning({})
  const policy = { maxAttempts: tuning.maxAttempts, baseMs: tuning.retryBaseMs, capMs: tuning.retryCapMs }

  const drain = (count: number, keepsKeyOrder: boolean) => async (): Promise<number> => {
    const topic = randomUUID()
    await kafka.createTopic(topic)
    await empty('outbox')
    await write('outbox', count, 1)
    const queued = await query<{ event_id: string }>('SELECT event_id FROM outbox.queue ORDER BY seq')

    const connection = connect(
      { type: 'kafka', bootstrapServers: `127.0.0.1:${proxy.port}`, topic },
      { ...tuning, source: 'bench' },
    )
    const deadline = deadlineAfter(systemClock, 600_000)
    const rate = await ratePerSecond(count, () =>
      relayPass({
        store: createOutboxStore(database, { schema: 'outbox' }),
        settings: { ...tuning, profile: 'drain', policy },
        publishers: new Map([[DESTINATION, { ...connection.publisher(undefined), keepsKeyOrder }]]),
        telemetry: { metric: () => undefined, log: () => undefined },
        clock: systemClock,
        random: systemRandom,
        relay: randomUUID(),
        deadline,
        hardDeadline: deadline,
      }),
    )
    await connection.close?.()

    const receivedIds = (await kafka.read(topic)).map(({ headers }) => headers['eventId'])
    assert.deepEqual(
      receivedIds,
      queued.map(({ event_id }) => event_id),
      'every event must arrive once and in order',
    )
    return rate
  }

  const { together, alone } = await interleave(context, {
    together: drain(context.size(10_000), true),
    alone: drain(context.size(400), false),
  })

  const baseline = { name: 'one event a request', value: alone }
  return [
    {
      measure: `one key to Kafka at ${ROUND_TRIP_MS} ms`,
      unit: 'events/s',
      value: together,
      baseline,
      target: { atLeast: 10 },
    },
  ]
}
