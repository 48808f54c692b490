import { execFile } from 'node:child_process'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { promisify } from 'node:util'
import { Consumer } from '@platformatic/kafka'
import pg from 'pg'
import { type CloudEvent, Kafka } from 'cloudevents'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { pickFreePort, listenLocally } from '../../../scripts/support/ports.js'
import { createInbox, eventHandler, fromKafka } from '../../../src/client/drivers/pg.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { prepareAll } from '../../e2e/publishers/publisher-contract.js'
import { kafkaPublisher, publishEvents } from '../../support/destinations/open-publisher.js'
import { QUICK_JVM, startKafka } from '../../support/destinations/kafka.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { relayRig } from '../../support/relay/relay.js'

const PAYLOAD = ' { "z":1, "a":9007199254740993,\t"a":1.10,\r\n"escaped":"\\u0041", "text":"Zoë 📦 \uFFFF" }\n'
const TRACEPARENT = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'

const port = await pickFreePort()
const sentThroughTap: Buffer[] = []
const tap = createServer((socket) => {
  pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined)
  socket.on('data', (chunk: Buffer) => sentThroughTap.push(chunk))
})
const advertisedPort = await listenLocally(tap)

const kafka = await startKafka({ listeners: { TAPPED: { protocol: 'PLAINTEXT', port, advertisedPort } } })
const { bootstrapServers } = kafka
afterAll(() => kafka.stop().finally(() => tap.close()))

const rig = await relayRig()
await rig.api.db.query(inboxSql({ schema: 'outbox' }))

describe('a Kafka record', () => {
  it('is sent with acks=all', async () => {
    await kafka.createTopic('acks')
    await publishEvents(kafkaPublisher({ bootstrapServers: `127.0.0.1:${advertisedPort}`, topic: 'acks' }))

    const wire = Buffer.concat(sentThroughTap)
    const clientIdAt = wire.lastIndexOf('outbox-relay')
    // Produce has API key 0. The client ID is followed by empty tags, a null transactional ID and `acks`.
    expect({ apiKey: wire.readInt16BE(clientIdAt - 10), acks: wire.readInt16BE(clientIdAt + 14) }).toEqual({
      apiKey: 0,
      acks: -1,
    })
  })

  it("reaches a Java consumer unchanged, in Java's default partition and at the reported offset", async () => {
    await kafka.createTopic('java', { partitions: 7 })
    const keys = Array.from({ length: 1000 }, (_, n) => `${n}-${['order', 'ключ', '📦'][n % 3]!.repeat(n % 5)}`)
    const publisher = kafkaPublisher({ bootstrapServers, topic: 'java', format: 'raw' })

    const result = await publisher.publish(
      prepareAll(
        publisher,
        keys.map((orderingKey) => outboundEvent({ orderingKey, payload: PAYLOAD })),
      ),
    )
    expect(result.kind).toBe('answered')

    const program = [
      ...QUICK_JVM,
      '-cp',
      kafka.classPath,
      'test/external/kafka/ReadTopic.java',
      bootstrapServers,
      'java',
      '1000',
    ]
    const { stdout } = await promisify(execFile)('java', program, { timeout: 240_000 })

    const positions = new Map<string | undefined, string>()
    for (const line of stdout.trim().split('\n')) {
      const [partition, javaPartition, offset, ...fields] = line.split(' ')
      const [key, value, contentType] = fields.map((field) => Buffer.from(field, 'base64').toString())
      expect([partition, value, contentType]).toEqual([javaPartition, PAYLOAD, 'application/json'])
      positions.set(key, `${partition}@${offset}`)
    }
    expect(result).toEqual({
      kind: 'answered',
      entries: keys.map((key) => ({ kind: 'accepted', messageId: positions.get(key) })),
    })
  })

  it('is a valid event for the CloudEvents SDK', async () => {
    await kafka.createTopic('sdk')
    const headers = JSON.stringify({ traceparent: TRACEPARENT, 'X-Tenant': 'ünï' })
    await publishEvents(kafkaPublisher({ bootstrapServers, topic: 'sdk' }), [
      { id: 'e1', orderingKey: 'k', headers, payload: PAYLOAD },
    ])

    const record = (await kafka.read('sdk'))[0]!
    const event = Kafka.toEvent({ ...record, body: record.value }) as CloudEvent<unknown>
    expect(event.validate()).toBe(true)
    expect(event).toMatchObject({
      id: 'e1',
      source: 'shop',
      type: 'OrderCreated',
      partitionkey: 'k',
      xtenant: 'ünï',
      data: { z: 1 },
    })
    expect(record.value).toContain(`"data":${PAYLOAD}}`)
    expect(record.headers).toMatchObject({ eventId: 'e1', eventType: 'OrderCreated', traceparent: TRACEPARENT })
  })
})

