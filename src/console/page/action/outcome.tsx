import { useEffect, useState } from 'preact/hooks'
import { describeAction, type EventIntent } from '../../../operations/actions/catalog.js'
import type { ActionProgress } from '../../../store/actions/actions.js'
import { call, getErrorMessage } from '../shared/call.js'
import { ErrorBanner } from '../shared/components.js'
import { formatGroupedNumber } from '../shared/format.js'
import { refreshAll } from '../shared/polling.js'

/** How long to poll for an action's outcome. This covers the next relay run and a few retries. */
const POLL_DURATION_MS = 3 * 60_000

/** Polls and displays the delivery status of the affected events. */
export function OutcomeSummary({
  intent,
  taken,
  requests,
}: {
  readonly intent: EventIntent
  readonly taken: number
  readonly requests: readonly string[]
}) {
  const { action } = intent
  const [outcome, setOutcome] = useState<ActionProgress | null>(null)
  const [error, setError] = useState<string | null>(null)
  const [isWatching, setWatching] = useState(true)
  const isSent = ['send', 'redrive', 'reroute', 'replay'].includes(action) && taken > 0

  useEffect(() => {
    if (!isSent || !isWatching) {
      return
    }

    const startedAtMs = Date.now()
    let timer: ReturnType<typeof setTimeout> | undefined
    let isCanceled = false

    const refresh = async () => {
      try {
        const { answer } = await call('outcome', { requests })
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

  const parts =
    outcome === null
      ? []
      : ([
          [outcome.delivered, 'delivered'],
          [outcome.failed, action === 'redrive' ? 'failed again' : 'failed'],
          [outcome.waiting, 'pending'],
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
          {taken === 0 ? 'Nothing was changed' : `${formatGroupedNumber(taken)} ${describeAction(intent).done}`}
          {statusCounts.length > 0 ? `: ${statusCounts.join(', ')}` : ''}
        </strong>
      </p>
      <ErrorBanner error={error} isStale={outcome !== null} />
      {outcome !== null && outcome.waiting + outcome.refused > 0 && isWatching && (
        <p>Delivery continues in the background. You can close this panel.</p>
      )}
      {!isWatching && (
        <button type="button" onClick={() => setWatching(true)}>
          Refresh
        </button>
      )}
    </div>
  )
}
