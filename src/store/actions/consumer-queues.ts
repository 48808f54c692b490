import type { DeclaredConsumer } from '../../core/model/consumer-declaration.js'
import { listConsumerQueues } from '../../core/model/consumer-queues.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { readDestinations } from '../meta/destinations.js'
import { readConsumerDeclaration } from '../monitor/consumer-store.js'

/** A destination that only one declared consumer reads. */
export interface ConsumerQueue {
  readonly destination: string
  readonly consumer: DeclaredConsumer
}

export async function readConsumerQueues(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<readonly ConsumerQueue[]> {
  const [declaration, destinations] = await Promise.all([
    readConsumerDeclaration(executor, schema, options),
    readDestinations(executor, schema, options),
  ])
  return (declaration?.consumers ?? []).flatMap((consumer) =>
    listConsumerQueues(consumer.name, destinations).map((destination) => ({ destination, consumer })),
  )
}

/** Returns the other consumers' queues. An event that a service addresses to one of them isn't meant for this consumer. */
export function listOtherQueues(queues: readonly ConsumerQueue[], name: string): readonly string[] {
  const ownQueues = queues.filter(({ consumer }) => consumer.name === name).map(({ destination }) => destination)
  return queues.map(({ destination }) => destination).filter((destination) => !ownQueues.includes(destination))
}