describe.each([
  { by: 'broker', bytes: 6000, maxBytes: undefined, code: 'KafkaRecordTooLarge' },
  { by: 'broker', bytes: 60_000, maxBytes: undefined, code: 'KafkaRecordTooLarge' },
  { by: 'relay', bytes: 4900, maxBytes: 5000, code: 'TooLarge' },
])('a $bytes byte Kafka record that the $by rejects as too large', ({ bytes, maxBytes, code }) => {
  it.each([
    { onFailure: 'block', written: ['1', '2'], waiting: ['4', '5'] },
    { onFailure: 'skip', written: ['1', '2', '4', '5'], waiting: [] },
  ] as const)(
    'is the only event with its ordering key that fails if onFailure is $onFailure',
    async ({ onFailure, written, waiting }) => {
      const topic = `${onFailure}-${bytes}`
      await kafka.createTopic(topic, { partitions: 3, config: { 'max.message.bytes': '5000' } })
      await rig.reset()
      await rig.configure(['queue'], [{ eventType: '*', to: 'queue', onFailure }])
      await rig.write(`SELECT n::text, '["' || repeat('x', CASE WHEN (k, n) = (0, 3) THEN ${bytes} ELSE 1 END) || '"]', k::text, NULL
      FROM generate_series(1, 5) n, generate_series(0, 9) k
      ORDER BY n, k`)

      const publishers = { queue: kafkaPublisher({ bootstrapServers, topic, maxBytes }) }
      await rig.pass({ publishers, passMs: 200_000, settings: { leaseSeconds: 200 } })

      const records = await kafka.read(topic)
      for (let k = 0; k < 10; k++) {
        const types = records.filter(({ key }) => key === String(k)).map(({ headers }) => headers['eventType'])
        expect(types).toEqual(k === 0 ? written : ['1', '2', '3', '4', '5'])
      }

      const queue = await rig.api.db
        .query(`SELECT event_type, failed_at IS NOT NULL AS failed, tries, attempts, last_error_code
      FROM outbox.queue
      ORDER BY seq`)
      expect(queue).toMatchObject([
        { event_type: '3', failed: true, last_error_code: code },
        ...waiting.map((type) => ({ event_type: type, failed: false, tries: 0, attempts: 0, last_error_code: null })),
      ])
      expect(await rig.api.db.query('SELECT DISTINCT attempts FROM outbox.receipts')).toEqual([{ attempts: 1 }])
    },
  )
})

it.each(['cloudevents', 'raw'] as const)(
  'the inbox handles a duplicate record once in the %s format',
  async (format) => {
    await kafka.createTopic(format, { partitions: 1 })
    const event = outboundEvent({ eventType: 'Bestellung📦' })
    await publishEvents(kafkaPublisher({ bootstrapServers, topic: format, format }), [event, event])

    const database = new pg.Pool({ connectionString: rig.api.pgUrl })
    const consumer = new Consumer({
      clientId: 'test',
      groupId: format,
      bootstrapBrokers: [bootstrapServers],
      retries: 60,
    })
    onTestFinished(() => consumer.close(true).finally(() => database.end()))
    const handledEvents: unknown[] = []
    const handle = eventHandler(createInbox({ database, consumer: format }), {
      [event.eventType]: ({ id, data }: { id: string; data: unknown }) =>
        Promise.resolve(void handledEvents.push({ id, data })),
    })

    for await (const record of await consumer.consume({
      topics: [format],
      mode: 'earliest',
      autocommit: false,
      maxWaitTime: 100,
    })) {
      await handle(fromKafka(record))
      if (record.offset === 1n) {
        break
      }
    }

    expect(handledEvents).toEqual([{ id: event.id, data: { orderId: 42 } }])
  },
)

it('a publisher treats a frozen or killed broker as unavailable and delivers after it restarts', async () => {
  await kafka.createTopic('restart', { partitions: 1 })
  const publisher = kafkaPublisher({ bootstrapServers, topic: 'restart' })
  await publishEvents(publisher, [{ id: 'before' }])

  kafka.freeze()
  expect(await publishEvents(kafkaPublisher({ bootstrapServers, topic: 'restart' }, 500))).toEqual([
    'busy KafkaUnavailable',
  ])

  const inFlight = publishEvents(publisher, [{ id: 'unconfirmed' }])
  await kafka.kill()
  expect(await inFlight).toEqual(['busy KafkaUnavailable'])

  await kafka.start()
  await expect
    .poll(() => publishEvents(publisher, [{ id: 'after' }]), { timeout: 120_000, interval: 500 })
    .toEqual(['accepted'])
  expect((await kafka.read('restart')).map(({ headers }) => headers['eventId'])).toEqual(['before', 'after'])
})
