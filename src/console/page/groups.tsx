import { formatDeliveryError } from '../../operations/format/text.js'
import type { EventFilter } from '../../store/shared/engine-port.js'
import type { QueuedGroup } from '../../store/list/queued-groups.js'
import { toErrorFilter } from '../../store/shared/error-filter.js'
import { eventsAddress } from './shared/address.js'
import { Ago, State } from './shared/components.js'
import { formatGroupedNumber, destinationLabel, showSpaces } from './shared/format.js'

/** Shows the matching events grouped by status, destination, type and error, with a link for each group. */
export function Groups({ groups, filter }: { readonly groups: readonly QueuedGroup[]; readonly filter: EventFilter }) {
  if (groups.length < 2) {
    return null
  }
  return (
    <section>
      <h2>Event groups</h2>
      <table class="groups">
        <thead>
          <tr>
            <th class="number">Events</th>
            <th>State</th>
            <th>Destination</th>
            <th>Type</th>
            <th>Last error</th>
            <th>Oldest</th>
          </tr>
        </thead>
        <tbody>
          {groups.map(({ destination, status, eventType, errorCode, error, events, oldestMs }) => (
            <tr key={[destination, status, eventType, errorCode].join('\n')}>
              <td class="number">
                <a
                  href={eventsAddress({
                    ...filter,
                    destination,
                    status,
                    ...(eventType !== null && { eventType, eventTypes: undefined }),
                    errorCode: errorCode === null ? filter.errorCode : toErrorFilter(errorCode),
                  })}
                >
                  {formatGroupedNumber(events)}
                </a>
              </td>
              <td>
                <State name={status} />
              </td>
              <td data-name="At">{destinationLabel(destination)}</td>
              <td>{showSpaces(eventType ?? 'several')}</td>
              <td class="error">
                <span class="short" title={formatDeliveryError(error)}>
                  {errorCode !== null && <strong>{errorCode}</strong>} {formatDeliveryError(error)}
                </span>
              </td>
              <td data-name="Oldest">{oldestMs === null ? 'never due' : <Ago atMs={oldestMs} />}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}
