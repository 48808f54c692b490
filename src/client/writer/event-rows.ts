import type { NewEventRow } from '../../store/shared/writing-port.js'
import { getActiveTraceHeaders } from '../../telemetry/tracing/trace-context.js'
import { checkHeaderNames } from './check-headers.js'
import { toDefaultHeaders, withDefaultHeaders } from './default-headers.js'
import { nextEventId } from './event-id.js'
import type { NewEvent } from './new-event.js'
import { checkWriteSize, measureRow, MIN_ROW_BYTES } from './request-size.js'
import { withTrace } from './trace-headers.js'
import { checkEventFields, toEventRow } from './validate-event.js'

export interface EventRows {
  readonly rows: readonly NewEventRow[]
  /** A lower bound for the size of the request. */
  readonly minBytes: number
}

/** Validates and serializes one event at a time so that an oversized write fails before it exhausts the heap. */
export function buildRows(events: readonly NewEvent[], rawDefaultHeaders: unknown, usesDataApi: boolean): EventRows {
  const defaultHeaders = toDefaultHeaders(rawDefaultHeaders)
  const trace = getActiveTraceHeaders()
  if (Array.isArray(events)) {
    checkWriteSize(events.length * MIN_ROW_BYTES, usesDataApi)
  }
  checkEventFields(events)

  let minBytes = 0
  const rows = events.map((event) => {
    const row = toEventRow(event, '')
    const headers = withDefaultHeaders(row.headers, defaultHeaders)
    checkHeaderNames(headers)
    Object.assign(row, { headers: withTrace(headers, trace) })

    minBytes += measureRow(row)
    checkWriteSize(minBytes, usesDataApi)
    return row
  })

  // Generate the IDs last because they take more time and memory than a small event.
  for (const row of rows) {
    Object.assign(row, { id: nextEventId() })
  }
  return { rows, minBytes }
}
