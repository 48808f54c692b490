import type { DestinationFault, PublishResult } from '../../core/model/outcome.js'
import { withinTimeout } from '../../platform/timeout.js'
import type { ResultsByEntry } from './channel.js'
import type { RabbitmqEntry } from './entry.js'
import { findEntryRejection, createBrokerFault, classifyFailure } from './faults.js'
import type { Session } from './session.js'

/** Publishes one request. The timeout covers reading the secret, connecting and all confirmations. */
export async function sendRequest(
  session: Session,
  exchange: string,
  entries: readonly RabbitmqEntry[],
  timeoutMs: number,
): Promise<PublishResult> {
  // Don't write to a blocked connection. The data would be delivered when the broker's alarm clears, so each retry
  // would create a duplicate.
  if (session.blockedReason !== undefined) {
    return createBlockedFault(session.blockedReason)
  }

  const results: ResultsByEntry = new Map()
  const listUnconfirmed = (): readonly RabbitmqEntry[] => entries.filter((entry) => !results.has(entry))

  /** If specific messages cause the channel to close, rejects them and resends the other unconfirmed messages. */
  async function publishAll(signal: AbortSignal): Promise<DestinationFault | null> {
    for (
      let pendingEntries = entries;
      pendingEntries.length > 0 && !signal.aborted;
      pendingEntries = listUnconfirmed()
    ) {
      try {
        await session.withChannel(async (channel) => {
          if (!signal.aborted) {
            await channel.publish(exchange, pendingEntries, results)
          }
        })
      } catch (error) {
        if (rejectOffendingEntries(error, listUnconfirmed(), results) === 0) {
          return classifyFailure(error)
        }
      }
    }
    return null
  }

  const result = await withinTimeout(timeoutMs, publishAll)
  const fault = result === undefined ? handleTimeout(session, timeoutMs) : result
  if (fault !== null && results.size === 0) {
    return fault
  }

  const unconfirmedResult = fault === null ? ({ kind: 'missing' } as const) : ({ ...fault, kind: 'refused' } as const)
  return { kind: 'answered', entries: entries.map((entry) => results.get(entry) ?? unconfirmedResult) }
}

/** Marks the entries that cause this error as rejected and returns how many there are. */
function rejectOffendingEntries(error: unknown, entries: readonly RabbitmqEntry[], results: ResultsByEntry): number {
  const initialCount = results.size
  for (const entry of entries) {
    const rejection = findEntryRejection(error, entry)
    if (rejection !== undefined) {
      results.set(entry, rejection)
    }
  }

  return results.size - initialCount
}

/**
 * Destroys an unresponsive connection. A blocked connection is kept open to receive the broker's `unblocked`
 * notification.
 */
function handleTimeout(session: Session, timeoutMs: number): DestinationFault {
  if (session.blockedReason !== undefined) {
    return createBlockedFault(session.blockedReason)
  }

  session.destroy()
  return createBrokerFault('RabbitMQUnavailable', `the broker did not respond within ${timeoutMs} ms`)
}

function createBlockedFault(reason: string): DestinationFault {
  return createBrokerFault('RabbitMQBlocked', `the broker has blocked the connection: ${reason}`)
}
