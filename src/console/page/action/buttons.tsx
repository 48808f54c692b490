import { useLayoutEffect, useRef } from 'preact/hooks'
import type { ActionFilter, EventFilter, ActionName } from '../../../store/shared/engine-port.js'
import type { StatusTab } from '../shared/address.js'
import { useOutbox } from '../shared/outbox.js'
import { formatCountWithNoun } from '../shared/format.js'
import { listAvailableActions, getActionLabels } from './labels.js'

interface Props {
  readonly filter: EventFilter
  readonly tab: StatusTab
  /** The number of matching events, or null if they were not counted. */
  readonly events: number | null
  /** How many of the events have failed. The `open` tab has separate actions for failed and pending events. */
  readonly failed?: number | undefined
  /** When the events were read, according to the database clock. */
  readonly atMs?: number | undefined
  readonly hasKey?: boolean
  /** Whether the event is invalid for its destination. If so, Retry is listed last. */
  readonly isUnsendable?: boolean
}

const actionsForUnsendable: readonly ActionName[] = ['discard', 'reroute', 'release', 'acknowledge', 'redrive']

/** The button whose press applied a filter field. It's clicked once the events for the new address have loaded. */
let deferredPress: { readonly action: ActionName; readonly hash: string } | null = null

function applyEditedField(action: ActionName): void {
  const previousHash = location.hash
  if (document.activeElement instanceof HTMLInputElement) {
    document.activeElement.blur()
  }
  deferredPress = location.hash === previousHash ? null : { action, hash: location.hash }
}

/** Shows a button for each action that applies to the matching events. Each opens the drawer with a preview. */
export function ActionButtons({ filter, tab, events, failed = 0, atMs, hasKey = true, isUnsendable = false }: Props) {
  const { plan } = useOutbox()
  const group = useRef<HTMLDivElement>(null)

  useLayoutEffect(() => {
    const action = deferredPress?.hash === location.hash ? deferredPress.action : undefined
    deferredPress = null

    const button = action && group.current?.querySelector<HTMLButtonElement>(`[value=${action}]`)
    button?.focus()
    button?.click()
  }, [])

  const countEvents = (action: ActionName): number | undefined => {
    if (events === null || tab !== 'open') {
      return events ?? undefined
    }
    return action === 'redrive' ? failed : events - failed
  }

  const intents = (isUnsendable ? actionsForUnsendable : listAvailableActions(tab))
    .filter((action) => action !== 'release' || hasKey)
    .map((action) => ({ action, filter: withStatus(action, tab, filter) }))
    .filter(({ action }) => countEvents(action) !== 0)
  if (intents.length === 0) {
    return null
  }

  return (
    <div ref={group} class="buttons" role="group" aria-label="Actions">
      {events !== 1 && tab !== 'open' && (
        <span>{events === null ? 'All matching events:' : `All ${formatCountWithNoun(events, 'event')}:`}</span>
      )}
      {intents.map((intent) => (
        <button
          type="button"
          key={intent.action}
          value={intent.action}
          onMouseDown={({ button }) => button === 0 && applyEditedField(intent.action)}
          onClick={() => deferredPress === null && plan(intent, { atMs, events: countEvents(intent.action) })}
        >
          {getActionLabels(intent).plan}
          {tab === 'open' &&
            ` ${formatCountWithNoun(countEvents(intent.action) ?? 0, `${intent.filter.status} event`)}`}
          …
        </button>
      ))}
    </div>
  )
}

/** Adds the expected status to the filter so that the action skips events that changed status after the page loaded. */
function withStatus(action: ActionName, tab: StatusTab, filter: EventFilter): ActionFilter {
  if (tab === 'open') {
    return { ...filter, status: action === 'redrive' ? 'failed' : 'pending' }
  }
  return tab === 'delivered' || tab === 'any' ? filter : { ...filter, status: tab }
}
