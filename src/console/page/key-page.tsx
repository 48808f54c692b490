import { failedAsInvalid } from '../../core/model/retry-policy.js'
import { formatDeliveryError } from '../../operations/format/text.js'
import { ActionButtons } from './action/buttons.js'
import { eventAddress, eventsAddress } from './shared/address.js'
import { EventRows } from './event-rows.js'
import { Loading, State, ErrorBanner } from './shared/components.js'
import { useQuery } from './shared/use-query.js'
import { destinationLabel } from './shared/format.js'

/** Shows one ordering key at one destination: its latest deliveries, then its queued events in delivery order. */
export function KeyPage({ destination, orderingKey }: { readonly destination: string; readonly orderingKey: string }) {
  const filter = { destination, orderingKey }
  const delivered = useQuery('events', { filter: { ...filter, status: 'delivered' }, order: 'newest', limit: 5 }, 30)
  const failed = useQuery('events', { filter: { ...filter, status: 'failed' }, order: 'oldest', limit: 100 }, 30)
  const pending = useQuery('events', { filter: { ...filter, status: 'pending' }, order: 'oldest', limit: 200 }, 30)

  const queries = [delivered, failed, pending]
  const isLoaded = queries.every(({ answer }) => answer !== undefined)
  const error = queries.find((query) => query.error !== null)?.error ?? null

  const waiting = [...(failed.answer?.events ?? []), ...(pending.answer?.events ?? [])].sort(
    (a, b) => a.createdAtMs - b.createdAtMs,
  )
  const rows = [...(delivered.answer?.events ?? []).toReversed(), ...waiting]
  const blockers = new Set(waiting.flatMap(({ blockedBy }) => blockedBy ?? []))
  const blocker = waiting.find(({ id }) => blockers.has(id))

  return (
    <>
      <div class="title">
        <h1>{orderingKey}</h1>
        <span>Ordering key at {destinationLabel(destination)}, in delivery order</span>
      </div>
      <ErrorBanner error={error} isStale={isLoaded} />
      {!isLoaded && error === null && <Loading />}
      {isLoaded && rows.length === 0 && <p class="none">This key has no waiting or recently delivered events.</p>}
      {blocker !== undefined && (
        <section class="at">
          <h2>
            <a href={eventAddress(blocker.id)}>{blocker.eventType}</a> blocks this key <State name={blocker.status} />
          </h2>
          {blocker.lastErrorCode !== null && (
            <p>
              <strong>{blocker.lastErrorCode}</strong> {formatDeliveryError(blocker.lastError)}
            </p>
          )}
          <ActionButtons
            filter={{ ids: [blocker.id], destination }}
            tab={blocker.status}
            events={1}
            isUnsendable={blocker.status === 'failed' && failedAsInvalid(blocker.lastError)}
          />
        </section>
      )}
      {isLoaded && rows.length > 0 && <EventRows rows={rows} blockers={blockers} />}
      {pending.answer?.more === true && <p>More events are waiting behind these.</p>}
      <p class="after">
        <a href={eventsAddress({ orderingKey }, 'any')}>View this key across all destinations</a>
      </p>
    </>
  )
}
