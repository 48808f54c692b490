import type { JSX } from 'preact'
import { describeError, stateLabels } from '../../../operations/consumers/outcome-text.js'
import { printable } from '../../../platform/escape.js'
import type { ConsumerRow } from '../../../store/consumers/list.js'
import { consumerStateNames } from '../../../store/shared/engine-port.js'
import type { ConsumerCalls, ListFilter } from '../../consumer-contract.js'
import { buildAddressWith, eventAddress } from '../shared/address.js'
import { ErrorBanner, Loading, TextField } from '../shared/components.js'
import { capitalizeFirst, destinationLabel, formatCountWithNoun, showSpaces } from '../shared/format.js'
import { useOutbox } from '../shared/outbox.js'
import { useQuery } from '../shared/use-query.js'
import { Outcome } from './outcomes.js'

const MAX_ROWS = 100

const tabs = ['open', ...consumerStateNames] as const
type Tab = (typeof tabs)[number]

const isFailureTab = (tab: Tab | undefined) => tab === 'open' || tab === 'failing' || tab === 'gave-up'

/** Lists one consumer's events by their state. */
export function ConsumerPage({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const consumer = query.get('name') ?? ''
  const state = tabs.find((tab) => tab === (query.get('status') ?? 'open'))
  const filter: ListFilter = {
    consumer,
    state,
    errorCode: query.get('error') ?? undefined,
    location: query.get('location') ?? undefined,
    aggregateId: query.get('aggregate') ?? undefined,
  }
  const from = isFailureTab(state) ? undefined : (query.get('from') ?? undefined)

  return (
    <>
      <div class="title">
        <h1>{consumer}</h1>
        <span>Events at this consumer, newest first</span>
      </div>
      <Filters filter={filter} from={from} />
      {state === undefined ? (
        <ErrorBanner error={`status must be one of ${tabs.join(', ')}.`} isStale={false} />
      ) : (
        <MatchingEvents filter={filter} from={from} />
      )}
    </>
  )
}

type Search = Omit<ConsumerCalls['consumerEvents']['request'], 'limit'>

function Filters({ filter: { state, errorCode, location: errorLocation, aggregateId }, from }: Search): JSX.Element {
  const anyError = { error: null, location: null }
  const renderField = (name: string, label: string, value = '') => (
    <label>
      {label}
      <TextField
        value={printable(value)}
        placeholder="Any"
        spellcheck={false}
        onChange={({ currentTarget }) =>
          location.assign(buildAddressWith({ [name]: currentTarget.value.trim() || null }))
        }
      />
    </label>
  )

  return (
    <div class="filters">
      <nav aria-label="State" class="choices">
        {tabs.map((tab) => (
          <a
            key={tab}
            href={buildAddressWith({ status: tab, ...(!isFailureTab(tab) && anyError) })}
            aria-current={tab === state ? 'true' : undefined}
          >
            {tab === 'open' ? 'All failures' : capitalizeFirst(stateLabels[tab])}
          </a>
        ))}
      </nav>
      <form class="few" onSubmit={(event) => event.preventDefault()}>
        {renderField('aggregate', 'Aggregate ID', aggregateId)}
        {!isFailureTab(state) && renderField('from', 'Delivered from (UTC)', from)}
      </form>
      {errorCode !== undefined && (
        <p>
          Only {describeError({ errorCode, location: errorLocation || null })}.{' '}
          <a href={buildAddressWith(anyError)}>Include other errors</a>
        </p>
      )}
    </div>
  )
}

function MatchingEvents({ filter, from }: Search): JSX.Element {
  const { planForConsumer } = useOutbox()
  const { answer, error } = useQuery('consumerEvents', { filter, from, limit: MAX_ROWS }, 30)
  const { state } = filter

  if (!answer) {
    return error === null ? <Loading /> : <ErrorBanner error={error} isStale={false} />
  }

  const { rows, more, nowMs } = answer
  return (
    <>
      <ErrorBanner error={error} isStale={true} />
      {rows.length > 0 && isFailureTab(state) && (
        <div class="buttons" role="group" aria-label="Actions">
          <span>All matching failures:</span>
          <button
            type="button"
            onClick={() => planForConsumer({ action: 'discard', filter: { ...filter, state, failedUntilMs: nowMs } })}
          >
            Discard…
          </button>
        </div>
      )}
      {rows.length === 0 ? <p class="none">No {more && 'recent '}matching events.</p> : <Rows rows={rows} />}
      {more && (
        <p class="after">
          Older events are not shown. To find one, enter its aggregate ID or use “outbox list --consumer”.
        </p>
      )}
    </>
  )
}

function Rows({ rows }: { readonly rows: readonly ConsumerRow[] }): JSX.Element {
  return (
    <section>
      <h2>
        Events <small>{formatCountWithNoun(rows.length, 'row')}</small>
      </h2>
      <table class="events">
        <thead>
          <tr>
            <th>Event</th>
            <th>Consumer</th>
            <th>Destination</th>
            <th>Aggregate, key</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => {
            const event = 'isDeleted' in row ? undefined : row
            return (
              <tr key={`${row.id} ${event?.destination}`}>
                <th scope="row">
                  <a href={eventAddress(row.id)}>{event ? showSpaces(event.eventType) : 'No longer in the outbox'}</a>
                  <small class="id">{row.id}</small>
                </th>
                <td class="error">
                  {row.consumers.map((outcome) => (
                    <Outcome key={outcome.name} outcome={outcome} />
                  ))}
                </td>
                <td data-name="At">{event && destinationLabel(event.destination)}</td>
                <td>
                  {showSpaces(event?.aggregateId ?? '')}
                  <small>{showSpaces(event?.orderingKey ?? '')}</small>
                </td>
              </tr>
            )
          })}
        </tbody>
      </table>
    </section>
  )
}
