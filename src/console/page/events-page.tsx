import type { JSX } from 'preact'
import type { ListCursor } from '../../store/list/browse.js'
import type { Calls, View } from '../contract.js'
import { ActionButtons } from './action/buttons.js'
import { EventRows } from './event-rows.js'
import { Filters } from './filters.js'
import { Groups } from './groups.js'
import { buildAddressWith, findFilterError, readStatusTab, readView } from './shared/address.js'
import { Loading, ErrorBanner } from './shared/components.js'
import { formatCountWithNoun, formatGroupedNumber } from './shared/format.js'
import { Pager, readSkippedRows } from './shared/pager.js'
import { useQuery } from './shared/use-query.js'

const PAGE_SIZE = 100

export function EventsPage({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const error = findFilterError(query)
  return (
    <>
      <div class="title">
        <h1>Events</h1>
      </div>
      <Filters query={query} />
      {error === null ? <MatchingEvents query={query} /> : <ErrorBanner error={error} isStale={false} />}
    </>
  )
}

function MatchingEvents({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const tab = readStatusTab(query)
  const view = readView(query)
  const cursor = parseCursor(query.get('page'))
  const isQueued = !['delivered', 'discarded', 'any'].includes(tab)

  const counts = useQuery('groups', isQueued ? view : null, 30)
  const page = useQuery('events', { ...view, order: isQueued ? 'oldest' : 'newest', limit: PAGE_SIZE, cursor }, 30)

  // The count covers the whole queue, so it can end a list before the search through its pages does.
  const isCounted = cursor === undefined && isQueued && page.answer?.events.length === counts.answer?.total
  const next = isCounted ? null : page.answer?.next
  const isWholeList = cursor === undefined && next === null
  const total = isQueued || !isWholeList ? counts.answer?.total : page.answer?.events.length
  // Actions use the filter and time of the response that their count came from.
  const shown = isQueued ? counts.answer : page.answer

  return (
    <>
      {counts.error !== page.error && <ErrorBanner error={counts.error} isStale={counts.answer !== undefined} />}
      {counts.answer && <Groups groups={counts.answer.groups} filter={counts.answer.filter} />}
      {shown && (
        <ActionButtons
          key={query.toString()}
          filter={shown.filter}
          tab={tab}
          events={total ?? null}
          failed={counts.answer?.failed}
          atMs={shown.nowMs}
        />
      )}
      <ErrorBanner error={page.error} isStale={page.answer !== undefined} />
      {page.answer === undefined && page.error === null && <Loading />}
      {page.answer?.events.length === 0 && <p class="none">{describeEmptyPage(query, next !== null)}</p>}
      {page.answer?.events.length === 0 && isWholeList && tab !== 'any' && <MatchesInOtherTabs view={view} />}
      {page.answer && page.answer.events.length > 0 && (
        <section>
          <h2>
            {cursor === undefined ? `${isQueued ? 'Oldest' : 'Newest'} events` : 'More events'}{' '}
            <small>{describeRows(page.answer.events.length, isWholeList ? null : readSkippedRows(query), total)}</small>
          </h2>
          {tab === 'delivered' && hasReplayedEvents(page.answer) && (
            <p>Some of these events were replayed after the matching delivery. Each row shows the latest state.</p>
          )}
          <EventRows rows={page.answer.events} />
        </section>
      )}
      <Pager query={query} next={next ? JSON.stringify(next) : null} rows={page.answer?.events.length} />
    </>
  )
}

/** Points to the events that match every filter except for the tab. */
function MatchesInOtherTabs({ view: { filter, times = {} } }: { readonly view: View }): JSX.Element | null {
  const anyStatus = { ...filter, status: undefined }
  const hasFilter = [...Object.values(anyStatus), ...Object.values(times)].some((value) => value !== undefined)
  const { answer } = useQuery(
    'events',
    hasFilter ? { filter: anyStatus, times, order: 'newest', limit: 1 } : null,
    null,
  )

  const [match] = answer?.events ?? []
  if (match === undefined) {
    return null
  }
  return (
    <p>
      Other tabs have matches, including a {match.status} event.{' '}
      <a href={buildAddressWith({ status: 'any' })}>View all matching events</a>
    </p>
  )
}

/** The server validates the cursor. If the URL was cut off in the middle of it, the list starts from the beginning. */
function parseCursor(text: string | null): ListCursor | undefined {
  try {
    return text === null ? undefined : (JSON.parse(text) as ListCursor)
  } catch {
    return undefined
  }
}

function describeEmptyPage(query: URLSearchParams, hasNextPage: boolean): string {
  if (hasNextPage) {
    return 'No matches yet. The outbox is too large to search at once, so continue on the next page.'
  }
  if (query.has('page')) {
    return 'No more matching events.'
  }
  return query.size === 0 ? 'No matching events. Nothing is pending or failed.' : 'No matching events.'
}

/** @param skipped - the number of rows on earlier pages, or null if there is only one page */
function describeRows(rows: number, skipped: number | null, total: number | undefined): string {
  if (skipped === null) {
    return formatCountWithNoun(rows, 'row')
  }

  const range = `rows ${formatGroupedNumber(skipped + 1)} to ${formatGroupedNumber(skipped + rows)}`
  return total === undefined ? range : `${range} of ${formatGroupedNumber(total)}`
}

function hasReplayedEvents({ events, filter: { untilMs = Infinity } }: Calls['events']['answer']): boolean {
  return events.some(({ status, sinceMs }) => status !== 'delivered' || (sinceMs ?? 0) > untilMs)
}
