import type { JSX } from 'preact'
import { failedAsInvalid } from '../../core/model/retry-policy.js'
import { describePausedBy } from '../../operations/format/pause-text.js'
import { formatDeliveryError } from '../../operations/format/text.js'
import type { EventStatus } from '../../store/list/status.js'
import type { Calls } from '../contract.js'
import { ActionButtons } from './action/buttons.js'
import { EventRows } from './event-rows.js'
import { eventAddress, eventsAddress } from './shared/address.js'
import { Loading, State, ErrorBanner } from './shared/components.js'
import { destinationLabel, showSpaces } from './shared/format.js'
import { useNowMs } from './shared/outbox.js'
import { useQuery } from './shared/use-query.js'

type Key = Calls['key']['request']
type KeyState = Calls['key']['answer']

/** Shows one ordering key at one destination: its latest deliveries, then its queued events in delivery order. */
export function KeyPage({ destination, orderingKey }: Key): JSX.Element {
  const { answer, error } = useQuery('key', { destination, orderingKey }, 30)
  return (
    <>
      <div class="title">
        <h1>{showSpaces(orderingKey)}</h1>
        <span>Ordering key at {destinationLabel(destination)}, in delivery order</span>
      </div>
      <ErrorBanner error={error} isStale={answer !== undefined} />
      {answer === undefined && error === null && <Loading />}
      {answer && <KeyView filter={{ destination, orderingKey }} state={answer} />}
      <p class="after">
        <a href={eventsAddress({ orderingKey }, 'any')}>View this key across all destinations</a>
      </p>
    </>
  )
}

function KeyView({ filter, state }: { readonly filter: Key; readonly state: KeyState }): JSX.Element {
  const { delivered, queued, hasMoreQueued, headId, nowMs } = state
  const rows = [...delivered, ...queued]
  if (rows.length === 0) {
    return <p class="none">This key has no waiting or recently delivered events.</p>
  }

  const head = queued.find(({ id }) => id === headId)
  const blocker = head !== undefined && isAtFault(head, state) ? head : undefined
  const culprit = blocker ?? queued.find(({ status }) => status === 'failed')

  return (
    <>
      {queued.length > 0 && <DestinationProblem destination={filter.destination} state={state} />}
      {culprit !== undefined && <EventProblem event={culprit} isBlocking={culprit === blocker} />}
      <EventRows rows={rows} blockers={new Set(blocker === undefined ? [] : [blocker.id])} />
      {hasMoreQueued && (
        <p class="after">
          More events are waiting behind these. <a href={eventsAddress(filter)}>View all of them</a>
        </p>
      )}
      {delivered.length > 0 && (
        <section>
          <h2>
            <a href={eventsAddress(filter, 'delivered')}>Delivered events with this key</a>
          </h2>
          <ActionButtons filter={filter} tab="delivered" events={null} atMs={nowMs} />
        </section>
      )}
    </>
  )
}

/** Returns whether an event is the reason that its key is waiting, as opposed to its destination or the relay. */
function isAtFault({ status, lastErrorCode, waitsFor }: EventStatus, { isConfigured, pause }: KeyState): boolean {
  if (status === 'failed') {
    return true
  }
  const isDestinationAvailable = isConfigured && pause === null && waitsFor?.startsWith('destination') !== true
  return isDestinationAvailable && (lastErrorCode !== null || waitsFor?.startsWith('its next try') === true)
}

function DestinationProblem({ destination, state }: { readonly destination: string; readonly state: KeyState }) {
  const problem = describeDestinationProblem(destination, state, useNowMs())
  if (problem === null) {
    return null
  }

  return (
    <section class="at">
      <h2>{problem.title}</h2>
      <p>
        {problem.detail} <a href="#/">Go to the overview</a>
      </p>
    </section>
  )
}

function describeDestinationProblem(
  destination: string,
  { isConfigured, pause, queued }: KeyState,
  nowMs: number,
): { readonly title: string; readonly detail: string } | null {
  if (destination === '') {
    return { title: 'These events have no route', detail: 'They wait until you add a route or reroute them.' }
  }
  if (!isConfigured) {
    return { title: `"${destination}" is not configured`, detail: 'These events wait until you reroute them.' }
  }
  if (pause !== null) {
    const detail = `It was ${describePausedBy(pause, nowMs)}. These events wait until it is resumed.`
    return { title: `"${destination}" is paused`, detail }
  }
  if (queued.some(({ waitsFor }) => waitsFor?.startsWith('destination') === true)) {
    return { title: `"${destination}" is down`, detail: 'These events wait until it accepts requests again.' }
  }
  return null
}

function EventProblem({ event, isBlocking }: { readonly event: EventStatus; readonly isBlocking: boolean }) {
  const { id, destination, eventType, status, lastErrorCode, lastError } = event
  return (
    <section class="at">
      <h2>
        <a href={eventAddress(id)}>{showSpaces(eventType)}</a> {isBlocking ? 'blocks' : 'does not block'} this key{' '}
        <State name={status} />
      </h2>
      {lastErrorCode !== null && (
        <p>
          <strong>{lastErrorCode}</strong> {formatDeliveryError(lastError)}
        </p>
      )}
      <ActionButtons
        filter={{ ids: [id], destination }}
        tab={status}
        events={1}
        hasKey={isBlocking}
        isUnsendable={status === 'failed' && failedAsInvalid(lastError)}
      />
    </section>
  )
}
