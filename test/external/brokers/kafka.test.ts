import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { pickFreePort } from '../../../scripts/support/ports.js'
import { connect } from '../../../src/destinations/kafka/connect.js'
import { publisherContract } from '../../e2e/publishers/publisher-contract.js'
import { kafkaPublisher, publishEvents } from '../../support/destinations/open-publisher.js'
import { startKafka } from '../../support/destinations/kafka.js'
import { startTcpProxy } from '../../support/network/tcp-proxy.js'

const port = await pickFreePort()
const proxy = await startTcpProxy(port)
const kafka = await startKafka({
  neverRestarts: true,
  listeners: { PROXIED: { protocol: 'PLAINTEXT', port, advertisedPort: proxy.port } },
})
const bootstrapServers = `127.0.0.1:${proxy.port}`
afterAll(() => Promise.all([proxy.stop(), kafka.stop()]))
afterEach(() => {
  vi.useRealTimers()
  proxy.restore()
})

const readStoredIds = async (topic: string): Promise<string[]> =>
  (await kafka.read(topic)).map(({ headers }) => headers['eventId']!)
const buildPayload = (bytes: number): string => JSON.stringify('x'.repeat(bytes))

publisherContract('Kafka', async (topic) => {
  await kafka.createTopic(topic, { partitions: 1 })
  let readCount = 0
  return {
    publisher: (format) => kafkaPublisher({ bootstrapServers, topic, format }),
    async arrived() {
      const records = (await kafka.read(topic)).slice(readCount)
      readCount += records.length
      return records.map(({ headers, value }) => ({ eventId: headers['eventId']!, text: value }))
    },
    whileUnreachable(use) {
      proxy.refuse()
      return use().finally(() => proxy.restore())
    },
    whileLosingReplies(use) {
      proxy.dropReply('eventId')
      return use()
    },
  }
})

describe('a Kafka destination', () => {
  it('fails only an oversized record and leaves later records with the same key unsent', async () => {
    await kafka.createTopic('small', { partitions: 3, config: { 'max.message.bytes': '5000' } })
    const events = Array.from({ length: 100 }, (_, n) => ({
      id: `${n}`,
      orderingKey: `k${n % 10}`,
      payload: buildPayload(n === 43 ? 6000 : 1),
    }))
    const expected = events.map((_, n) =>
      n === 43 ? 'event KafkaRecordTooLarge' : n > 43 && n % 10 === 3 ? 'unsent' : 'accepted',
    )

    expect(await publishEvents(kafkaPublisher({ bootstrapServers, topic: 'small' }), events)).toEqual(expected)
    const byKey = (a: number, b: number): number => (a % 10) - (b % 10)
    const accepted = [...expected.keys()].filter((n) => expected[n] === 'accepted')
    expect((await readStoredIds('small')).map(Number).sort(byKey)).toEqual(accepted.sort(byKey))
  })

  it('fails only the keyless record on a compacted topic without duplicating the others', async () => {
    await kafka.createTopic('compacted', { config: { 'cleanup.policy': 'compact' } })
    const events = ['a', 'b', null, 'c', 'd'].map((orderingKey) => ({ id: String(orderingKey), orderingKey }))

    const results = await publishEvents(kafkaPublisher({ bootstrapServers, topic: 'compacted' }), events)

    expect(results).toEqual(['accepted', 'accepted', 'event KafkaInvalidRecord', 'accepted', 'accepted'])
    expect((await readStoredIds('compacted')).sort()).toEqual(['a', 'b', 'c', 'd'])
  })

  it("delivers the largest record that maxBytes allows if maxBytes equals the topic's max.message.bytes", async () => {
    await kafka.createTopic('exact', { partitions: 1, config: { 'max.message.bytes': '20000' } })
    const publisher = kafkaPublisher({ bootstrapServers, topic: 'exact', maxBytes: 20_000 })
    const event = {
      orderingKey: 'k'.repeat(200),
      eventType: 'T'.repeat(100),
      headers: `{"traceparent":${buildPayload(70)}}`,
    }

    let results: string[] | undefined
    for (let bytes = 20_000; results === undefined; bytes--) {
      results = await publishEvents(publisher, [{ ...event, payload: buildPayload(bytes) }]).catch(() => undefined)
    }

    expect(results).toEqual(['accepted'])
  })

  it('returns the retryable error KafkaTopicNotFound until the topic is created', async () => {
    const publisher = kafkaPublisher({ bootstrapServers, topic: 'late' })
    expect(await publishEvents(publisher)).toEqual(['busy KafkaTopicNotFound'])

    await kafka.createTopic('late', { partitions: 1 })
    expect(await publishEvents(publisher)).toEqual(['accepted'])
  })

  it('times out on a hanging bootstrap server and tries the next server', async () => {
    await kafka.createTopic('hanging', { partitions: 1 })
    const publisher = kafkaPublisher({
      bootstrapServers: `${bootstrapServers},${kafka.bootstrapServers}`,
      topic: 'hanging',
    })
    expect(await publishEvents(publisher)).toEqual(['accepted'])

    proxy.hang()
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const hanging = publishEvents(publisher)
    await vi.advanceTimersByTimeAsync(120_000)
    vi.useRealTimers()

    expect(await hanging).toEqual(['busy KafkaUnavailable'])
    expect(await publishEvents(publisher)).toEqual(['accepted'])
  })

  it('uses discovered brokers in later runs after the only bootstrap server is lost', async () => {
    await kafka.createTopic('discovered', { partitions: 1 })
    const alias = await startTcpProxy(port)
    onTestFinished(() => alias.stop())

    const connection = connect(
      { type: 'kafka', bootstrapServers: `127.0.0.1:${alias.port}`, topic: 'discovered' },
      { source: 'shop', requestTimeoutMs: 120_000 },
    )
    onTestFinished(() => connection.close?.())
    const publisher = connection.publisher(undefined)
    expect(await publishEvents(publisher)).toEqual(['accepted'])

    await alias.stop()
    await connection.close?.()
    expect(await publishEvents(publisher)).toEqual(['accepted'])
  })

  it('closes its sockets after a run and reconnects for the next run', async () => {
    await kafka.createTopic('passes', { partitions: 1 })
    const connection = connect(
      { type: 'kafka', bootstrapServers, topic: 'passes' },
      { source: 'shop', requestTimeoutMs: 120_000 },
    )

    for (const id of ['first', 'second']) {
      await publishEvents(connection.publisher(undefined), [{ id }])
      await connection.close?.()
      await expect.poll(() => proxy.open(), { timeout: 120_000 }).toBe(0)
    }

    expect(await readStoredIds('passes')).toEqual(['first', 'second'])
  })
})

it('the publisher returns RetryAfter instead of sending more records after it exceeds a Kafka quota', async () => {
  onTestFinished(() => kafka.setQuota(undefined))
  await kafka.setQuota(100)
  // The broker applies metadata changes in order, so the quota holds once the topic exists.
  await kafka.createTopic('quota', { partitions: 1 })
  const publisher = kafkaPublisher({ bootstrapServers, topic: 'quota' })

  const requests = ['first', 'second', 'third'].map((id) =>
    publishEvents(publisher, [{ id, payload: buildPayload(100_000) }]),
  )

  expect((await Promise.all(requests)).flat()).toEqual(['accepted', 'busy RetryAfter', 'busy RetryAfter'])
  expect(await publishEvents(publisher)).toEqual(['busy RetryAfter'])
  expect(await readStoredIds('quota')).toEqual(['first'])
})
