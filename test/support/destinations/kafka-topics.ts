import { Connection, type RecordsBatch } from '@platformatic/kafka'
import { alterClientQuotasV1, createTopicsV7, fetchV12, metadataV12 } from '@platformatic/kafka/apis'
import { waitFor } from '../../../scripts/support/poll.js'

const TIMEOUT_MS = 120_000
const FETCH_BYTES = 4_000_000
const POLL_WAIT_MS = 500

export type PartitionState = metadataV12.MetadataResponsePartition

export interface StoredRecord {
  readonly partition: number
  readonly offset: number
  readonly key: string | null
  readonly value: string
  readonly headers: Readonly<Record<string, string>>
}

export interface KafkaTopics {
  /** Creates a topic, by default with six partitions, and waits until each has a leader. */
  createTopic(
    name: string,
    options?: {
      readonly partitions?: number
      /** The broker IDs for each partition, used instead of `partitions`. This broker must lead the first partition. */
      readonly replicas?: readonly (readonly number[])[]
      readonly config?: Readonly<Record<string, string>>
    },
  ): Promise<void>
  /** Sets or removes the relay's write quota. The change takes effect after a short delay. */
  setQuota(bytesPerSecond: number | undefined): Promise<void>
  /** Returns every record in a topic, ordered by partition and offset. It waits for a broker that is starting. */
  read(topic: string, partitions?: readonly number[]): Promise<StoredRecord[]>
  /** Returns records from each partition's offset, waiting briefly if there are none. The broker can be a follower. */
  poll(topic: string, offsets: ReadonlyMap<number, bigint>): Promise<StoredRecord[]>
  /** Returns this broker's view of the partitions. Throws if one of them has no leader. */
  describePartitions(topic: string): Promise<PartitionState[]>
}

export function kafkaTopics(port: number): KafkaTopics {
  async function withConnection<Result>(use: (connection: Connection) => Promise<Result>): Promise<Result> {
    const connection = new Connection('test', { connectTimeout: TIMEOUT_MS, requestTimeout: TIMEOUT_MS })
    // The pending request fails with the same error.
    connection.on('error', () => undefined)
    try {
      await connection.connect('127.0.0.1', port)
      return await use(connection)
    } finally {
      await connection.close()
    }
  }

  function read(topic: string, partitions?: readonly number[]): Promise<StoredRecord[]> {
    const options = { seconds: TIMEOUT_MS / 1000, intervalMs: 50, ignoreErrors: true }
    return waitFor(`reading ${topic}`, options, () =>
      withConnection((connection) => readTopic(connection, topic, partitions)),
    )
  }

  return {
    read,
    async poll(topic, offsets) {
      const fetched = await withConnection((connection) => fetchPartitions(connection, topic, offsets, POLL_WAIT_MS))
      return fetched.flatMap(({ partitionIndex, records }) =>
        (records ?? []).flatMap((batch) => toStoredRecords(partitionIndex, batch)),
      )
    },
    describePartitions: (topic) => withConnection((connection) => describePartitions(connection, topic)),
    async setQuota(bytesPerSecond) {
      const key = 'producer_byte_rate'
      const entry: alterClientQuotasV1.AlterClientQuotasRequestEntry = {
        entities: [{ entityType: 'client-id', entityName: 'outbox-relay' }],
        ops: [bytesPerSecond === undefined ? { key, remove: true } : { key, value: bytesPerSecond, remove: false }],
      }
      await withConnection((connection) => alterClientQuotasV1.api.async(connection, [entry], false))
    },
    async createTopic(name, { partitions = 6, replicas, config = {} } = {}) {
      const configs = Object.entries(config).map(([key, value]) => ({ name: key, value }))
      const assignments = (replicas ?? []).map((brokerIds, partitionIndex) => ({
        partitionIndex,
        brokerIds: [...brokerIds],
      }))
      const size =
        replicas === undefined
          ? { numPartitions: partitions, replicationFactor: 1 }
          : { numPartitions: -1, replicationFactor: -1 }
      const topic = { name, ...size, assignments, configs }
      await withConnection((connection) => createTopicsV7.api.async(connection, [topic], TIMEOUT_MS, false))
      await read(name, replicas === undefined ? undefined : [0])
    },
  }
}

async function describePartitions(connection: Connection, topic: string): Promise<PartitionState[]> {
  const { topics } = await metadataV12.api.async(connection, [topic], false, false)
  return topics.flatMap(({ partitions }) => partitions).toSorted((a, b) => a.partitionIndex - b.partitionIndex)
}

/** Plain fetches report each partition's end offset without requiring a consumer group. */
async function readTopic(
  connection: Connection,
  topic: string,
  selectedPartitions?: readonly number[],
): Promise<StoredRecord[]> {
  const records: StoredRecord[] = []
  for (const partition of selectedPartitions ?? (await describePartitions(connection, topic)).keys()) {
    let offset = 0n
    let end: bigint | undefined
    do {
      const [fetched] = await fetchPartitions(connection, topic, new Map([[partition, offset]]), 0)
      end ??= fetched?.highWatermark ?? 0n
      for (const batch of fetched?.records ?? []) {
        records.push(...toStoredRecords(partition, batch))
        offset = batch.firstOffset + BigInt(batch.lastOffsetDelta + 1)
      }
    } while (offset < end)
  }
  return records
}

/** Fetches from each partition's offset, waiting up to `waitMs` for the first record. */
async function fetchPartitions(
  connection: Connection,
  topic: string,
  offsets: ReadonlyMap<number, bigint>,
  waitMs: number,
): Promise<fetchV12.FetchResponsePartition[]> {
  const partitions = [...offsets].map(([partition, fetchOffset]) => ({
    partition,
    fetchOffset,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    partitionMaxBytes: FETCH_BYTES,
  }))
  const topics = [{ topicId: topic, partitions }]
  const { responses } = await fetchV12.api.async(connection, waitMs, 1, FETCH_BYTES, 0, 0, -1, topics, [], '')
  return responses.flatMap((response) => response.partitions)
}

function toStoredRecords(partition: number, batch: RecordsBatch): StoredRecord[] {
  return batch.records.map(({ offsetDelta, key, value, headers }) => ({
    partition,
    offset: Number(batch.firstOffset) + offsetDelta,
    key: key?.toString() ?? null,
    value: value?.toString() ?? '',
    headers: Object.fromEntries(headers.map(([name, text]) => [String(name), String(text)])),
  }))
}
