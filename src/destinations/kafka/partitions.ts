import type { Message } from '../../core/ports/index.js'
import type { KafkaRecord } from '../shared/kafka-record.js'

export interface Broker {
  readonly nodeId: number
  readonly host: string
  readonly port: number
}

/** What the cluster last said about one partition. A topic's partitions are listed by their number. */
export interface Partition {
  /** Undefined while the partition is offline. */
  readonly leader: Broker | undefined
  readonly inSyncReplicas: number
}

/** Holds the records of each partition. A broker writes all records of a partition's batch in order, or none. */
export type Batches = ReadonlyMap<number, readonly Message<KafkaRecord>[]>

/**
 * Assigns records to partitions, and returns the batches of each leader.
 *
 * @param hash - returns the non-negative hash by which Kafka's Java producer chooses a key's partition
 */
export function assign(
  messages: readonly Message<KafkaRecord>[],
  partitions: readonly Partition[],
  hash: (key: Buffer | undefined) => number,
): readonly Batches[] {
  // The records without a key share one partition in each request, which keeps batches large.
  const byKey = new Map<string | null, number>([[null, randomOnlinePartition(partitions)]])
  const byLeader = new Map<number | undefined, Map<number, Message<KafkaRecord>[]>>()
  for (const message of messages) {
    const { orderingKey, key } = message.entry
    const partition = getOrInsert(byKey, orderingKey, () => hash(key) % partitions.length)
    const batches = getOrInsert(byLeader, partitions[partition]?.leader?.nodeId, () => new Map())
    getOrInsert(batches, partition, () => []).push(message)
  }
  return [...byLeader.values()]
}

/** Returns true if the topic has another partition that this partition's error does not affect. */
export function sparesOtherPartitions(code: string, index: number, partitions: readonly Partition[]): boolean {
  const { leader, inSyncReplicas = 0 } = partitions[index] ?? {}
  const others = partitions.filter((other, otherIndex) => otherIndex !== index && other.leader !== undefined)
  switch (code) {
    case 'KafkaNoLeader':
      return others.length > 0
    case 'KafkaNotEnoughReplicas':
      return others.some((other) => other.inSyncReplicas > inSyncReplicas)
    case 'KafkaUnavailable':
    case 'KafkaError':
      return others.some((other) => other.leader?.nodeId !== leader?.nodeId)
    default:
      return false
  }
}

function randomOnlinePartition(partitions: readonly Partition[]): number {
  const online = [...partitions.keys()].filter((index) => partitions[index]?.leader !== undefined)
  return online[Math.floor(Math.random() * online.length)] ?? 0
}

export function getOrInsert<Key, Value>(map: Map<Key, Value>, key: Key, create: () => NoInfer<Value>): Value {
  let value = map.get(key)
  if (value === undefined) map.set(key, (value = create()))
  return value
}
