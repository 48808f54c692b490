import { PAYLOAD_IS_STRING, PAYLOAD_NOT_JSON } from '../../core/model/stored-texts.js'
import type { PayloadProblem } from '../../operations/actions/payload-problem.js'
import type { Correction } from '../../operations/actions/refused-rows.js'
import { formatRelativeTime, formatTimestamp } from '../../operations/format/text.js'
import { printable } from '../../platform/escape.js'
import { pluralize, truncateText } from '../../platform/text.js'
import type { RefusedRow, RefusedValues } from '../../store/adoption/refused-rows.js'
import { fieldLines, proseTableLines } from './text.js'

export const SAMPLE_ROWS = 10

/** Formats a table with one line for each refused row. */
export function formatRefusedRows(rows: readonly RefusedRow[], nowMs: number, width?: number): string[] {
  return proseTableLines<RefusedRow>(
    [
      { title: 'ROW', align: 'right', value: ({ row }) => String(row) },
      { title: 'TABLE', value: ({ table }) => table },
      { title: 'SOURCE ID', value: ({ sourceId }) => truncateText(sourceId ?? '-', 40) },
      { title: 'REFUSED', value: ({ refusedAtMs }) => formatRelativeTime(refusedAtMs, nowMs) },
      { title: 'REASON', value: ({ reason }) => reason },
    ],
    rows,
    width,
  )
}

/** Formats a refused row without its payload. Values are quoted to reveal empty strings, which may be the problem. */
export function formatRefusedDetails(row: RefusedRow, { values, payloadBytes, hasSourceRow }: RefusedValues): string[] {
  const visibleValues = Object.entries(values).filter(([column, value]) => value !== null || column === row.column)
  return fieldLines([
    ['row', String(row.row)],
    ['table', row.table],
    ['source id', row.sourceId ?? '-'],
    ['event id', row.eventId],
    ['refused', formatTimestamp(row.refusedAtMs)],
    ['reason', row.reason],
    ...visibleValues.map(([column, value]) => [column, JSON.stringify(value)] as const),
    ['payload', payloadBytes === null ? 'null' : pluralize(payloadBytes, 'byte')],
    ...(hasSourceRow
      ? [['source row', 'saved because the mapping failed. To view it, use --source-row'] as const]
      : []),
  ])
}

/** Formats the first rows with `describe`, and counts the others. */
export function formatRowSample(rows: readonly RefusedRow[], describe: (row: RefusedRow) => string): string[] {
  const overflowNote = rows.length > SAMPLE_ROWS ? [`and ${rows.length - SAMPLE_ROWS} more`] : []
  return [...rows.slice(0, SAMPLE_ROWS).map((row) => printable(describe(row))), ...overflowNote]
}

/** Explains why a row is still refused after applying `tried`, and how to fix it. */
export function describeRefusal(
  row: RefusedRow & { readonly problem?: PayloadProblem },
  tried: Correction,
  payloadFile: string | undefined,
): string {
  const { reason, problem } = row
  if (problem === undefined) {
    return `${reason} (${suggestCorrectionFlags(row, tried)})`
  }
  if (payloadFile !== undefined) {
    return `${reason}: "${payloadFile}" ${problem.text}. Correct the file`
  }

  // With --wrap, consumers would receive a valid document as one long string.
  const flags = problem.isValidJson ? '--payload-file <file>' : suggestCorrectionFlags(row, tried)
  return `${reason}: it ${problem.text} (${flags})`
}

function suggestCorrectionFlags({ column, reason }: RefusedRow, tried: Correction): string {
  if (column === 'event_id') {
    return '--new-id'
  }
  if (column === 'event_type') {
    return '--set event_type=<text>'
  }
  if (column !== 'payload') {
    return `--set ${column}=<text> or --unset ${column}`
  }

  const isString = reason.startsWith(PAYLOAD_IS_STRING)
  // For any other reason, no payload was saved, so the user must supply one.
  if (!isString && reason !== PAYLOAD_NOT_JSON) {
    return '--payload-file <file>'
  }
  return `${isString && tried.unquote === undefined ? '--unquote, ' : ''}--wrap <field> or --payload-file <file>`
}
