// Searches one index for a page of matches, one window at a time.
import type { SqlRow } from '../../core/ports/index.js'
import { integer, text } from '../shared/row.js'
import { allEvents, buildWindowEndQuery, buildWindowQuery, type IndexWindow, type Position } from './browse-sql.js'
import type { ListContext, ListedTable } from './list-searches.js'

/** A window has at most this many times more entries than the previous one. */
const MAX_GROWTH = 8
/** A window has this many times the entries that are expected to fill the page. */
const HEADROOM = 1.5
/** A window is large if it exceeds this share of the maximum. Reading it then takes longer than a Data API call. */
const LARGE_WINDOW_SHARE = 0.05
/** A window's last event is left to the next window, so read a few more matches than the page needs. */
const SPARE_MATCHES = 5

/** The progress of a search through one index. */
export interface Scan {
  readonly ranges: IndexWindow['ranges']
  readonly matches: Position[]
  /** Where to continue. */
  start: Position | undefined
  isDone: boolean
  /** The total size of its windows so far. */
  entriesRead: number
  /** Set once a window couldn't advance the scan, such as when one event's destinations filled it. */
  hasStalled?: boolean
  lastWindow?: { readonly entries: number; readonly matches: number }
}

/** Reads the next window, which has up to `maxEntries` entries of each range, and adds its matches to the scan. */
export async function advanceScan(
  table: ListedTable,
  context: ListContext,
  scan: Scan,
  maxEntries: number,
): Promise<void> {
  const entries = Math.min(computeWindowSize(context, scan), maxEntries)
  const window = await planWindow(context, scan, entries, maxEntries)
  const rows = await context.read(buildWindowQuery(table, context, window))
  const positions = rows.map(toPosition)
  scan.entriesRead += entries
  scan.lastWindow = { entries, matches: 0 }

  const isFull = rows.some((row) => integer(row, 'is_end') === 1)
  const end = isFull ? positions.pop() : window.matching?.through
  if (end === undefined) {
    scan.matches.push(...positions)
    scan.isDone = true
    return
  }

  // An unordered range is only usable if it fits in one window.
  const isEnd = ({ timeUs, id }: Position): boolean => timeUs === end.timeUs && id === end.id
  if (scan.ranges[0].order === undefined || (scan.start !== undefined && isEnd(scan.start))) {
    scan.hasStalled = true
    return
  }

  // The window might include only some of its last event's destinations, so leave that event to the next window.
  const matches = positions.filter((position) => !isEnd(position))
  scan.matches.push(...matches)
  scan.start = end
  scan.lastWindow = { entries, matches: matches.length }
}

/** Estimates the entries that will fill the page, assuming that matches are as frequent as in the last window. */
function computeWindowSize({ search: { limit } }: ListContext, { matches, lastWindow }: Scan): number {
  const minEntries = 2 * limit
  if (lastWindow === undefined) {
    return minEntries
  }

  const entriesPerMatch = lastWindow.entries / lastWindow.matches
  const entries = Math.ceil(HEADROOM * entriesPerMatch * (limit - matches.length))
  return Math.min(Math.max(entries, minEntries), MAX_GROWTH * lastWindow.entries)
}

/** Spends another statement on finding where a large window ends, so that reading it can stop once the page is full. */
async function planWindow(context: ListContext, scan: Scan, entries: number, maxEntries: number): Promise<IndexWindow> {
  const { ranges, start } = scan
  const [range] = ranges
  const { limit, eventTypes } = context.search
  const neededMatches = limit - scan.matches.length + SPARE_MATCHES

  const isEveryEntryAMatch = range === allEvents && eventTypes === undefined
  if (isEveryEntryAMatch) {
    return { ranges, start, entries: Math.min(entries, neededMatches) }
  }

  // A window that counts only matches doesn't grow, so it would stall again.
  const isLarge = scan.lastWindow !== undefined && entries > LARGE_WINDOW_SHARE * maxEntries
  if (!isLarge || scan.hasStalled === true || range.table === 'events' || range.order === undefined) {
    return { ranges, start, entries }
  }

  const [end] = await context.read(buildWindowEndQuery(context, { ranges, start, entries }))
  return { ranges, start, entries: neededMatches, matching: { through: end && toPosition(end) } }
}

function toPosition(row: SqlRow): Position {
  return { timeUs: integer(row, 'time_us'), id: text(row, 'id'), destination: text(row, 'destination') }
}
