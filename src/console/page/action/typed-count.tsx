import type { JSX } from 'preact'
import { useCanWrite } from '../shared/outbox.js'

interface Props {
  readonly count: number
  readonly typed: string
  readonly setTyped: (typed: string) => void
}

/** Returns whether the user typed the count, with or without thousands separators. */
export const isCountConfirmed = (typed: string, count: number): boolean =>
  typed.replaceAll(/[,.\s]/g, '') === String(count)

/** Asks the user to type the number of events before a change that's hard to undo. */
export function TypedCountField({ count, typed, setTyped }: Props): JSX.Element | null {
  if (!useCanWrite()) {
    return null
  }
  return (
    <label>
      Type {count} to confirm
      <input
        value={typed}
        onInput={({ currentTarget: { value } }) => setTyped(value)}
        inputMode="numeric"
        autocomplete="off"
      />
    </label>
  )
}
