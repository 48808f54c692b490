import type { JSX } from 'preact'
import { EventRows } from './event-rows.js'
import { Loading, ErrorBanner } from './shared/components.js'
import { Pager } from './shared/pager.js'
import { useQuery } from './shared/use-query.js'

const PAGE_SIZE = 100

interface Props {
  /** The entries of the action's batches. */
  readonly auditIds: readonly number[]
  readonly query: URLSearchParams
}

/** Shows the current state of the events changed by an audited action. */
export function AuditedEventsPage({ auditIds, query }: Props): JSX.Element {
  const offset = Number(query.get('page')) || 0
  const { answer, error } = useQuery('auditedEvents', { auditIds, offset, limit: PAGE_SIZE }, 30)
  return (
    <>
      <div class="title">
        <h1>Events changed by action {Math.min(...auditIds)}</h1>
        <span>Current status at all destinations</span>
      </div>
      <ErrorBanner error={error} isStale={answer !== undefined} />
      {answer === undefined && error === null && <Loading />}
      {answer?.events.length === 0 && (
        <p class="none">No events found. They may have been erased or deleted after the retention period.</p>
      )}
      {answer && answer.events.length > 0 && <EventRows rows={answer.events} />}
      <Pager query={query} next={answer?.more === true ? String(offset + PAGE_SIZE) : null} />
    </>
  )
}
