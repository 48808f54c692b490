// A list's filters may fit several indexes, and nobody knows in advance which is the most selective. So this reads one page of
// each index in turn, and stops as soon as one has the whole answer. A list costs a small multiple of what its best index costs.
import type { SqlParameter, SqlRow } from '../../core/ports/index.js'
import {
  type AccessPath,
  accessPathsTo,
  ALL_ROWS,
  type IndexRange,
  isTimed,
  type ListContext,
  type ListedTable,
} from './list-searches.js'
import { endOfPage, endsOfSlices, exceedsRows, matchesInPage, type RangePage } from './list-sql.js'
import { integer, integerOrNull, text } from '../shared/row.js'

/** The first page has at least this many entries, and each further one is `GROWTH` times as large, up to the maximum. */
const MIN_PAGE_ROWS = 1000
const MAX_PAGE_ROWS = 100_000
const GROWTH = 4

export interface PageReader extends ListContext {
  /** Reads the statuses of the rows that a query chooses. */
  readonly readStatuses: (chosen: string, parameters: Record<string, SqlParameter>) => Promise<readonly SqlRow[]>
}

/** Reads one page for each call of `next()`, and returns the matches when it has them all. */
type Scan = AsyncGenerator<void, readonly SqlRow[], void>

/** Returns the statuses of the first matches in one table, in no particular order. They may be more than the limit. */
export async function searchInPages(
  table: ListedTable,
  reader: PageReader,
  maxPageRows = MAX_PAGE_ROWS,
): Promise<readonly SqlRow[]> {
  const { search, read, readStatuses } = reader
  const sign = search.order === 'oldest' ? 1 : -1
  let pageRows = Math.min(Math.max(MIN_PAGE_ROWS, 10 * search.limit), maxPageRows)

  const readPage = (range: IndexRange, page: RangePage, limit: number): Promise<readonly SqlRow[]> => {
    const parameters: Record<string, SqlParameter> = {}
    return readStatuses(matchesInPage(table, reader, parameters, { range, page, limit }), parameters)
  }

  /** Returns the end of the next page, or nothing if that is the last. */
  async function findEnd(range: IndexRange, after: RangePage['after']): Promise<RangePage['through']> {
    const [end] = await read(endOfPage(reader, range, after, pageRows))
    if (end === undefined) return undefined
    if (range.order === undefined || range.order.position === 's.event_id') return text(end, 'through')
    const endMs = integerOrNull(end, 'through') ?? undefined
    // A page has at least one millisecond, however many entries share it.
    return endMs !== undefined && endMs === after ? endMs + sign : endMs
  }

  /** One transaction can give millions of events the same time, so a list of all matches divides such a page by their ids. */
  async function* slicesOf(range: IndexRange, page: RangePage): AsyncGenerator<RangePage, void, void> {
    const ends =
      search.limit === ALL_ROWS && range.table === 'events' ? await read(endsOfSlices(reader, range, page, pageRows)) : []
    if (ends.length === 0) yield page
    let first: string | undefined
    for (const end of ends) {
      const last = text(end, 'id')
      if (first !== undefined) {
        const isDense = (await read(exceedsRows(reader, { first, last }, integer(end, 'total')))).length === 0
        yield { ...page, slice: { first, last, isDense } }
      }
      first = last
    }
  }

  async function* scanRange(range: IndexRange): Scan {
    if (range.order === undefined) {
      while ((await findEnd(range, undefined)) !== undefined) yield
      return await readPage(range, {}, search.limit)
    }
    const found: SqlRow[] = []
    for (let after: RangePage['after']; ;) {
      const through = await findEnd(range, after)
      for await (const page of slicesOf(range, { after, through })) {
        for (const row of await readPage(range, page, search.limit - found.length)) found.push(row)
        if (page.slice !== undefined) yield
      }
      if (through === undefined || found.length >= search.limit) return found
      after = through
      yield
    }
  }

  async function* scanPath(path: AccessPath): Scan {
    const ranges = await path()
    let found: readonly SqlRow[] = []
    for (const range of ranges) found = found.concat(yield* scanRange(range))
    if (ranges.length < 2 || !isTimed(search)) return found
    // Of a period, the first receipts count, whichever ranges they are in.
    return found.toSorted((a, b) => sign * (integer(a, 'since_ms') - integer(b, 'since_ms'))).slice(0, search.limit)
  }

  const scans = accessPathsTo(table, reader).map(scanPath)
  for (; ; pageRows = Math.min(GROWTH * pageRows, maxPageRows)) {
    for (const scan of scans) {
      const step = await scan.next()
      if (step.done === true) return step.value
    }
  }
}
