import { findSlowestThroughput } from '../../operations/diagnostics/throughput.js'
import { formatTimeToDrain } from '../../operations/format/text.js'
import type { Overview } from '../contract.js'
import { eventsAddress } from './shared/address.js'
import {
  formatCountWithNoun,
  formatGroupedNumber,
  formatQueuedCount,
  formatShortAge,
  showSpaces,
} from './shared/format.js'

/** Shows totals across all destinations. */
export function Totals({ now: { destinations, throughputs } }: { readonly now: Overview }) {
  const total = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0)
  const due = total(destinations.map((backlog) => backlog.due))
  const oldestSeconds = Math.max(0, ...destinations.map((backlog) => backlog.ageSeconds))
  const rates = throughputs.map((throughput) => {
    const backlog = destinations.find(({ destination }) => destination === throughput.destination)
    // The delivery rate before an outage can't predict when the backlog will drain.
    return backlog?.paused && throughput.secondsLeft !== 0 ? { ...throughput, secondsLeft: null } : throughput
  })

  const rateMeaning =
    'Counts an event once per destination. ' +
    'Averaged over the last five minutes, or the last ten seconds for destinations with a backlog'
  const timeToDrain = formatTimeToDrain(findSlowestThroughput(rates)).replace('-', '–')
  const numbers = [
    ['Waiting', formatQueuedCount(due, destinations), 'Due events, excluding failed and acknowledged events'],
    ['Oldest', due === 0 ? '–' : formatShortAge(oldestSeconds), 'How long the oldest waiting event has been due'],
    [
      'Failed',
      formatQueuedCount(total(destinations.map((backlog) => backlog.failed)), destinations),
      'Failed events that have not been acknowledged',
    ],
    ['Written per minute', formatGroupedNumber(total(rates.map((rate) => rate.written))), rateMeaning],
    ['Delivered per minute', formatGroupedNumber(total(rates.map((rate) => rate.delivered))), rateMeaning],
    [
      'Time to drain',
      timeToDrain,
      'Estimated time until all backlogs are empty, excluding events blocked by a failed event',
    ],
  ] as const

  return (
    <dl class="numbers">
      {numbers.map(([name, value, meaning]) => (
        <div key={name} title={meaning}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Shows the most frequent types and ordering keys among the newest events. */
export function Busiest({ busiest: { of, types, keys } }: { readonly busiest: Overview['traffic']['busiest'] }) {
  if (of === 0) {
    return null
  }

  const lists = [
    ['Busiest types', types, (name: string) => eventsAddress({ eventType: name }, 'any')],
    ['Busiest keys', keys, (name: string) => eventsAddress({ orderingKey: name }, 'any')],
  ] as const
  return (
    <div class="busiest">
      {lists.map(([title, entries, address]) => (
        <section key={title}>
          <h2>
            {title} <small>of the last {formatCountWithNoun(of, 'event')}</small>
          </h2>
          {entries.length === 0 && <p class="none">None</p>}
          <ol>
            {entries.map(({ name, events }) => (
              <li key={name}>
                <a href={address(name)}>{showSpaces(name)}</a>
                <meter
                  min={0}
                  max={of}
                  value={events}
                  aria-label={`${name}: ${formatGroupedNumber(events)} of ${formatGroupedNumber(of)}`}
                />
                <span>{formatGroupedNumber(events)}</span>
              </li>
            ))}
          </ol>
        </section>
      ))}
    </div>
  )
}
