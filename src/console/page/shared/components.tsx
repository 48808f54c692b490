import type { ComponentChildren, InputHTMLAttributes, JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { statusLabel } from '../../../core/model/debezium.js'
import { printable } from '../../../platform/escape.js'
import type { EventStatus } from '../../../store/list/status.js'
import { eventAddress } from './address.js'
import { formatClockTime, formatShortAge, formatUtcTime } from './format.js'
import { useNowMs } from './outbox.js'

/** Shows why data is missing or stale. */
export function ErrorBanner({ error, isStale }: { readonly error: string | null; readonly isStale: boolean }) {
  if (error === null) {
    return null
  }
  return (
    <p class="error-banner" role="alert">
      <strong>{isStale ? 'This data is stale. ' : 'Could not load this data. '}</strong>
      {error}
    </p>
  )
}

/**
 * A field that applies its value on Enter or blur. The input is uncontrolled so that a refresh doesn't erase what the
 * user is typing.
 */
export function TextField({ value, ...attributes }: InputHTMLAttributes & { readonly value: string }): JSX.Element {
  const input = useRef<HTMLInputElement>(null)
  const appliedValue = useRef('')

  useLayoutEffect(() => {
    const isBeingEdited = input.current === document.activeElement && value === appliedValue.current
    if (input.current !== null && !isBeingEdited) {
      input.current.value = value
    }
    appliedValue.current = value
  })

  return <input ref={input} {...attributes} />
}

export const Loading = () => <p class="loading">Loading…</p>

/** Shows a relative time, with the timestamp as its tooltip. */
export function Ago({ atMs }: { readonly atMs: number }) {
  const seconds = (useNowMs() - atMs) / 1000
  return (
    <time dateTime={new Date(atMs).toISOString()} title={formatUtcTime(atMs)}>
      {seconds >= 0 ? `${formatShortAge(seconds)} ago` : `in ${formatShortAge(-seconds)}`}
    </time>
  )
}

export const Clock = ({ atMs }: { readonly atMs: number }) => (
  <time dateTime={new Date(atMs).toISOString()} title={formatUtcTime(atMs)}>
    {formatClockTime(atMs, useNowMs())}
  </time>
)

export const State = ({ name, messageId = null }: { readonly name: string; readonly messageId?: string | null }) => (
  <span class={`state ${name}`}>{statusLabel(name, messageId)}</span>
)

interface CopyProps {
  /** A function is called when the user clicks. */
  readonly text: string | (() => string)
  readonly children: ComponentChildren
}

export function Copy({ text, children }: CopyProps): JSX.Element {
  const getText = () => (typeof text === 'string' ? text : text())
  const [feedback, setFeedback] = useState('')
  const copy = async () => {
    setFeedback(
      await navigator.clipboard.writeText(printable(getText())).then(
        () => 'Copied',
        () => 'Copy failed',
      ),
    )
    setTimeout(() => setFeedback(''), 2000)
  }

  return (
    <button type="button" class="quiet" onClick={() => void copy()} title={getText()}>
      <span aria-live="polite">{feedback === '' ? children : feedback}</span>
    </button>
  )
}

/** Shows what an event is waiting for, with a link to the blocking event if there is one. */
export function WaitReason({ event: { waitsFor, blockedBy } }: { readonly event: EventStatus }): JSX.Element {
  const [before, ...after] = blockedBy === null ? [] : (waitsFor?.split(blockedBy) ?? [])
  if (blockedBy === null || after.length === 0) {
    return <>{waitsFor}</>
  }
  return (
    <>
      {before}
      <a class="id" href={eventAddress(blockedBy)}>
        {blockedBy}
      </a>
      {after.join(blockedBy)}
    </>
  )
}

/** Shows a shell command with a Copy button. Prevents line breaks inside flags. */
export function CommandLine({ command }: { readonly command: string }): JSX.Element {
  return (
    <div class="command">
      <code>
        {command.split(/(--[a-z-]+)/).map((part, index) => (index % 2 === 0 ? part : <span key={index}>{part}</span>))}
      </code>
      <Copy text={command}>Copy</Copy>
    </div>
  )
}
