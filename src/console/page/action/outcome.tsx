import { useEffect, useState } from 'preact/hooks'
import { describeAction, type EventIntent } from '../../../operations/actions/catalog.js'
import { describeWaiting } from '../../../operations/format/waiting-text.js'
import type { Calls } from '../../contract.js'
import { call, getErrorMessage } from '../shared/call.js'
import { ErrorBanner } from '../shared/components.js'
import { capitalizeFirst, formatGroupedNumber } from '../shared/format.js'
import { refreshAll } from '../shared/polling.js'
import type { Progress } from './batches.js'

/** How long to poll for an action's outcome. This covers the next relay run and a few retries. */
const POLL_DURATION_MS = 3 * 60_000

interface Props {
  readonly intent: EventIntent
  readonly progress: Progress
  /** Whether the last batch's response was lost. */
  readonly isUnresolved: boolean
}

/** Reports how many events an action changed, and polls their delivery status. */
export function OutcomeSummary({ intent, progress: { taken, requests, counts }, isUnresolved }: Props) {
  const { action } = intent
  const [outcome, setOutcome] = useState<Calls['outcome']['answer'] | null>(null)
  const [error, setError] = useState<string | null>(null)
  const [isWatching, setWatching] = useState(true)
  const isSent = ['send', 'redrive', 'reroute', 'replay'].includes(action) && taken > 0 && !isUnresolved
  const destinations = counts?.destinations?.map(({ destination }) => destination)

  useEffect(() => {
    if (!isSent || !isWatching) {
      return
    }

    const startedAtMs = Date.now()
    let timer: ReturnType<typeof setTimeout> | undefined
    let isCanceled = false

    const refresh = async () => {
      try {
        const { answer } = await call('outcome', { requests, destinations })
        if (isCanceled) {
          return
        }

        setOutcome(answer)
        setError(null)
        if (answer.waiting + answer.refused === 0) {
          // The page behind the drawer still shows these events as pending.
          refreshAll()
          return
        }
      } catch (failure) {
        if (!isCanceled) {
          setError(getErrorMessage(failure))
        }
      }

      if (isCanceled) {
        return
      }
      if (Date.now() - startedAtMs > POLL_DURATION_MS) {
        setWatching(false)
      } else {
        timer = setTimeout(() => void refresh(), 2000)
      }
    }

    void refresh()
    return () => {
      isCanceled = true
      clearTimeout(timer)
    }
  }, [isSent, isWatching, requests])

  const { done } = describeAction(intent)
  if (isUnresolved) {
    return (
      <div class="outcome">
        <p role="status">
          <strong>{taken === 0 ? 'The outcome is unknown' : `At least ${formatGroupedNumber(taken)} ${done}`}</strong>
        </p>
        <p>
          The last request may or may not have taken effect. Check the <a href="#/acts">audit log</a> before you repeat
          the action.
        </p>
      </div>
    )
  }

  const scheduled = Math.min(counts?.scheduled ?? 0, outcome?.waiting ?? 0)
  const remaining = outcome === null ? 0 : outcome.waiting + outcome.refused
  const stopped = [...(outcome?.paused ?? []), ...(outcome?.unconfigured ?? [])]
  const isDelivering = remaining > scheduled && (destinations?.some((name) => !stopped.includes(name)) ?? true)

  const parts =
    outcome === null
      ? []
      : ([
          [outcome.delivered, 'delivered'],
          [outcome.failed, action === 'redrive' ? 'failed again' : 'failed'],
          [outcome.waiting - scheduled, 'pending'],
          [scheduled, 'scheduled'],
          [outcome.refused, 'rejected and waiting for a retry'],
          [outcome.gone, 'later discarded or rerouted'],
        ] as const)
  const statusCounts = parts.flatMap(([count, label]) =>
    count === 0 ? [] : [`${formatGroupedNumber(count)} ${label}`],
  )

  return (
    <div class="outcome">
      <p role="status">
        <strong>
          {taken === 0 ? 'Nothing was changed' : `${formatGroupedNumber(taken)} ${done}`}
          {statusCounts.length > 0 ? `: ${statusCounts.join(', ')}` : ''}
        </strong>
      </p>
      <ErrorBanner error={error} isStale={outcome !== null} />
      {remaining > 0 &&
        describeWaiting({ ...outcome, scheduled }).map((sentence) => (
          <p key={sentence}>{capitalizeFirst(sentence)}.</p>
        ))}
      {isDelivering && isWatching && <p>Delivery continues in the background. You can close this panel.</p>}
      {!isWatching && (
        <button type="button" onClick={() => setWatching(true)}>
          Refresh
        </button>
      )}
    </div>
  )
}
