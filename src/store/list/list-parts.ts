// Searches along several indexes in turns, and stops as soon as one of them has the whole answer. A list therefore costs a small
// multiple of what its best index costs, and no statement reads more than one part of an index.
import type { SqlParameter, SqlRow } from '../../core/ports/index.js'
import { type AccessPath, accessPathsTo, type IndexRange, isTimed, type ListContext, type ListedTable } from './list-searches.js'
import { endOfPart, matchesInPart, type RangePart } from './list-sql.js'
import { integer, integerOrNull, text } from '../shared/row.js'

/** The first part has at least this many entries, and each further one is `GROWTH` times as large, up to the maximum. */
const MIN_PART_ROWS = 1000
const MAX_PART_ROWS = 100_000
const GROWTH = 4

export interface PartReader extends ListContext {
  /** Reads the statuses of the rows that a query chooses. */
  readonly readStatuses: (chosen: string, parameters: Record<string, SqlParameter>) => Promise<readonly SqlRow[]>
}

/** Reads one part for each call of `next()`, and returns the matches when it has them all. */
type Scan = AsyncGenerator<void, readonly SqlRow[], void>

/** Returns the statuses of the first matches in one table, in no particular order. They may be more than the limit. */
export async function searchInParts(
  table: ListedTable,
  reader: PartReader,
  maxPartRows = MAX_PART_ROWS,
): Promise<readonly SqlRow[]> {
  const { search, read, readStatuses } = reader
  const sign = search.order === 'oldest' ? 1 : -1
  let partRows = Math.min(Math.max(MIN_PART_ROWS, 10 * search.limit), maxPartRows)

  const readPart = (range: IndexRange, part: RangePart, limit: number): Promise<readonly SqlRow[]> => {
    const parameters: Record<string, SqlParameter> = {}
    return readStatuses(matchesInPart(table, reader, parameters, { range, part, limit }), parameters)
  }

  /** Returns the end of the next part, or nothing if that is the last. */
  async function findEnd(range: IndexRange, after: RangePart['after']): Promise<RangePart['through']> {
    const [end] = await read(endOfPart(reader, range, after, partRows))
    if (end === undefined) return undefined
    if (range.order === undefined || range.order.position === 's.event_id') return text(end, 'through')
    const endMs = integerOrNull(end, 'through') ?? undefined
    // A part has at least one millisecond, however many entries share it.
    return endMs !== undefined && endMs === after ? endMs + sign : endMs
  }

  async function* scanRange(range: IndexRange): Scan {
    if (range.order === undefined) {
      while ((await findEnd(range, undefined)) !== undefined) yield
      return await readPart(range, {}, search.limit)
    }
    const found: SqlRow[] = []
    for (let after: RangePart['after']; ;) {
      const through = await findEnd(range, after)
      found.push(...(await readPart(range, { after, through }, search.limit - found.length)))
      if (through === undefined || found.length >= search.limit) return found
      after = through
      yield
    }
  }

  async function* scanPath(path: AccessPath): Scan {
    const ranges = await path()
    const found: SqlRow[] = []
    for (const range of ranges) found.push(...(yield* scanRange(range)))
    if (ranges.length < 2 || !isTimed(search)) return found
    // Of a period, the first receipts count, whichever ranges they are in.
    return found.toSorted((a, b) => sign * (integer(a, 'since_ms') - integer(b, 'since_ms'))).slice(0, search.limit)
  }

  const scans = accessPathsTo(table, reader).map(scanPath)
  for (; ; partRows = Math.min(GROWTH * partRows, maxPartRows)) {
    for (const scan of scans) {
      const step = await scan.next()
      if (step.done === true) return step.value
    }
  }
}
