import { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { compatibilityPartitioner } from '@platformatic/kafka'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { systemClock } from '../../../src/platform/system-clock.js'
import { connect } from '../../../src/destinations/kafka/connect.js'
import { ERROR_CODES, type MockBroker, startAlias, startMockKafka } from '../../support/destinations/mock-kafka.js'
import { publishEvents } from '../../support/destinations/open-publisher.js'

const PARTITION_COUNT = 3
/** The minimum time between two requests for another broker's metadata. */
const CHECK_INTERVAL_MS = 1000
const SCHEDULE_INTERVAL_MS = 60_000
const POLLING = { timeout: 10_000, interval: 20 }

const never = () => new Promise<never>(() => undefined)

function findKey(partition: number): string {
  const keys = Array.from({ length: 100 }, (_, n) => `key-${n}`)
  const hash = (key: string) => compatibilityPartitioner({ topic: 'orders' }, Buffer.from(key))
  return keys.find((key) => hash(key) % PARTITION_COUNT === partition)!
}

/** Starts a cluster in which the brokers 1, 2 and 3 lead the partitions 0, 1 and 2. */
async function setUp(bootstrapCount = 3, brokerCount = 3) {
  const brokers = (await startMockKafka(brokerCount, [1, 2, 3])) as [MockBroker, MockBroker, MockBroker]
  const addresses = brokers.slice(0, bootstrapCount).map(({ address }) => address)
  return { brokers, ...connectTo(addresses.join()) }
}

function connectTo(bootstrapServers: string, requestTimeoutMs = 600_000) {
  const connection = connect({ type: 'kafka', bootstrapServers, topic: 'orders' }, { source: 'shop', requestTimeoutMs })
  onTestFinished(() => connection.close?.())

  let nowMs = 0
  for (const method of ['nowMs', 'epochMs'] as const) {
    const clock = vi.spyOn(systemClock, method).mockImplementation(() => nowMs)
    onTestFinished(() => clock.mockRestore())
  }

  return {
    endRun: () => connection.close!(),
    advance: (ms: number) => (nowMs += ms),
    publishTo: async (partition: number, payload = '{}') => {
      const event = { orderingKey: findKey(partition), payload }
      const [result] = await publishEvents(connection.publisher(undefined), [event])
      return result
    },
  }
}

/** Tells the brokers that partition 0 has another leader. */
function elect(leader: number, brokers: readonly MockBroker[]): void {
  for (const broker of brokers) {
    broker.partitions = broker.partitions.with(0, { leader, epoch: 2 })
  }
}

/** In each case, the first broker has missed the election of broker 3 for partition 0. */
const OUTDATED_VIEWS: [string, (brokers: [MockBroker, MockBroker, MockBroker]) => void][] = [
  ['itself, and its writes time out', ([first]) => (first.onWrite = () => ERROR_CODES.timedOut)],
  ['itself, and has too few replicas', ([first]) => (first.onWrite = () => ERROR_CODES.notEnoughReplicas)],
  ['a former leader', ([first]) => (first.partitions = first.partitions.with(0, { leader: 2, epoch: 1 }))],
  [
    'a former replica',
    ([first, second]) => {
      first.partitions = first.partitions.with(0, { leader: 2, epoch: 1 })
      second.onWrite = () => ERROR_CODES.unknownPartition
    },
  ],
  [
    'a stopped broker',
    ([first, second]) => {
      first.partitions = first.partitions.with(0, { leader: 2, epoch: 1 })
      second.stop()
    },
  ],
  ['no leader', ([first]) => (first.partitions = first.partitions.with(0, { leader: -1, epoch: 1 }))],
]

describe.each(OUTDATED_VIEWS)('a single event, if the outdated first Kafka broker names %s,', (_, arrange) => {
  it('reaches the new leader within the run', async () => {
    const { brokers, publishTo } = await setUp()
    elect(3, brokers.slice(1))
    arrange(brokers)

    expect(await publishTo(0)).toMatch(/^busy /)

    await expect.poll(() => publishTo(0), POLLING).toBe('accepted')
    expect(brokers[2].counts.acceptedWrites).toBe(1)
  })

  it.each([1, 3])('reaches the new leader in the next run with %i bootstrap servers', async (bootstrapCount) => {
    const { brokers, publishTo, endRun, advance } = await setUp(bootstrapCount)
    elect(3, brokers.slice(1))
    arrange(brokers)

    expect(await publishTo(0)).toMatch(/^busy /)
    await endRun()
    advance(SCHEDULE_INTERVAL_MS)

    expect(await publishTo(0)).toBe('accepted')
  })
})

describe('a Kafka destination with outdated metadata', () => {
  it.each<[string, (broker: MockBroker) => void]>([
    ['is outdated too', (broker) => (broker.partitions = broker.partitions.with(0, { leader: 1, epoch: 1 }))],
    ['hangs', (broker) => (broker.onMetadata = never)],
    ['is stopped', (broker) => broker.stop()],
  ])('asks a third broker if the second %s', async (_, arrange) => {
    const { brokers, publishTo, advance } = await setUp()
    elect(3, brokers.slice(1))
    brokers[0].onWrite = () => ERROR_CODES.timedOut
    arrange(brokers[1])

    expect(await publishTo(0)).toBe('busy KafkaError')
    advance(CHECK_INTERVAL_MS)

    await expect.poll(() => publishTo(0), POLLING).toBe('accepted')
  })

  it("doesn't return to the outdated broker when the metadata expires", async () => {
    const { brokers, publishTo, advance } = await setUp()
    elect(3, brokers.slice(1))
    brokers[0].onWrite = () => ERROR_CODES.timedOut
    await expect.poll(() => publishTo(0), POLLING).toBe('accepted')

    advance(60_000)

    expect(await publishTo(0)).toBe('accepted')
  })

  it("doesn't return to the outdated broker when an earlier request to it fails", async () => {
    const { brokers, publishTo } = await setUp(2, 2)
    elect(2, brokers.slice(1))
    brokers[0].onWrite = vi.fn().mockReturnValueOnce(ERROR_CODES.timedOut).mockImplementation(never)
    const [first, second] = [publishTo(0), publishTo(0)]
    expect(await first).toBe('busy KafkaError')
    await expect.poll(() => brokers[1].counts.metadataRequests, POLLING).toBe(1)
    expect(await publishTo(1)).toBe('accepted')

    brokers[0].onWrite = () => ERROR_CODES.timedOut
    brokers[0].dropConnections()
    expect(await second).toBe('busy KafkaUnavailable')

    expect(await publishTo(0)).toBe('accepted')
  })

  it("doesn't return to the outdated broker after a run that sends nothing", async () => {
    const { brokers, publishTo, endRun } = await setUp(1)
    elect(3, brokers.slice(1))
    brokers[0].onWrite = () => ERROR_CODES.timedOut
    expect(await publishTo(0)).toBe('busy KafkaError')

    await endRun()
    await endRun()

    expect(await publishTo(0)).toBe('accepted')
  })

  it("doesn't return to the outdated broker after a run that ends with a write to another partition", async () => {
    const { brokers, publishTo, endRun } = await setUp(1)
    elect(3, brokers.slice(1))
    brokers[0].onWrite = () => ERROR_CODES.timedOut
    expect(await publishTo(0)).toBe('busy KafkaError')
    await expect.poll(() => brokers[1].counts.metadataRequests, POLLING).toBe(1)
    expect(await publishTo(1)).toBe('accepted')

    await endRun()

    expect(await publishTo(0)).toBe('accepted')
  })

  it('closes all sockets at the end of a run even if the other broker hangs', async () => {
    const { brokers, publishTo, endRun } = await setUp()
    brokers[0].onWrite = () => ERROR_CODES.timedOut
    brokers[1].onMetadata = never
    await publishTo(0)
    await expect.poll(() => brokers[1].counts.metadataRequests, POLLING).toBe(1)

    await endRun()

    await expect.poll(() => brokers.map((broker) => broker.countOpenConnections()), POLLING).toEqual([0, 0, 0])
  })
})

describe.each<[string, (brokers: readonly MockBroker[]) => void]>([
  ['an election', (brokers) => elect(3, brokers)],
  [
    'a lost connection',
    ([first]) => {
      first!.onWrite = vi
        .fn(() => ERROR_CODES.none)
        .mockImplementationOnce(() => {
          first!.dropConnections()
          return ERROR_CODES.timedOut
        })
    },
  ],
])('a Kafka bootstrap address that moves to another cluster after %s', (_, causeFault) => {
  async function failOneWrite() {
    const oldCluster = await startMockKafka(3, [1, 2, 3])
    const newCluster = await startMockKafka(1, [1, 1, 1])
    let target = oldCluster[0]!
    const relay = connectTo(await startAlias(() => target))

    expect(await relay.publishTo(0)).toBe('accepted')
    causeFault(oldCluster)
    expect(await relay.publishTo(0)).toMatch(/^busy /)
    return { ...relay, newBroker: newCluster[0]!, cutOver: () => (target = newCluster[0]!) }
  }

  it('is followed in the next run if the retry succeeded', async () => {
    const { publishTo, endRun, cutOver, newBroker } = await failOneWrite()
    expect(await publishTo(0)).toBe('accepted')
    await endRun()

    cutOver()

    expect(await publishTo(0)).toBe('accepted')
    expect(newBroker.counts.acceptedWrites).toBe(1)
  })

  it('is followed after two minutes if the run ended with the fault', async () => {
    const { publishTo, endRun, advance, cutOver, newBroker } = await failOneWrite()
    await endRun()

    cutOver()
    advance(120_000)

    expect(await publishTo(0)).toBe('accepted')
    expect(newBroker.counts.acceptedWrites).toBe(1)
  })
})

describe('a Kafka partition that keeps failing', () => {
  it.each<[string, (broker: MockBroker) => void]>([
    ['is healthy', () => undefined],
    ['never returns metadata', (broker) => (broker.onMetadata = never)],
    ['names earlier leaders', (broker) => (broker.partitions = broker.partitions.map(() => ({ leader: 1, epoch: 0 })))],
  ])('causes no reconnections and fails no other partition if another broker %s', async (_, arrange) => {
    const { brokers, publishTo, advance } = await setUp()
    brokers[0].onWrite = () => ERROR_CODES.timedOut
    brokers[1].onWrite = () => ERROR_CODES.none
    arrange(brokers[1])

    for (let round = 0; round < 20; round++) {
      const results = await Promise.all([publishTo(0), publishTo(1), publishTo(2)])
      expect(results).toEqual(['busy KafkaError', 'accepted', 'accepted'])
      advance(CHECK_INTERVAL_MS)
      await sleep(5)
    }

    // Each broker has one connection for writes and one for metadata.
    expect(brokers.map(({ counts }) => counts.connections)).toEqual([2, 2, 2])
  })

  it('causes one request per second to the other brokers', async () => {
    const { brokers, publishTo, advance, endRun } = await setUp()
    brokers[0].onWrite = () => ERROR_CODES.timedOut

    for (let attempt = 0; attempt < 20; attempt++) {
      await publishTo(0)
      advance(CHECK_INTERVAL_MS / 10)
    }
    await endRun()

    expect(brokers.slice(1).map(({ counts }) => counts.metadataRequests)).toEqual([1, 1])
  })

  it("doesn't delay other partitions while its leader is also the source of metadata", async () => {
    const { brokers, publishTo } = await setUp()
    brokers[0].onWrite = vi.fn().mockReturnValueOnce(ERROR_CODES.timedOut).mockImplementation(never)
    await Promise.race([publishTo(0), publishTo(0)])

    let result: string | undefined
    void publishTo(1).then((value) => (result = value))

    await expect.poll(() => result, POLLING).toBe('accepted')
  })
})

describe('a Kafka destination with current metadata', () => {
  it("doesn't ask other brokers or reconnect while it's throttled", async () => {
    const { brokers, publishTo, endRun } = await setUp()
    brokers[0].throttleTimeMs = 400_000
    // The second request is too large to be pipelined, so it's still waiting when the broker throttles the first.
    const payload = JSON.stringify('x'.repeat(100_000))

    const results = await Promise.all([publishTo(0, payload), publishTo(0, payload)])
    await endRun()

    expect(results).toEqual(['accepted', 'busy RetryAfter'])
    expect(brokers.map(({ counts }) => counts.connections)).toEqual([1, 0, 0])
  })

  it('refreshes the metadata if the brokers refuse further connections', async () => {
    const { brokers, publishTo, advance } = await setUp()
    brokers.forEach((broker) => broker.limitConnections(1))
    expect(await publishTo(0)).toBe('accepted')

    advance(60_000)

    expect(await publishTo(0)).toBe('accepted')
  })

  it('refreshes the metadata if a broker leaves further connections unanswered', async () => {
    const [broker] = (await startMockKafka(1, [1, 1, 1])) as [MockBroker]
    const { publishTo, advance } = connectTo(broker.address, 5000)
    expect(await publishTo(0)).toBe('accepted')

    broker.ignoreNewConnections()
    advance(60_000)

    expect(await publishTo(0)).toBe('accepted')
    expect(broker.counts.metadataRequests).toBe(2)
  })

  it("doesn't reconnect to the first broker for a refresh if another broker is connected", async () => {
    const { brokers, publishTo, advance } = await setUp()
    expect(await publishTo(1)).toBe('accepted')

    brokers[0].dropConnections()
    await expect.poll(() => brokers[0].countOpenConnections(), POLLING).toBe(0)
    // A round trip lets the client notice the closed connection.
    expect(await publishTo(1)).toBe('accepted')
    advance(60_000)

    expect(await publishTo(1)).toBe('accepted')
    expect(brokers[0].counts.connections).toBe(1)
  })

  it('refreshes the metadata from another broker if the first one has stopped', async () => {
    const { brokers, publishTo, advance } = await setUp()
    expect(await publishTo(1)).toBe('accepted')

    brokers[0].stop()
    await expect.poll(() => brokers[0].countOpenConnections(), POLLING).toBe(0)
    advance(60_000)

    expect(await publishTo(1)).toBe('accepted')
  })
})

it('a Kafka destination gets past a failing bootstrap server with one attempt per run', async () => {
  const { brokers, publishTo, endRun, advance } = await setUp(1)
  expect(await publishTo(1)).toBe('accepted')
  await endRun()
  brokers[0].onMetadata = () => brokers[0].dropConnections()

  expect(await publishTo(1)).toBe('busy KafkaUnavailable')
  await endRun()
  advance(SCHEDULE_INTERVAL_MS)

  expect(await publishTo(1)).toBe('accepted')
})

// If the server's host is unreachable, each attempt takes half of the request's timeout.
it('a Kafka destination tries a stopped bootstrap server only once', async () => {
  const { brokers, publishTo } = await setUp()
  brokers[0].stop()
  const connections = vi.spyOn(Socket.prototype, 'connect')
  onTestFinished(() => connections.mockRestore())

  expect(await publishTo(1)).toBe('accepted')

  const refusedSockets = (connections.mock.contexts as Socket[]).filter(({ destroyed }) => destroyed)
  expect(refusedSockets).toHaveLength(1)
})
