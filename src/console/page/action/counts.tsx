import type { ActionCounts } from '../../../store/actions/action-counts.js'
import { destinationLabel, numberText } from '../shared/format.js'

/** Lists how many events an action takes at each destination. For a reroute, those are the destinations that they leave. */
export function CountsByDestination({ counts: { destinations = [], sources } }: { readonly counts: ActionCounts }) {
  const to = sources === undefined ? '' : ` to ${destinationLabel(destinations[0]?.destination ?? '')}`
  return (
    <ul class="receivers">
      {(sources ?? destinations).map(({ destination, events }) => (
        <li key={destination}>
          {destinationLabel(destination)}
          {to} <span>{numberText(events)}</span>
        </li>
      ))}
    </ul>
  )
}
