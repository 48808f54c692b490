import type { EntryResult, PublishResult } from '../../core/model/outcome.js'
import { classifyRequestError, toRejectedEntry, type EventFaults } from './classify.js'

/** An SQS or SNS batch response. Empty lists may be omitted. */
interface BatchResponse {
  readonly Successful?:
    | readonly { readonly Id?: string | undefined; readonly MessageId?: string | undefined }[]
    | undefined
  readonly Failed?:
    | readonly {
        readonly Id?: string | undefined
        readonly Code?: string | undefined
        readonly Message?: string | undefined
        readonly SenderFault?: boolean | undefined
      }[]
    | undefined
}

/** Sends an SQS or SNS batch request and returns the result for each entry, or the request's failure. */
export async function publishBatch<Entry>(
  faults: EventFaults,
  messages: readonly { readonly entry: Entry }[],
  send: (entries: (Entry & { Id: string })[]) => Promise<BatchResponse>,
): Promise<PublishResult> {
  const entries = messages.map(({ entry }, index) => ({ ...entry, Id: toBatchEntryId(index) }))
  try {
    return { kind: 'answered', entries: matchResultsById(faults, await send(entries), messages.length) }
  } catch (error) {
    return classifyRequestError(faults, error, messages.length)
  }
}

/**
 * Uses the index as the batch entry ID because event IDs aren't guaranteed to be short enough or unique within a batch.
 */
function toBatchEntryId(index: number): string {
  return String(index)
}

/**
 * Matches results to entries by ID. An entry in neither list is `missing`. An entry in both lists is treated as
 * rejected because a duplicate is better than a lost event.
 */
function matchResultsById(faults: EventFaults, response: BatchResponse, entryCount: number): EntryResult[] {
  const resultsById = new Map<string | undefined, EntryResult>()
  for (const { Id, MessageId } of response.Successful ?? []) {
    resultsById.set(Id, { kind: 'accepted', messageId: MessageId ?? '' })
  }
  for (const { Id, Code, Message, SenderFault } of response.Failed ?? []) {
    resultsById.set(Id, toRejectedEntry(faults, { code: Code, message: Message, senderFault: SenderFault }))
  }

  return Array.from({ length: entryCount }, (_, index) => resultsById.get(toBatchEntryId(index)) ?? { kind: 'missing' })
}
