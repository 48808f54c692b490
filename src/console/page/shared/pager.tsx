import type { JSX } from 'preact'
import { buildAddressWith } from './address.js'

interface Props {
  readonly query: URLSearchParams
  /** The next page's value of the `page` parameter, or null if this is the last page. */
  readonly next: string | null
  /** The number of rows on this page, if the list shows its position. */
  readonly rows?: number | undefined
}

/** The page that led to each visited page. A list's cursor only goes forward. */
const previousAddresses = new Map<string, string>()

/** Returns the number of rows on the earlier pages. */
export const readSkippedRows = (query: URLSearchParams): number => Math.max(0, Number(query.get('skipped')) || 0)

/** Links to the first, previous and next pages. The position is stored in the URL, so Back returns to it. */
export function Pager({ query, next, rows }: Props): JSX.Element | null {
  const isFirstPage = !query.has('page')
  if (isFirstPage && next === null) {
    return null
  }

  const previousAddress = previousAddresses.get(location.hash)
  const skipped = rows === undefined ? null : String(readSkippedRows(query) + rows)
  const nextAddress = buildAddressWith({ page: next, skipped })

  return (
    <nav class="pager" aria-label="More pages">
      {!isFirstPage && <a href={buildAddressWith({ page: null, skipped: null })}>First page</a>}
      {previousAddress !== undefined && <a href={previousAddress}>Previous page</a>}
      {next !== null && (
        <a href={nextAddress} onClick={() => previousAddresses.set(nextAddress, location.hash)}>
          Next page
        </a>
      )}
    </nav>
  )
}
