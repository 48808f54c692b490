import type { JSX } from 'preact'
import type { Calls, Intent } from '../../contract.js'
import { formatCountWithNoun, formatGroupedNumber, formatUtcTime } from '../shared/format.js'
import { type Shown, useNowMs } from '../shared/outbox.js'

/** Allows for error in the page's estimate of the database clock. */
const CLOCK_MARGIN_MS = 60_000

interface Props {
  readonly intent: Intent
  readonly shown: Shown
  readonly preview: Calls['preview']['answer']
  readonly widen: (intent: Intent, shown: Shown) => void
}

/**
 * Returns whether an action selects more events than its card or list counted. For example, a transaction can commit
 * older events after the page loads.
 */
export const exceedsShown = ({ events }: Props['preview'], shown: Shown): boolean => events > (shown.events ?? Infinity)

/** Warns when an action's filter may match fewer or more events than the operator intends. */
export function FilterWarnings({ intent, shown, preview, widen }: Props): JSX.Element {
  const { events, otherStatuses, filterForAll, acknowledged } = preview
  const { status: selectedStatus, writtenUntilMs = 0 } = intent.filter
  const nowMs = useNowMs()

  return (
    <>
      {writtenUntilMs > nowMs + CLOCK_MARGIN_MS && (
        <p class="error-banner">
          <strong>“Written until” is {formatUtcTime(writtenUntilMs)}, which is in the future.</strong> The filter also
          matches the newest events. Times without a time zone are interpreted as UTC.
        </p>
      )}
      {exceedsShown(preview, shown) && (
        <p class="error-banner">
          <strong>
            The page showed {formatCountWithNoun(shown.events ?? 0, 'event')}, but this action selects{' '}
            {formatGroupedNumber(events)}.
          </strong>{' '}
          <button type="button" onClick={() => widen(intent, { ...shown, events })}>
            Include all {formatGroupedNumber(events)}
          </button>
        </p>
      )}
      {acknowledged > 0 && (
        <p>
          This action skips <strong>{formatCountWithNoun(acknowledged, 'acknowledged event')}</strong>.{' '}
          <button
            type="button"
            onClick={() =>
              widen({ ...intent, filter: { ...intent.filter, unacknowledged: undefined } }, { atMs: shown.atMs })
            }
          >
            Include acknowledged events
          </button>
        </p>
      )}
      {otherStatuses.length > 0 && (
        <p>
          This action applies only to {selectedStatus ?? 'pending and failed'} events. The filter also matches{' '}
          <strong>
            {otherStatuses.map((other) => formatCountWithNoun(other.events, `${other.status} event`)).join(' and ')}
          </strong>
          .{' '}
          {filterForAll === undefined ? (
            'To include them, retry them from the corresponding tab on the Events page.'
          ) : (
            <button type="button" onClick={() => widen({ ...intent, filter: filterForAll }, {})}>
              Include them
            </button>
          )}
        </p>
      )}
      {intent.action === 'discard' &&
        selectedStatus === 'failed' &&
        otherStatuses.some(({ status }) => status === 'pending') && (
          <p>
            Discarding a failed event unblocks its ordering key. To discard the pending events too, include them or
            pause the destination first.
          </p>
        )}
    </>
  )
}
