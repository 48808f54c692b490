import type { Message } from '../../core/ports/index.js'
import type { KafkaRecord } from '../shared/kafka-record.js'

export interface Address {
  readonly host: string
  readonly port: number
}

export interface Broker extends Address {
  readonly nodeId: number
}

/** The latest metadata for a partition. Partition arrays are indexed by partition number. */
export interface Partition {
  /** Undefined while the partition is offline. */
  readonly leader: Broker | undefined
  /** Increases with every leader election. Servers that don't report it always return the same value. */
  readonly leaderEpoch: number
  readonly inSyncReplicas: number
}

/** Records grouped by partition. A broker writes each partition's batch atomically and in order. */
export type Batches = ReadonlyMap<number, readonly Message<KafkaRecord>[]>

/**
 * Assigns records to partitions and groups the batches by leader.
 *
 * @param hash - returns the non-negative key hash that Kafka's Java producer uses for partitioning
 */
export function assign(
  messages: readonly Message<KafkaRecord>[],
  partitions: readonly Partition[],
  hash: (key: Buffer | undefined) => number,
): readonly Batches[] {
  // Send all of a request's unkeyed records to the same partition to keep batches large.
  const partitionsByKey = new Map<string | null, number>([[null, pickOnlinePartition(partitions)]])
  const batchesByLeader = new Map<number | undefined, Map<number, Message<KafkaRecord>[]>>()

  for (const message of messages) {
    const { orderingKey, key } = message.entry
    const partition = partitionsByKey.getOrInsertComputed(orderingKey, () => hash(key) % partitions.length)
    const batches = batchesByLeader.getOrInsertComputed(partitions[partition]?.leader?.nodeId, () => new Map())
    batches.getOrInsert(partition, []).push(message)
  }

  return [...batchesByLeader.values()]
}

/** Returns whether the topic has another partition that is unaffected by this partition's error. */
export function hasUnaffectedPartition(code: string, index: number, partitions: readonly Partition[]): boolean {
  const { leader, inSyncReplicas = 0 } = partitions[index] ?? {}
  const otherOnlinePartitions = partitions.filter(
    (other, otherIndex) => otherIndex !== index && other.leader !== undefined,
  )

  switch (code) {
    case 'KafkaNoLeader':
      return otherOnlinePartitions.length > 0
    case 'KafkaNotEnoughReplicas':
      return otherOnlinePartitions.some((other) => other.inSyncReplicas > inSyncReplicas)
    case 'KafkaUnavailable':
    case 'KafkaError':
      return otherOnlinePartitions.some((other) => other.leader?.nodeId !== leader?.nodeId)
    default:
      return false
  }
}

/** Returns whether `others` names a different leader for any partition, ignoring leaders from earlier elections. */
export function hasNewLeader(partitions: readonly Partition[], others: readonly Partition[]): boolean {
  return partitions.some(({ leader, leaderEpoch }, index) => {
    const other = others[index]
    return other?.leader !== undefined && other.leader.nodeId !== leader?.nodeId && other.leaderEpoch >= leaderEpoch
  })
}

function pickOnlinePartition(partitions: readonly Partition[]): number {
  const onlineIndexes = [...partitions.keys()].filter((index) => partitions[index]?.leader !== undefined)
  return onlineIndexes[Math.floor(Math.random() * onlineIndexes.length)] ?? 0
}
