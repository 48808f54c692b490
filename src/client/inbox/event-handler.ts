import type { ReceivedEvent } from '../../core/model/received-event.js'
import { CANARY_EVENT_TYPE } from '../../core/relay/canary.js'
import { createHandlerLookup, type EventHandlerList, type EventHandlers } from './handler-lookup.js'
import type { HandleOptions, Inbox } from './inbox.js'

/**
 * Creates a function that passes each event to its handler once, whatever delivered it. Acknowledge the message when the
 * function returns. If it throws, the message must be redelivered. An event whose type has no handler is ignored, and the first
 * of each such type is logged with `console.warn`.
 *
 * @example
 * const handle = eventHandler(inbox, { OrderCreated: reserveStock })
 * await consumer.run({ eachMessage: ({ message }) => handle(fromKafka(message)) })
 */
export function eventHandler<Tx>(
  inbox: Inbox<Tx>,
  handlers: EventHandlers<Tx> | EventHandlerList<Tx>,
): (event: ReceivedEvent, options?: HandleOptions) => Promise<void> {
  const findHandler = createHandlerLookup(handlers)
  const ignoredTypes = new Set<string>([CANARY_EVENT_TYPE])
  return async (event, options) => {
    const handler = findHandler(event)
    if (handler !== undefined) await inbox.handle(event, (tx) => handler(event, tx), options)
    else if (!ignoredTypes.has(event.type)) {
      ignoredTypes.add(event.type)
      // oxlint-disable-next-line no-console -- the consumer's own log is the only place that shows this
      console.warn(
        `Event ${event.id} (${event.type}) was dropped, because its type has no handler. This instance logs no more events of that type`,
      )
    }
  }
}
