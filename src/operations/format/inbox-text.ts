import type { Handling, InboxView } from '../../store/list/inbox-records.js'

/** Formats an inbox's record, such as `handled by "billing"`. */
export function handlingText({ consumer, replayId }: Handling): string {
  const name = consumer === null ? 'the consumer without a name' : `"${consumer}"`
  return replayId === null ? `handled by ${name}` : `handled again by ${name} (replay ${replayId})`
}

/** Says where the view of an event ends. A missing record never proves that a consumer has missed the event. */
export function inboxNote({ access, error, handled }: InboxView): string {
  const ends = handled.length === 0 ? 'This view ends at the destination' : 'This view may lack some consumers'
  switch (access) {
    case 'absent':
      return `${ends}, because no inbox was found in the outbox's schema.`
    case 'denied':
      return `${ends}, because you may not read the inbox. Its owner can let operators read it with "outbox migrate --inbox".`
    case 'failed':
      return `${ends}, because the inbox could not be read: ${error ?? ''}`
    case 'readable':
      return `The inbox in the outbox's schema has no ${handled.length === 0 ? '' : 'other '}record of this event. For consumers that do not use that inbox, this view ends at the destination.`
  }
}
