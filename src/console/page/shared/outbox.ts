import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { ActionIntent } from '../../../operations/actions/catalog.js'
import type { DiscardFilter } from '../../consumer-contract.js'
import type { Overview } from '../../contract.js'

/** What the page showed when the operator chose an action. */
export interface Shown {
  /** When the page's data was read, according to the database clock. The action excludes later events. */
  readonly atMs?: number | undefined
  /** The number of events, if the page counted them. */
  readonly events?: number | undefined
}

/** An action at a consumer that the user has not confirmed yet. */
export type ConsumerIntent =
  | { readonly action: 'discard'; readonly filter: DiscardFilter }
  | { readonly action: 'retry'; readonly consumer: string }

/** Gives every page the overview data and a way to start an action. */
export interface Outbox {
  /** Null until the first response arrives. */
  readonly now: Overview | null
  /** Opens the drawer. */
  readonly plan: (intent: ActionIntent, shown?: Shown) => void
  readonly planForConsumer: (intent: ConsumerIntent) => void
}

export const OutboxContext = createContext<Outbox>({
  now: null,
  plan: () => undefined,
  planForConsumer: () => undefined,
})
export const useOutbox = () => useContext(OutboxContext)

/**
 * Returns whether to enable actions. Defaults to true while loading, which is safe because the server enforces
 * read-only mode.
 */
export const useCanWrite = (): boolean => useOutbox().now?.mayWrite !== false

/** Returns the current time according to the database clock. All ages are based on this clock. */
export const useNowMs = () => Date.now() + (useOutbox().now?.aheadMs ?? 0)

/** Returns the flags that make a suggested command use this outbox, with a leading space. */
export function useConnectionFlags(): string {
  // Without these flags, a command would use whichever outbox the environment names. A placeholder makes it fail instead.
  return ` ${useOutbox().now?.connectionFlags ?? '<connection flags>'}`
}
