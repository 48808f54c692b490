import type { ComponentChildren, JSX, RefObject } from 'preact'
import { CommandLine } from '../shared/components.js'
import { capitalizeFirst } from '../shared/format.js'
import { useCanWrite, useConnectionFlags } from '../shared/outbox.js'

interface Props {
  /** The label of the submit button. */
  readonly label: string
  readonly isDestructive: boolean
  readonly isValid: boolean
  readonly isBusy: boolean
  /** The equivalent CLI command, without its connection flags. */
  readonly command: string
  readonly confirm: () => void
  readonly children: ComponentChildren
}

/** A form that ends with the button that starts an action, and the command that does the same. */
export function Confirmation({
  label,
  isDestructive,
  isValid,
  isBusy,
  command,
  confirm,
  children,
}: Props): JSX.Element {
  const canWrite = useCanWrite()
  const connectionFlags = useConnectionFlags()
  const isEnabled = isValid && !isBusy

  const submit = (event: Event): void => {
    event.preventDefault()
    if (isEnabled && canWrite) {
      confirm()
    }
  }

  return (
    <form onSubmit={submit}>
      {children}
      {canWrite ? (
        <button type="submit" class={isDestructive ? 'main bad' : 'main'} disabled={!isEnabled} aria-busy={isBusy}>
          {label}
        </button>
      ) : (
        <p>This console is read-only. Restart it with --write, or run this in a terminal:</p>
      )}
      <CommandLine command={command + connectionFlags} />
    </form>
  )
}

export function DoneButton({ dialog }: { readonly dialog: RefObject<HTMLDialogElement | null> }): JSX.Element {
  return (
    <button type="button" class="main" ref={focus} onClick={() => dialog.current?.close()}>
      Done
    </button>
  )
}

/** Keeps the keyboard focus in place when the focused button is replaced. */
export const focus = (button: HTMLButtonElement | null): void => button?.focus()

/** Shows the CLI's notes, which start in lowercase and have no final period. */
export function Sentences({ sentences }: { readonly sentences: readonly string[] }): JSX.Element {
  return (
    <>
      {sentences.map((sentence) => (
        <p key={sentence}>{capitalizeFirst(sentence)}.</p>
      ))}
    </>
  )
}
