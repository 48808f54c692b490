import type { JSX } from 'preact'
import { buildAddressWith } from './address.js'

interface Props {
  readonly query: URLSearchParams
  /** The next page's value of the `page` parameter, or null if this is the last page. */
  readonly next: string | null
}

/** Links to the first and next pages. The position is stored in the URL, so the browser's Back button returns to it. */
export function Pager({ query, next }: Props): JSX.Element | null {
  const isFirstPage = !query.has('page')
  if (isFirstPage && next === null) {
    return null
  }

  return (
    <nav class="pager" aria-label="More pages">
      {!isFirstPage && <a href={buildAddressWith({ page: null })}>First page</a>}
      {next !== null && <a href={buildAddressWith({ page: next })}>Next page</a>}
    </nav>
  )
}
