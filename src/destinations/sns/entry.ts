import type { PublishBatchRequestEntry } from '@aws-sdk/client-sns'
import type { SnsDestination } from './kind.js'
import type { OutboundEvent } from '../../core/model/event.js'
import type { Preparation } from '../../core/ports/index.js'
import { encodeAttributedMessage } from '../shared/attributed-message.js'
import type { ByteLimit } from '../shared/byte-limit.js'
import { buildFifoIds, isFifo, resolveStandardGroup } from '../shared/fifo.js'

/** A batch entry. `Id` is assigned later from the entry's position in the request. */
export type SnsEntry = Omit<PublishBatchRequestEntry, 'Id'>

/** Encodes an event for a topic, or returns the reason it can't be sent. */
export function encodeEntry(
  event: OutboundEvent,
  destination: SnsDestination,
  source: string,
  limit: ByteLimit,
): Preparation<SnsEntry> {
  const message = encodeAttributedMessage(event, {
    service: 'SNS',
    targetLabel: 'the topic',
    format: destination.format,
    headers: destination.headers,
    source,
    limit,
  })
  if (!message.ok) {
    return message
  }

  const { groupId, deduplicationId } = buildFifoIds(event)
  const entry = {
    Message: message.text,
    MessageAttributes: message.attributes,
    ...(isFifo(destination.topicArn)
      ? { MessageGroupId: groupId, MessageDeduplicationId: deduplicationId }
      : resolveStandardGroup(event, destination.messageGroupId)),
  }

  return {
    ok: true,
    droppedHeaders: message.droppedHeaders,
    message: { eventId: event.id, bytes: message.bytes, entry },
  }
}
