import type { ActionCounts } from '../../../store/actions/action-counts.js'
import { destinationLabel, formatGroupedNumber } from '../shared/format.js'

const describeSource = (destination: string) => (destination === '' ? 'unrouted events' : `from ${destination}`)

/** Lists the number of affected events per destination. A reroute is broken down by source destination. */
export function CountsByDestination({ counts: { destinations = [], sources } }: { readonly counts: ActionCounts }) {
  const to = sources === undefined ? '' : ` to ${destinationLabel(destinations[0]?.destination ?? '')}`
  return (
    <ul class="receivers">
      {(sources ?? destinations).map(({ destination, events }) => (
        <li key={destination}>
          {sources === undefined ? destinationLabel(destination) : describeSource(destination)}
          {to} <span>{formatGroupedNumber(events)}</span>
        </li>
      ))}
    </ul>
  )
}
