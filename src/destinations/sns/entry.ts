import type { PublishBatchRequestEntry } from '@aws-sdk/client-sns'
import type { SnsDestination } from './kind.js'
import type { OutboundEvent } from '../../core/model/event.js'
import type { Preparation } from '../../core/ports/index.js'
import { prepareAttributed } from '../shared/attributed-message.js'
import type { ByteLimit } from '../shared/byte-limit.js'

/** A batch entry. `Id` is assigned later from the entry's position in the request. */
export type SnsEntry = Omit<PublishBatchRequestEntry, 'Id'>

/** Encodes an event for a topic, or returns the reason it can't be sent. */
export function encodeEntry(
  event: OutboundEvent,
  destination: SnsDestination,
  source: string,
  limit: ByteLimit,
): Preparation<SnsEntry> {
  const options = { service: 'SNS', address: destination.topicArn, destination, source, limit } as const
  return prepareAttributed(event, options, (text) => ({ Message: text }))
}
