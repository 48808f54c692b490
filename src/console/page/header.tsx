import { useEffect, useRef, useState } from 'preact/hooks'
import { parseUuid } from '../../operations/input/uuid.js'
import { shellQuote } from '../../platform/escape.js'
import { buildShareableAddress, eventAddress, eventsAddress } from './shared/address.js'
import { getErrorMessage, call } from './shared/call.js'
import { Copy } from './shared/components.js'
import { formatShortAge } from './shared/format.js'
import { useOutbox, useConnectionFlags } from './shared/outbox.js'
import { refreshAll, usePollingState } from './shared/polling.js'

const pages = [
  ['', 'Overview'],
  ['events', 'Events'],
  ['acts', 'Audit log'],
  ['erase', 'Erase'],
] as const

export function Header({ page }: { readonly page: string }) {
  const { now } = useOutbox()
  const connectionFlags = useConnectionFlags()
  const buildCommand = () =>
    `outbox console --open ${shellQuote(buildShareableAddress(Date.now() + (now?.aheadMs ?? 0)))}${connectionFlags}`
  const current = /^(event|key|consumer)/.test(page) ? 'events' : page.split('/')[0]
  return (
    <header>
      <a class="skip" href="#page" onClick={skipToContent}>
        Skip to content
      </a>
      <div class="place">
        <strong>{now?.installation ?? 'Outbox'}</strong>
        {now !== null && (
          <span title={`Signed in as ${now.actor}`}>
            {now.database}.{now.schema}
            {now.mayWrite ? '' : ' · read-only'}
          </span>
        )}
      </div>
      <nav aria-label="Pages">
        {pages.map(([name, title]) => (
          <a key={name} href={`#/${name}`} aria-current={name === current ? 'page' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <Search />
      <Refreshed />
      <Copy text={buildCommand}>Copy command</Copy>
    </header>
  )
}

function skipToContent(event: Event): void {
  event.preventDefault()
  document.querySelector('main')?.focus()
}

function Search() {
  const input = useRef<HTMLInputElement>(null)
  const [hint, setHint] = useState('')

  useEffect(() => {
    const focus = (event: KeyboardEvent) => {
      const isTyping =
        event.target instanceof HTMLElement && event.target.closest('input, textarea, select, dialog') !== null
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) {
        return
      }

      event.preventDefault()
      input.current?.focus()
      input.current?.select()
    }

    addEventListener('keydown', focus)
    return () => removeEventListener('keydown', focus)
  }, [])

  const search = async (event: Event) => {
    event.preventDefault()
    const text = input.current?.value.trim() ?? ''
    if (text === '') {
      return
    }

    setHint('Searching…')
    try {
      const address = await findSearchTarget(text)
      setHint(
        address === null ? `No event, aggregate or key matches “${text}”. Enter the full ID, such as order-42` : '',
      )
      if (address === null || input.current === null) {
        return
      }

      location.hash = address
      // The next search starts with an empty field.
      input.current.value = ''
      input.current.blur()
    } catch (error) {
      setHint(getErrorMessage(error))
    }
  }

  return (
    <form role="search" onSubmit={(event) => void search(event)}>
      <input
        ref={input}
        type="search"
        aria-label="Event ID, aggregate ID or ordering key"
        placeholder="Event, aggregate or key"
        autocomplete="off"
        spellcheck={false}
        onInput={() => setHint('')}
      />
      <kbd aria-hidden="true">/</kbd>
      <output>{hint}</output>
    </form>
  )
}

function Refreshed() {
  const { answeredAtMs, isIdle } = usePollingState()
  const [, forceRender] = useState(0)

  useEffect(() => {
    const timer = setInterval(() => forceRender(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [])

  const age = answeredAtMs === 0 ? '' : `${formatShortAge((Date.now() - answeredAtMs) / 1000)} ago`
  return (
    <div class={isIdle ? 'refreshed resting' : 'refreshed'}>
      <span title="The page refreshes automatically while it is visible">
        {isIdle ? `Auto-refresh stopped, updated ${age}` : age && `Updated ${age}`}
      </span>
      <button type="button" class="quiet" onClick={refreshAll}>
        Refresh
      </button>
    </div>
  )
}

/** Returns the URL for an event ID, aggregate ID or ordering key, or null if nothing matches. */
async function findSearchTarget(text: string): Promise<string | null> {
  const hasEvents = async (filter: { readonly aggregateId: string } | { readonly orderingKey: string }) =>
    (await call('events', { filter, order: 'newest', limit: 1 })).answer.events.length > 0

  const { answer: id } = await call('findEvent', { text })
  if (id !== null) {
    return eventAddress(id)
  }

  const uuid = parseUuid(text)
  const filters = [{ aggregateId: text }, { orderingKey: text }]
  // Aggregate IDs and ordering keys are often UUIDs too, and services usually write those in lowercase.
  if (uuid !== null && uuid !== text) {
    filters.push({ aggregateId: uuid }, { orderingKey: uuid })
  }

  const matches = await Promise.all(filters.map(hasEvents))
  const filter = filters[matches.indexOf(true)]
  return filter === undefined ? null : eventsAddress(filter, 'any')
}
