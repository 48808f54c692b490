import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { ActionIntent } from '../../../operations/actions/catalogue.js'
import type { Overview } from '../../contract.js'

/** Gives every page the overview data and a way to start an action. */
export interface Outbox {
  /** It is null until the first reply arrives. */
  readonly now: Overview | null
  /** Opens the drawer. */
  readonly plan: (intent: ActionIntent) => void
}

export const OutboxContext = createContext<Outbox>({ now: null, plan: () => undefined })
export const useOutbox = () => useContext(OutboxContext)

/** Tells whether to offer actions. They are offered until the overview says otherwise, since the server refuses them too. */
export const useMayWrite = (): boolean => useOutbox().now?.mayWrite !== false

/** Returns the current time by the database's clock, which all ages are based on. */
export const useNowMs = () => Date.now() + (useOutbox().now?.aheadMs ?? 0)

/** Returns what a suggested command must end with to reach this outbox rather than the one in the default schema. */
export function useSchemaFlag(): string {
  const schema = useOutbox().now?.schema ?? 'outbox'
  return schema === 'outbox' ? '' : ` --schema ${schema}`
}
