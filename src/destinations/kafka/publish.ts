import type { PublishResult } from '../../core/model/outcome.js'
import type { Message } from '../../core/ports/index.js'
import { type MessageResult, publishBisecting } from '../../core/relay/bisect.js'
import { classifyPartitionError } from './faults.js'
import type { Batches } from './partitions.js'
import type { KafkaRecord } from '../shared/kafka-record.js'

/** Sends one request to a leader and returns a result per partition. Never throws. */
export type Send = (batches: Batches) => Promise<ReadonlyMap<number, PublishResult>>

/**
 * Sends batches to their leaders. A batch rejected for its content is bisected within its partition because the other
 * partitions have already been written. For the same reason, the result is never a `request-fault`.
 *
 * @param isPartitionError - returns whether other partitions are unaffected by a partition's error
 */
export async function publishBatches(
  messages: readonly Message<KafkaRecord>[],
  leaders: readonly Batches[],
  send: Send,
  isPartitionError: (code: string, partition: number) => boolean,
): Promise<PublishResult> {
  const resultsByMessage = new Map<Message, MessageResult | undefined>()
  await Promise.all(
    leaders.flatMap((batches) => {
      const firstResponse = send(batches)
      return [...batches].map(async ([partition, batch]) => {
        const publish = async (part: typeof batch): Promise<PublishResult> => {
          const response = await (part.length === batch.length ? firstResponse : send(new Map([[partition, part]])))
          return response.get(partition) ?? classifyPartitionError('nothing', partition)
        }

        const keys = batch.map(({ entry }) => entry.orderingKey)
        const batchResults = await publishBisecting({ publish }, batch, () => true, keys)
        for (const [index, message] of batch.entries()) {
          const result = batchResults[index]
          const isPartitionFault = result?.kind === 'destination-fault' && isPartitionError(result.code, partition)
          resultsByMessage.set(message, isPartitionFault ? { ...result, kind: 'refused' } : result)
        }
      })
    }),
  )

  const results = messages.map((message): MessageResult => resultsByMessage.get(message) ?? { kind: 'missing' })
  const [first] = results
  if (first?.kind === 'destination-fault' && results.every(({ kind }) => kind === first.kind)) {
    return first
  }

  return {
    kind: 'answered',
    entries: results.map((result) => (result.kind === 'destination-fault' ? { ...result, kind: 'refused' } : result)),
  }
}
