import { describe, expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { BrokerQueue } from '../../../src/destinations/kafka/broker-queue.js'
import { classifyPartitionError, createThrottlingFault } from '../../../src/destinations/kafka/faults.js'
import {
  assign,
  type Partition,
  hasNewLeader,
  hasUnaffectedPartition,
} from '../../../src/destinations/kafka/partitions.js'
import { publishBatches } from '../../../src/destinations/kafka/publish.js'
import { ServerList } from '../../../src/destinations/kafka/server-list.js'
import { adviseOnError } from '../../../src/destinations/kinds.js'
import { TestClock } from '../../support/relay/test-clock.js'

const broker = (nodeId: number, host = `b${nodeId}`) => ({ nodeId, host, port: 9092 })
const buildPartition = (nodeId: number, inSyncReplicas = 2): Partition => ({
  leader: broker(nodeId),
  leaderEpoch: 1,
  inSyncReplicas,
})
const offline: Partition = { leader: undefined, leaderEpoch: 1, inSyncReplicas: 0 }
const entry = { orderingKey: null, key: undefined, value: Buffer.alloc(0), headers: new Map<Buffer, Buffer>() }
const message = { eventId: 'a', bytes: 1, entry }

/** Returns a promise's value once all pending callbacks have run, or `waiting`. */
const peek = <Value>(promise: Promise<Value>): Promise<Value | 'waiting'> =>
  Promise.race([promise, new Promise<'waiting'>((resolve) => setImmediate(resolve, 'waiting'))])

describe('the request queue for a Kafka broker', () => {
  function setUp() {
    const clock = new TestClock()
    const queue = new BrokerQueue(clock)
    return { clock, queue, enter: (bytes: number) => queue.enter(bytes, deadlineAfter(clock, 2500)) }
  }

  it('admits requests in arrival order, pipelining only small ones', async () => {
    const { queue, enter } = setUp()
    expect(await enter(1000)).toBe(true)
    expect(await enter(1000)).toBe(true)

    const [large, small] = [enter(500_000), enter(1000)]
    queue.leave(1000, 0)
    expect(await peek(large)).toBe('waiting')
    expect(await peek(small)).toBe('waiting')

    queue.leave(1000, 0)
    expect(await peek(large)).toBe(true)
    expect(await peek(small)).toBe('waiting')

    queue.leave(500_000, 0)
    expect(await peek(small)).toBe(true)
  })

  it('waits out a 2 s broker throttle and then admits one request at a time', async () => {
    const { clock, queue, enter } = setUp()
    await enter(1000)
    queue.leave(1000, 2000)
    const next = enter(1000)

    clock.advance(1999)
    expect(await peek(next)).toBe('waiting')

    clock.advance(1)
    expect(await peek(next)).toBe(true)
    expect(await peek(enter(1000))).toBe('waiting')
  })

  it('rejects waiting requests immediately if the throttle time exceeds their deadline', async () => {
    const { queue, enter } = setUp()
    await enter(500_000)
    const waiting = Promise.all([enter(500_000), enter(1000)])

    queue.leave(500_000, 10_000)

    expect(await peek(waiting)).toEqual([false, false])
    expect(queue.throttleMs).toBe(10_000)
  })

  it('rejects a waiting request at its deadline if the previous request is still in flight', async () => {
    const { clock, enter } = setUp()
    await enter(500_000)
    const next = enter(1000)

    clock.advance(2500)

    expect(await peek(next)).toBe(false)
  })
})

it("Kafka throttling is reported as a RetryAfter fault with the broker's throttle time", () => {
  expect(createThrottlingFault(9000.2)).toMatchObject({ fault: 'busy', code: 'RetryAfter', retryAfterMs: 9001 })
})

it('the advice for RetryAfter mentions the quota for Kafka and the endpoint for a webhook', () => {
  expect(adviseOnError('RetryAfter', 'kafka://b1:9092/orders')?.advice).toContain('quota')
  expect(adviseOnError('RetryAfter', 'https://example.com')?.advice).toContain('endpoint')
})

describe('the Kafka bootstrap server list', () => {
  it('lists discovered brokers after the configured ones until they leave the cluster', () => {
    const servers = new ServerList(['b1:9092', 'alias:9092'], new TestClock())

    servers.remember([broker(1), broker(2), broker(3, '::1')])
    expect(servers.inOrder()).toEqual(['b1:9092', 'alias:9092', 'b2:9092', '[::1]:9092'])

    servers.remember([broker(2)])
    expect(servers.inOrder()).toEqual(['b1:9092', 'alias:9092', 'b2:9092'])
  })

  it('keeps a demoted server last for two minutes, and then prefers the configured servers again', () => {
    const clock = new TestClock()
    const servers = new ServerList(['alias:9092'], clock)

    servers.remember([broker(1), broker(2)])
    servers.demote('alias:9092')
    servers.remember([broker(1), broker(2)])
    clock.advance(119_999)
    expect(servers.inOrder()).toEqual(['b1:9092', 'b2:9092', 'alias:9092'])

    clock.advance(1)
    expect(servers.inOrder()).toEqual(['alias:9092', 'b1:9092', 'b2:9092'])
  })

  it('keeps a server with outdated metadata behind the other configured servers in later runs', () => {
    const servers = new ServerList(['b1:9092', 'b2:9092'], new TestClock())
    servers.remember([broker(1), broker(2), broker(3)])

    servers.replace(broker(1), broker(3))
    expect(servers.inOrder()).toEqual(['b3:9092', 'b2:9092', 'b1:9092'])

    servers.preferConfigured()
    expect(servers.inOrder()).toEqual(['b2:9092', 'b1:9092', 'b3:9092'])
  })
})

describe("another Kafka broker's metadata", () => {
  it.each<[string, Partition, Partition | undefined, boolean]>([
    ['names a later leader', buildPartition(1), { ...buildPartition(2), leaderEpoch: 2 }, true],
    ['names another leader without a new epoch', buildPartition(1), buildPartition(2), true],
    ['names a leader for an offline partition', offline, { ...buildPartition(2), leaderEpoch: 2 }, true],
    ['names an earlier leader', buildPartition(1), { ...buildPartition(2), leaderEpoch: 0 }, false],
    ['names the same leader in a later epoch', buildPartition(1), { ...buildPartition(1), leaderEpoch: 2 }, false],
    ['names no leader', buildPartition(1), { ...offline, leaderEpoch: 2 }, false],
    ["doesn't have the partition", buildPartition(1), undefined, false],
  ])('is preferred only for a new leader: it %s', (_, partition, other, expected) => {
    const unchanged = buildPartition(3)

    expect(hasNewLeader([unchanged, partition], other ? [unchanged, other] : [unchanged])).toBe(expected)
  })
})

describe('a failing Kafka partition', () => {
  it.each<[string, string, Partition[], boolean]>([
    [
      'affects only its own events if another partition has a leader',
      'KafkaNoLeader',
      [offline, buildPartition(1)],
      true,
    ],
    ['fails the whole request if no partition has a leader', 'KafkaNoLeader', [offline, offline], false],
    [
      'affects only its own events if another partition has more in-sync replicas',
      'KafkaNotEnoughReplicas',
      [buildPartition(1, 1), buildPartition(1, 2)],
      true,
    ],
    [
      'fails the whole request if all partitions have too few in-sync replicas',
      'KafkaNotEnoughReplicas',
      [buildPartition(1, 1), buildPartition(2, 1)],
      false,
    ],
    [
      'affects only its own events if another partition has a different leader',
      'KafkaUnavailable',
      [buildPartition(1), buildPartition(2)],
      true,
    ],
    [
      'fails the whole request if all partitions share its unreachable leader',
      'KafkaUnavailable',
      [buildPartition(1), buildPartition(1)],
      false,
    ],
    [
      'fails the whole request if write access is denied',
      'KafkaAuthorizationFailed',
      [buildPartition(1), buildPartition(2)],
      false,
    ],
  ])('%s (%s)', async (_, code, partitions, isPartitionOnly) => {
    const fault = { ...classifyPartitionError('any', 0), code }

    const result = await publishBatches(
      [message],
      [new Map([[0, [message]]])],
      () => Promise.resolve(new Map([[0, fault]])),
      (errorCode, index) => hasUnaffectedPartition(errorCode, index, partitions),
    )
    const expected = isPartitionOnly ? { entries: [{ kind: 'refused', fault: 'busy' }] } : fault

    expect(result).toMatchObject(expected)
  })

  it('is skipped for unkeyed records while it has no leader', () => {
    const partitions = [...Array.from({ length: 999 }, () => offline), buildPartition(1)]

    expect(assign([message], partitions, () => 0)).toEqual([new Map([[999, [message]]])])
  })
})
