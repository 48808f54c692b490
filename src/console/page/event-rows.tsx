import { formatDeliveryError } from '../../operations/format/text.js'
import type { EventStatus } from '../../store/list/status.js'
import { Outcome } from './consumer/outcomes.js'
import { eventAddress, keyAddress } from './shared/address.js'
import { Ago, ErrorBanner, State, WaitReason } from './shared/components.js'
import { destinationLabel, showSpaces } from './shared/format.js'
import { useQuery } from './shared/use-query.js'

/** Shows a row for each event and destination. */
export function EventRows({
  rows,
  blockers,
}: {
  readonly rows: readonly EventStatus[]
  /** The IDs of events that block other events. Only set on the ordering key page. */
  readonly blockers?: ReadonlySet<string>
}) {
  // Read the consumers' states separately so that they don't delay the list.
  const outcomes = useQuery('consumerOutcomes', { rows: rows.map(({ id, destination }) => ({ id, destination })) }, 30)

  return (
    <>
      {outcomes.staleness === 'failed' && (
        <ErrorBanner error={`The consumers' states are missing or old. ${outcomes.error}`} isStale={false} />
      )}
      <table class="events">
        <thead>
          <tr>
            <th>Event</th>
            <th>State</th>
            {blockers === undefined && <th>Destination</th>}
            <th>{blockers === undefined ? 'Aggregate, key' : 'Aggregate'}</th>
            <th>Waiting for, last error</th>
            <th class="number">Attempts</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={`${row.id} ${row.destination}`} class={blockers?.has(row.id) === true ? 'blocker' : undefined}>
              <th scope="row">
                <a href={eventAddress(row.id)}>{showSpaces(row.eventType)}</a>
                <small class="id">{row.id}</small>
                {blockers?.has(row.id) === true && <strong class="mark">blocks the key</strong>}
              </th>
              <td>
                <State name={row.status} messageId={row.brokerMessageId} />
                {row.sinceMs !== null && (
                  <small>
                    <Ago atMs={row.sinceMs} />
                  </small>
                )}
                {outcomes.answer?.[index]?.consumers.map((outcome) => (
                  <div key={outcome.name} class="outcomes">
                    <Outcome outcome={outcome} />
                  </div>
                ))}
              </td>
              {blockers === undefined && <td data-name="At">{destinationLabel(row.destination)}</td>}
              <td>
                {row.aggregateId !== null && showSpaces(row.aggregateId)}
                {row.orderingKey !== null && blockers === undefined && (
                  <small>
                    <a href={keyAddress(row.destination, row.orderingKey)}>{showSpaces(row.orderingKey)}</a>
                  </small>
                )}
              </td>
              <td class="error">
                {row.status !== 'failed' && row.waitsFor !== null && (
                  <span data-name="Waiting for">
                    <WaitReason event={row} />
                  </span>
                )}
                {row.lastErrorCode !== null && (
                  <small class="short" title={formatDeliveryError(row.lastError)}>
                    <strong>{row.lastErrorCode}</strong> {formatDeliveryError(row.lastError)}
                  </small>
                )}
              </td>
              <td class="number" data-name="Attempts">
                {row.attempts}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  )
}
