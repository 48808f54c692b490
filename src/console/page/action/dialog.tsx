import type { ComponentChildren, JSX, RefObject } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { useOutbox } from '../shared/outbox.js'

interface DialogProps {
  /** A ref that lets the content close the dialog. */
  readonly dialog: RefObject<HTMLDialogElement | null>
  readonly heading: string
  readonly onClose: () => void
  /** If set, an attempt to close the dialog or leave the page calls this instead, and the dialog stays open. */
  readonly onInterrupt?: (() => void) | undefined
  readonly children: ComponentChildren
}

/** A modal drawer for confirming an action. */
export function Dialog({ dialog, heading, onClose, onInterrupt, children }: DialogProps): JSX.Element {
  const { now } = useOutbox()

  useEffect(() => {
    const element = dialog.current
    element?.showModal()
    element?.querySelector<HTMLInputElement>('input[required]')?.focus()
    return () => element?.close()
  }, [])

  // Subscribe only once. A navigation renders the dialog again, and a replaced listener would miss the event.
  const handlers = useRef({ onClose, onInterrupt })
  handlers.current = { onClose, onInterrupt }
  useLayoutEffect(() => {
    const onNavigate = () => (handlers.current.onInterrupt ?? handlers.current.onClose)()
    const confirmUnload = (event: Event) => {
      if (handlers.current.onInterrupt !== undefined) {
        event.preventDefault()
      }
    }

    addEventListener('hashchange', onNavigate)
    addEventListener('beforeunload', confirmUnload)
    return () => {
      removeEventListener('hashchange', onNavigate)
      removeEventListener('beforeunload', confirmUnload)
    }
  }, [])

  // Reopen the dialog instead of canceling Escape because browsers don't allow canceling it twice in a row.
  const handleClose = () => {
    if (onInterrupt === undefined) {
      onClose()
    } else {
      dialog.current?.showModal()
      onInterrupt()
    }
  }

  return (
    <dialog ref={dialog} aria-labelledby="action-title" onClose={handleClose}>
      <div class="title">
        <h2 id="action-title">{heading}</h2>
        {now !== null && (
          <small>
            {now.installation !== null && `${now.installation}, `}
            {now.database}.{now.schema}
          </small>
        )}
        <button
          type="button"
          class="quiet"
          disabled={onInterrupt !== undefined}
          onClick={() => dialog.current?.close()}
        >
          Close
        </button>
      </div>
      {children}
    </dialog>
  )
}
