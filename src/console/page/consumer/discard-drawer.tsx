import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { ConsumerActionResult } from '../../../operations/consumers/change-events.js'
import { consumerCommandLine } from '../../../operations/format/command-line.js'
import {
  describeConsumerResult,
  describeError,
  findConsumerRisk,
  listConsumerNotes,
} from '../../../operations/consumers/outcome-text.js'
import type { DiscardFilter } from '../../consumer-contract.js'
import { Confirmation, DoneButton, Sentences } from '../action/confirmation.js'
import { Dialog } from '../action/dialog.js'
import { ReasonField } from '../action/reason.js'
import { isCountConfirmed, TypedCountField } from '../action/typed-count.js'
import { call } from '../shared/call.js'
import { ErrorBanner, Loading } from '../shared/components.js'
import { capitalizeFirst, formatCountWithNoun, formatGroupedNumber } from '../shared/format.js'
import { useChange } from '../shared/use-change.js'
import { useQuery } from '../shared/use-query.js'

interface Props {
  readonly filter: DiscardFilter
  readonly close: () => void
}

/** Previews and confirms a discard at one consumer. */
export function DiscardDrawer({ filter, close }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  const { result, error, isBusy, run } = useChange<ConsumerActionResult>()
  const preview = useQuery('previewConsumerDiscard', result === undefined ? { filter } : null, null)

  const intent = { action: 'discard', filter } as const
  const { consumer, errorCode, location } = filter
  const discard = ({ events: limit, failedUntilMs }: ConsumerActionResult, reason: string) =>
    run(() => call('discardForConsumer', { filter: { ...filter, failedUntilMs }, limit, reason }))

  return (
    <Dialog
      dialog={dialog}
      heading={`Discard for ${consumer}`}
      onClose={close}
      onInterrupt={isBusy ? () => undefined : undefined}
    >
      <p>Make this consumer skip events. Other consumers still receive them.</p>
      {errorCode !== undefined && <p>Error: {describeError({ errorCode, location: location || null })}</p>}
      {error !== null && (
        <p class="error-banner" role="alert">
          {error}
        </p>
      )}
      {result === undefined && <ErrorBanner error={preview.error} isStale={false} />}
      {result === undefined && preview.answer === undefined && preview.error === null && <Loading />}
      {preview.answer && <DiscardForm {...{ filter, isBusy, discard }} preview={preview.answer} />}
      {result !== undefined && (
        <>
          <p role="status">
            <strong>{describeConsumerResult(intent, result, { isDryRun: false, format: formatGroupedNumber })}.</strong>
          </p>
          <Sentences sentences={listConsumerNotes(intent, result, formatGroupedNumber)} />
          {result.more && <p>More events match. To discard them too, repeat the action.</p>}
          <DoneButton dialog={dialog} />
        </>
      )}
    </Dialog>
  )
}

interface FormProps {
  readonly filter: DiscardFilter
  readonly preview: ConsumerActionResult
  readonly isBusy: boolean
  readonly discard: (preview: ConsumerActionResult, reason: string) => void
}

function DiscardForm({ filter, preview, isBusy, discard }: FormProps): JSX.Element {
  const [reason, setReason] = useState('')
  const [typedCount, setTypedCount] = useState('')

  const intent = { action: 'discard', filter } as const
  const { events, more } = preview
  const notes = <Sentences sentences={listConsumerNotes(intent, preview, formatGroupedNumber)} />
  if (events === 0) {
    return (
      <>
        <p class="none" role="status">
          There is nothing to do.
        </p>
        {notes}
      </>
    )
  }

  // A discard takes the oldest failures first, so a limit keeps the command from including later ones.
  const limitFlag = filter.ids === undefined ? ` --limit ${events}` : ''
  const summary = describeConsumerResult(intent, preview, { isDryRun: true, format: formatGroupedNumber })
  return (
    <Confirmation
      label={`Discard ${formatCountWithNoun(events, 'event')}`}
      isDestructive={true}
      isValid={reason.trim() !== '' && (events === 1 || isCountConfirmed(typedCount, events))}
      isBusy={isBusy}
      command={consumerCommandLine('discard', filter, reason.trim()) + limitFlag}
      confirm={() => discard(preview, reason)}
    >
      <p role="status">
        <strong>{capitalizeFirst(summary)}.</strong>
        {more && ' More events match, but only the oldest are discarded at a time.'}
      </p>
      {notes}
      <p class="error-banner risk">
        <strong>Risk:</strong> {findConsumerRisk(intent)}.
      </p>
      <ReasonField reason={reason} setReason={setReason} />
      {events > 1 && <TypedCountField count={events} typed={typedCount} setTyped={setTypedCount} />}
    </Confirmation>
  )
}
