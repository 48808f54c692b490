import type { SendMessageBatchRequestEntry } from '@aws-sdk/client-sqs'
import type { SqsDestination } from './kind.js'
import type { OutboundEvent } from '../../core/model/event.js'
import type { Preparation } from '../../core/ports/index.js'
import { prepareAttributed } from '../shared/attributed-message.js'
import type { ByteLimit } from '../shared/byte-limit.js'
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
  const options = { service: 'SQS', address: destination.queueUrl, destination, source, limit } as const
  return prepareAttributed(event, options, (text, traceHeader) => ({
    MessageBody: text,
    ...toSystemAttributes(sanitizeTraceHeader(traceHeader)),
  }))
}

/** System attributes don't count toward the message size. */
function toSystemAttributes(traceHeader: string | undefined): Pick<SqsEntry, 'MessageSystemAttributes'> {
  if (traceHeader === undefined) {
    return {}
  }
  return { MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue: traceHeader } } }
}
