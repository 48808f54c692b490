import type { SendMessageBatchRequestEntry } from '@aws-sdk/client-sqs'
import type { SqsDestination } from './kind.js'
import type { OutboundEvent } from '../../core/model/event.js'
import type { Preparation } from '../../core/ports/index.js'
import { encodeAttributedMessage } from '../shared/attributed-message.js'
import type { ByteLimit } from '../shared/byte-limit.js'
import { buildFifoIds, isFifo, resolveStandardGroup } from '../shared/fifo.js'
import { sanitizeTraceHeader } from '../shared/trace-header.js'

/** A batch entry. `Id` is assigned later from the entry's position in the request. */
export type SqsEntry = Omit<SendMessageBatchRequestEntry, 'Id'>

/** Encodes an event for a queue, or returns the reason it can't be sent. */
export function encodeEntry(
  event: OutboundEvent,
  destination: SqsDestination,
  source: string,
  limit: ByteLimit,
): Preparation<SqsEntry> {
  const message = encodeAttributedMessage(event, {
    service: 'SQS',
    targetLabel: 'the queue',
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
    MessageBody: message.text,
    MessageAttributes: message.attributes,
    ...toSystemAttributes(sanitizeTraceHeader(message.traceHeader)),
    ...(isFifo(destination.queueUrl)
      ? { MessageGroupId: groupId, MessageDeduplicationId: deduplicationId }
      : resolveStandardGroup(event, destination.messageGroupId)),
  }

  return {
    ok: true,
    droppedHeaders: message.droppedHeaders,
    message: { eventId: event.id, bytes: message.bytes, entry },
  }
}

/** System attributes don't count toward the message size. */
function toSystemAttributes(traceHeader: string | undefined): Pick<SqsEntry, 'MessageSystemAttributes'> {
  if (traceHeader === undefined) {
    return {}
  }
  return { MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue: traceHeader } } }
}
