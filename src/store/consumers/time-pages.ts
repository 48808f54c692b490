// Divides an index on a timestamp into pages so that each statement reads a bounded number of rows.
import type { SqlExecutor } from '../../core/ports/index.js'
import { integer } from '../shared/row.js'
import { createQuery, type Query } from './query.js'

/** The rows `s` of a table, in the order of an index on a timestamp. */
export interface TimeRange {
  readonly table: 'consumer_failures' | 'receipts' | 'events'
  /** The index name, used in MySQL hints. */
  readonly index: string
  readonly time: string
  /** Restricts the index's columns. */
  readonly buildBounds: (query: Query) => string
}

export interface TimePage {
  /** Returns a SELECT of the page's rows `s` that match `condition`. */
  readonly select: (query: Query, columns: string, condition: string) => string
  readonly isLast: boolean
}

interface Paging {
  readonly order: 'newest' | 'oldest'
  readonly pageRows: number
}

/** Yields pages of about `pageRows` rows. Rows with the same time are on the same page. */
export async function* readTimePages(
  executor: SqlExecutor,
  schema: string,
  { table, index, time, buildBounds }: TimeRange,
  { order, pageRows }: Paging,
): AsyncGenerator<TimePage> {
  const [direction, after, through] = order === 'oldest' ? ['ASC', '>', '<='] : ['DESC', '<', '>=']

  function createSelect(startUs: number | undefined, endUs: number | undefined): TimePage['select'] {
    return (query, columns, condition) => {
      const compare = (operator: string, boundUs: number | undefined): string =>
        boundUs === undefined ? 'TRUE' : `${time} ${operator} ${query.dialect.fromMicroseconds(query.bind(boundUs))}`

      // IS TRUE keeps the planner on the range's index.
      return `SELECT /*+ INDEX(s ${index}) */ ${columns}
        FROM ${query.outbox}.${table} s
        WHERE ${buildBounds(query)} AND ${compare(after, startUs)} AND ${compare(through, endUs)}
          AND (${condition}) IS TRUE`
    }
  }

  let startUs: number | undefined
  do {
    const query = await createQuery(executor, schema)
    const { dialect, read } = query
    const laterRows = createSelect(startUs, undefined)(query, `${dialect.toMicroseconds(time)} AS at_us`, 'TRUE')
    const [endRow] = await read(`${laterRows} ORDER BY ${time} ${direction} LIMIT 1 ${dialect.offset(pageRows)}`)

    const endUs = endRow && integer(endRow, 'at_us')
    yield { select: createSelect(startUs, endUs), isLast: endUs === undefined }
    startUs = endUs
  } while (startUs !== undefined)
}

/** A consumer's failures, by their first attempt. */
export function buildFailureRange(consumer: string): TimeRange {
  return {
    table: 'consumer_failures',
    index: 'consumer_failures_consumer',
    time: 's.first_at',
    buildBounds: ({ bind }) => `s.consumer = ${bind(consumer)}`,
  }
}
