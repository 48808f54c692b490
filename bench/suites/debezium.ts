// Compares one relay with Debezium's outbox event router by draining a backlog with 1,000 keys from PostgreSQL into a
// real Kafka broker.
import { Consumer } from '@platformatic/kafka'
import { waitFor } from '../../scripts/support/poll.js'
import { connect } from '../../src/destinations/kafka/connect.js'
import { startKafkaConnect } from '../../test/support/destinations/kafka-connect.js'
import { startKafka } from '../../test/support/destinations/kafka.js'
import { PAYLOAD } from '../../test/support/load/workload.js'
import { createRelayContestant } from '../support/contestants.js'
import { startOutboxes } from '../support/outboxes.js'
import { interleave, ratePerSecond, type Suite } from '../support/suite.js'

const NAME = 'bench'
const KEYS = 1000
/** Unlike the tests, the benchmark leaves the optimizing compiler on. */
const JVM_FLAGS = ['-Xms1g', '-Xmx1g']
const STRING_CONVERTER = 'org.apache.kafka.connect.storage.StringConverter'

/** Debezium reads from the second outbox, using larger batches than the default. */
const config = {
  'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
  'plugin.name': 'pgoutput',
  'database.dbname': 'postgres',
  'publication.autocreate.mode': 'filtered',
  'table.include.list': 'released.events',
  'snapshot.mode': 'no_data',
  'topic.prefix': NAME,
  'topic.creation.default.partitions': '1',
  'topic.creation.default.replication.factor': '1',
  'heartbeat.interval.ms': '1000',
  'poll.interval.ms': '50',
  'max.batch.size': '8192',
  'max.queue.size': '32768',
  'producer.override.batch.size': '262144',
  'key.converter': STRING_CONVERTER,
  'value.converter': STRING_CONVERTER,
  transforms: 'outbox',
  'transforms.outbox.type': 'io.debezium.transforms.outbox.EventRouter',
  'transforms.outbox.table.field.event.key': 'ordering_key',
  'transforms.outbox.route.by.field': 'event_type',
  'transforms.outbox.route.topic.replacement': NAME,
}

export const suite: Suite = async (context) => {
  const outboxes = await startOutboxes('postgres', context)
  await outboxes.query('ALTER TABLE released.events DISABLE TRIGGER enqueue')
  // The relay has its own server. Otherwise the connector would decode the relay's WAL while the relay is being timed.
  const relayOutboxes = await startOutboxes('postgres', context)

  const kafka = await startKafka({ jvmFlags: JVM_FLAGS })
  context.atEnd(() => kafka.stop())
  const { bootstrapServers } = kafka
  await kafka.createTopic(NAME)

  const worker = await startKafkaConnect(bootstrapServers, JVM_FLAGS)
  context.atEnd(() => worker.stop())
  await worker.add({ name: NAME, config }, outboxes.url)

  const consumer = new Consumer({ clientId: NAME, groupId: NAME, bootstrapBrokers: [bootstrapServers] })
  context.atEnd(() => consumer.close())
  const countRecords = async (): Promise<number> =>
    (await consumer.listOffsets({ topics: [NAME] })).get(NAME)!.reduce((sum, offset) => sum + Number(offset), 0)

  const count = context.size(50_000)
  const measureRate = async (start: () => Promise<unknown>): Promise<number> => {
    const expected = (await countRecords()) + count
    await start()
    return ratePerSecond(count, () =>
      waitFor('all records', { seconds: 300 }, async () => (await countRecords()) >= expected),
    )
  }

  const contestants = {
    async ours(): Promise<number> {
      const connection = connect(
        { type: 'kafka', bootstrapServers, topic: NAME },
        { requestTimeoutMs: 5000, source: NAME },
      )
      const relay = await createRelayContestant('outbox', { publisher: connection.publisher(undefined) })({
        ...relayOutboxes,
        payload: PAYLOAD,
        keys: KEYS,
      })
      await relay.write(count)

      let stop: (() => Promise<unknown>) | undefined
      const rate = await measureRate(async () => (stop = await relay.start(() => undefined)))

      await stop?.()
      await connection.close?.()
      return rate
    },
    async debezium(): Promise<number> {
      // Commit all events together so that the measurement excludes the time to write them.
      await outboxes.query('BEGIN')
      await outboxes.write('released', count, KEYS)
      return measureRate(() => outboxes.query('COMMIT'))
    },
  }

  // This round warms up the JVMs and Node.js.
  await contestants.ours()
  await contestants.debezium()

  const { ours, debezium } = await interleave(context, contestants)
  const baseline = { name: 'Debezium', value: debezium, isPeer: true }
  return [
    { measure: 'direct to Kafka, 1,000 keys', unit: 'events/s', value: ours, baseline, target: { atLeast: 0.75 } },
  ]
}
