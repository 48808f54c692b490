import type { JSX } from 'preact'
import { judgeConsumer } from '../../../operations/consumers/condition.js'
import {
  conditionAdvice,
  describeError,
  describeSummary,
  errorCodeNotes,
} from '../../../operations/consumers/outcome-text.js'
import { atLeast } from '../../../operations/format/text.js'
import { CODES_REQUIRING_ID } from '../../../store/consumers/outcome.js'
import type { ConsumerSummary, FailureGroup } from '../../../store/consumers/summaries.js'
import type { Overview } from '../../contract.js'
import { consumerAddress, eventAddress } from '../shared/address.js'
import { Ago } from '../shared/components.js'
import { capitalizeFirst, formatCountWithNoun, formatGroupedNumber } from '../shared/format.js'
import { useOutbox } from '../shared/outbox.js'

const MAX_GROUPS = 10

const headings = { failing: 'is failing', stalled: 'has stopped handling events', late: 'is late' }

interface Props {
  readonly summary: ConsumerSummary
  readonly now: Overview
}

/** Shows a consumer's state. A healthy consumer can have dead letters too, such as those that were discarded. */
export function ConsumerCard({ summary, now }: Props): JSX.Element {
  const { planForConsumer } = useOutbox()
  const { name: consumer, failing, gaveUp, unhandledSinceMs } = summary
  const condition = judgeConsumer(summary, now.nowMs)
  const counts = capitalizeFirst(describeSummary(summary, now.nowMs, formatGroupedNumber))

  // A start shortens the search. PostgreSQL can round the time up.
  const unhandledFromMs = summary.hasMoreUnhandled ? undefined : (unhandledSinceMs ?? 0) - 1

  const retryButton = (
    <button type="button" onClick={() => planForConsumer({ action: 'retry', consumer })}>
      Retry all dead letters…
    </button>
  )
  if (condition === 'ok') {
    return (
      <article class="consumer" aria-label={consumer}>
        <a href={consumerAddress({ consumer, state: 'handled' })}>{consumer}</a>
        <span>{counts}</span>
        {retryButton}
      </article>
    )
  }

  return (
    <article class="problem">
      <h2>
        Consumer "{consumer}" {headings[condition]}
      </h2>
      <p class="facts">
        <strong>{counts}</strong>
        <span class="heals">action required</span>
      </p>
      {condition === 'failing' && <FailureGroups summary={summary} now={now} />}
      <p class="help">
        {capitalizeFirst(condition === 'failing' ? adviseOnFailures(summary) : conditionAdvice[condition])}.
      </p>
      <p class="buttons">
        {retryButton}
        {failing + gaveUp > 0 && <a href={consumerAddress({ consumer })}>View the failures</a>}
        {unhandledSinceMs !== null && (
          <a href={consumerAddress({ consumer, state: 'unhandled' }, unhandledFromMs)}>View the unhandled events</a>
        )}
      </p>
    </article>
  )
}

function adviseOnFailures({ failing, gaveUp }: ConsumerSummary): string {
  const steps = [
    "to read an error's message, open its example. Then fix the cause, or discard the events that can never succeed",
  ]
  if (failing > 0) {
    steps.push('Failing events are retried automatically')
  }
  if (gaveUp > 0) {
    steps.push('Events that gave up stay in the dead-letter queue until you retry them')
  }
  return steps.join('. ')
}

function FailureGroups({ summary, now }: Props): JSX.Element {
  const { groups } = summary
  return (
    <div>
      <table class="failures">
        <thead>
          <tr>
            <th>Error</th>
            <th class="number">Failing</th>
            <th class="number">Gave up</th>
            <th>Last failure</th>
            <th>Actions</th>
          </tr>
        </thead>
        <tbody>
          {groups.slice(0, MAX_GROUPS).map((group) => (
            <GroupRow key={describeError(group)} {...{ group, summary, now }} />
          ))}
        </tbody>
      </table>
      {groups.length > MAX_GROUPS && <p>And {formatCountWithNoun(groups.length - MAX_GROUPS, 'other error')}.</p>}
    </div>
  )
}

function GroupRow({ group, summary, now }: Props & { readonly group: FailureGroup }): JSX.Element {
  const { planForConsumer } = useOutbox()
  const { errorCode, location, failing, gaveUp, lastAtMs, eventId } = group
  const filter = { consumer: summary.name, errorCode, location: location ?? '' }
  const note = Object.hasOwn(errorCodeNotes, errorCode) ? errorCodeNotes[errorCode] : undefined
  const formatCount = (count: number): string =>
    count === 0 ? '–' : atLeast({ isPartial: summary.hasMoreFailures }) + formatGroupedNumber(count)

  return (
    <tr>
      <th scope="row">
        <a href={consumerAddress(filter)}>{describeError(group)}</a>
        {note !== undefined && <small>{capitalizeFirst(note)}.</small>}
      </th>
      <td class="number" data-name="Failing">
        {formatCount(failing)}
      </td>
      <td class="number" data-name="Gave up">
        {formatCount(gaveUp)}
      </td>
      <td data-name="Last failure">
        <Ago atMs={lastAtMs} />
      </td>
      <td class="actions">
        <a href={eventAddress(eventId)}>View an example</a>
        {!CODES_REQUIRING_ID.includes(errorCode) && (
          <button
            type="button"
            class="quiet"
            aria-label={`Discard ${describeError(group)}`}
            onClick={() => planForConsumer({ action: 'discard', filter: { ...filter, failedUntilMs: now.nowMs } })}
          >
            Discard…
          </button>
        )}
      </td>
    </tr>
  )
}
