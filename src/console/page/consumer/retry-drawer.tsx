import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Redrive } from '../../../operations/consumers/retry-dead-letters.js'
import { consumerCommandLine } from '../../../operations/format/command-line.js'
import {
  describeMoved,
  describeNoDeadLetters,
  describeRefusal,
  describeUnreached,
} from '../../../operations/consumers/redrive-text.js'
import { shortTarget } from '../../../operations/format/text.js'
import type { ConsumerCalls } from '../../consumer-contract.js'
import { Confirmation, DoneButton, Sentences } from '../action/confirmation.js'
import { Dialog } from '../action/dialog.js'
import { ReasonField } from '../action/reason.js'
import { call } from '../shared/call.js'
import { ErrorBanner, Loading } from '../shared/components.js'
import { capitalizeFirst, formatCountWithNoun, formatGroupedNumber } from '../shared/format.js'
import { refreshAll } from '../shared/polling.js'
import { useChange } from '../shared/use-change.js'
import { useQuery } from '../shared/use-query.js'

const PROGRESS_INTERVAL_SECONDS = 2

/** Previews, confirms and follows a redrive of a consumer's dead-letter queue. */
export function RetryDrawer({
  consumer,
  close,
}: {
  readonly consumer: string
  readonly close: () => void
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  const { result, error, isBusy, run } = useChange<Redrive | null>()
  const [followed, setFollowed] = useState<Redrive>()
  const redrive = followed ?? result
  const preview = useQuery('previewConsumerRetry', redrive === undefined ? { consumer } : null, null)

  // Follow a redrive that was already running, unless it's moving the messages elsewhere.
  useEffect(() => {
    if (preview.answer?.running && preview.answer.refusals.length === 0) {
      setFollowed(preview.answer.running)
    }
  }, [preview.answer])

  const retry = (reason: string, outOfOrder: boolean) =>
    run(() => call('retryConsumer', { consumer, reason, outOfOrder }))
  const handleClose = () => {
    close()
    // The consumer may have handled the events since they were moved.
    if (redrive) {
      refreshAll()
    }
  }

  return (
    <Dialog
      dialog={dialog}
      heading={`Retry ${consumer}`}
      onClose={handleClose}
      onInterrupt={isBusy ? () => undefined : undefined}
    >
      <p>
        Move all of this consumer's dead letters back to its queue. The consumer skips those that you have discarded.
      </p>
      {error !== null && redrive === undefined && (
        <p class="error-banner" role="alert">
          {error}
        </p>
      )}
      {redrive === undefined && <ErrorBanner error={preview.error} isStale={false} />}
      {redrive === undefined && preview.answer === undefined && preview.error === null && <Loading />}
      {preview.answer && <RetryForm {...{ isBusy, retry }} preview={preview.answer} />}
      {followed !== undefined && <p>A redrive was already running.</p>}
      {redrive === null && <p role="status">{describeNoDeadLetters(consumer)}.</p>}
      {redrive && <RedriveProgress consumer={consumer} redrive={redrive} />}
      {redrive !== undefined && <DoneButton dialog={dialog} />}
    </Dialog>
  )
}

interface FormProps {
  readonly preview: ConsumerCalls['previewConsumerRetry']['answer']
  readonly isBusy: boolean
  readonly retry: (reason: string, outOfOrder: boolean) => void
}

function RetryForm({ preview, isBusy, retry }: FormProps): JSX.Element {
  const [reason, setReason] = useState('')
  const [outOfOrder, setOutOfOrder] = useState(false)
  const { consumer, queueArn, deadLetterQueueArn, deadLetters, refusals, canAccept } = preview

  const summary = (
    <>
      <p class="count" role="status">
        {deadLetters === 0 ? (
          `${describeNoDeadLetters(consumer)}.`
        ) : (
          <strong>{formatCountWithNoun(deadLetters, 'dead letter')}</strong>
        )}
      </p>
      <p>
        From <span title={deadLetterQueueArn}>{shortTarget(deadLetterQueueArn)}</span> to{' '}
        <span title={queueArn}>{shortTarget(queueArn)}</span>
      </p>
      <Sentences sentences={describeUnreached(preview)} />
      {refusals
        .map((refusal) => describeRefusal(refusal, preview))
        .map(({ problem, fix }) => (
          <p key={problem} class="error-banner">
            <strong>{capitalizeFirst(problem)}.</strong> {fix}.
          </p>
        ))}
    </>
  )
  if (deadLetters === 0 || !canAccept) {
    return summary
  }

  return (
    <Confirmation
      label={`Retry ${formatCountWithNoun(deadLetters, 'dead letter')}`}
      isDestructive={false}
      isValid={reason.trim() !== '' && (refusals.length === 0 || outOfOrder)}
      isBusy={isBusy}
      command={consumerCommandLine('retry', { consumer }, reason.trim()) + (outOfOrder ? ' --out-of-order' : '')}
      confirm={() => retry(reason, outOfOrder)}
    >
      {summary}
      <ReasonField reason={reason} setReason={setReason} />
      {refusals.length > 0 && (
        <label class="check">
          <input type="checkbox" checked={outOfOrder} onChange={() => setOutOfOrder(!outOfOrder)} />
          Apply these events out of order (--out-of-order)
        </label>
      )}
    </Confirmation>
  )
}

function RedriveProgress({ consumer, redrive }: { readonly consumer: string; readonly redrive: Redrive }): JSX.Element {
  const [finalCount, setFinalCount] = useState<number | null>(null)
  const { answer, error } = useQuery('retryProgress', finalCount === null ? redrive : null, PROGRESS_INTERVAL_SECONDS)

  useEffect(() => {
    if (answer?.isFinished === true) {
      setFinalCount(answer.moved)
      refreshAll()
    }
  }, [answer])

  const moved = describeMoved(consumer, finalCount ?? answer?.moved ?? 0, 'moved', formatGroupedNumber)
  return (
    <>
      <p role="status">
        <strong>{finalCount === null ? `${moved} so far` : moved}.</strong>
      </p>
      <ErrorBanner error={error} isStale={false} />
      {finalCount === null && error === null && <p>The redrive continues in SQS. You can close this panel.</p>}
      {finalCount !== null && <p>The failures remain on the overview until the consumer handles these events.</p>}
    </>
  )
}
