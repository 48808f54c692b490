import { onTestFinished } from 'vitest'
import type { OutboundEvent } from '../../src/core/model/event.js'
import type { Publisher } from '../../src/core/ports/index.js'
import { connect } from '../../src/destinations/kafka/connect.js'
import type { KafkaDestination } from '../../src/destinations/kafka/kind.js'
import { prepareAll } from '../e2e/publishers/publisher-contract.js'
import { outboundEvent } from './outbound-event.js'

/** Returns a publisher that is closed when the test ends. */
export function kafkaPublisher(destination: Omit<KafkaDestination, 'type'>, requestTimeoutMs = 120_000): Publisher {
  const connection = connect({ type: 'kafka', ...destination }, { source: 'shop', requestTimeoutMs })
  onTestFinished(() => connection.close?.())
  return connection.publisher(undefined)
}

/** Publishes one request, and summarizes each answer: `accepted`, `unsent`, or the fault and its code. */
export async function publishEvents(publisher: Publisher, events: readonly Partial<OutboundEvent>[] = [{}]): Promise<string[]> {
  const answer = await publisher.publish(prepareAll(publisher, events.map(outboundEvent)))
  return (answer.kind === 'answered' ? answer.entries : [answer]).map((one) =>
    'fault' in one ? `${one.fault} ${one.code}` : one.kind,
  )
}
