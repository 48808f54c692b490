import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { pauseDescriptions, type PauseIntent } from '../../../operations/actions/catalog.js'
import type { PauseResult } from '../../../operations/actions/execute.js'
import { commandLine } from '../../../operations/format/command-line.js'
import { describeDiagnostic } from '../../../operations/format/diagnostic-text.js'
import { describeExistingPause, describePausedBy } from '../../../operations/format/pause-text.js'
import { callUntilResolved, getErrorMessage, NoReplyError } from '../shared/call.js'
import { useCanWrite, useNowMs, useOutbox, useConnectionFlags } from '../shared/outbox.js'
import { refreshAll } from '../shared/polling.js'
import { capitalizeFirst, formatCountWithNoun } from '../shared/format.js'
import { CommandLine } from '../shared/components.js'
import { Dialog } from './dialog.js'
import { getActionTitle } from './labels.js'
import { ReasonField } from './reason.js'

/** Asks for confirmation before pausing or resuming a destination. */
export function PauseDrawer({
  intent,
  close,
}: {
  readonly intent: PauseIntent
  readonly close: () => void
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  const { now } = useOutbox()
  const nowMs = useNowMs()
  const canWrite = useCanWrite()
  const connectionFlags = useConnectionFlags()

  const [reason, setReason] = useState('')
  const [error, setError] = useState<string | null>(null)
  const [isBusy, setBusy] = useState(false)
  // Reuse the request ID so that trying again after an error applies the change only once.
  const [request] = useState(() => crypto.randomUUID())

  const { action } = intent
  const { destination } = intent.filter
  const heading = `${getActionTitle(intent)} ${destination}`
  const due = now?.destinations.find((backlog) => backlog.destination === destination)?.due ?? 0
  // Keep the pause that the operator saw, even if a refresh finds a different one.
  const [pause, setPause] = useState(now?.pauses.find((entry) => entry.destination === destination))

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault()
    if (!canWrite || isBusy) {
      return
    }

    setBusy(true)
    try {
      const pausedAtMs = action === 'resume' ? (pause?.atMs ?? null) : undefined
      showResult(await callUntilResolved('pause', { action, destination, reason, request, pausedAtMs }))
    } catch (failure) {
      const note = failure instanceof NoReplyError ? 'The outcome is unknown, but it is safe to try again. ' : ''
      setError(note + getErrorMessage(failure))
    }
    setBusy(false)
    refreshAll()
  }

  const showResult = ({ changed, heldBy }: PauseResult): void => {
    if (heldBy !== undefined && action === 'pause') {
      setError(`${destination} ${describeExistingPause(heldBy, nowMs)}.`)
    } else if (heldBy !== undefined) {
      setPause(heldBy)
      setError(`The pause has changed, so ${destination} was not resumed. Review the new pause before you resume it.`)
    } else if (changed) {
      // Let the browser close the dialog so that it returns the focus.
      dialog.current?.close()
    } else {
      setError(`${destination} was already ${action === 'pause' ? 'paused' : 'resumed'}.`)
    }
  }

  return (
    <Dialog dialog={dialog} heading={heading} onClose={close} onInterrupt={isBusy ? () => undefined : undefined}>
      <p>{pauseDescriptions[action]}</p>
      <form onSubmit={(event) => void submit(event)}>
        <p class="count">
          <strong>{formatCountWithNoun(due, 'event')}</strong> waiting
        </p>
        {action === 'pause' && <p>Events in flight may still arrive. The backlog alarm stays active.</p>}
        {action === 'resume' && pause !== undefined && <p>It was {describePausedBy(pause, nowMs)}.</p>}
        {action === 'resume' && <StepsBeforeResume destination={destination} />}
        <ReasonField reason={reason} setReason={setReason} />
        {error !== null && (
          <p class="error-banner" role="alert">
            {error}
          </p>
        )}
        {canWrite ? (
          <button type="submit" class="main" disabled={isBusy || reason.trim() === ''} aria-busy={isBusy}>
            {heading}
          </button>
        ) : (
          <p>This console is read-only. Restart it with --write, or run this in a terminal:</p>
        )}
        <CommandLine command={commandLine(intent, reason.trim()) + connectionFlags} />
      </form>
    </Dialog>
  )
}

/** Repeats the card's advice because the Resume button in the destinations table skips the card. */
function StepsBeforeResume({ destination }: { readonly destination: string }): JSX.Element | null {
  const nowMs = useNowMs()
  const pause = useOutbox()
    .now?.checks.map(({ diagnostic }) => diagnostic)
    .filter((diagnostic) => diagnostic?.cause === 'destination-paused')
    .find((diagnostic) => diagnostic.destination === destination)
  if (pause === undefined || (pause.error ?? pause.waitsFor) === undefined) {
    return null
  }
  return <p class="error-banner">{capitalizeFirst(describeDiagnostic(pause, nowMs).advice)}.</p>
}
