import type { NewEventRow } from '../../store/shared/writing-port.js'
import { getActiveTraceHeaders, type TraceHeaders } from '../../telemetry/tracing/trace-context.js'
import { maxHeadersBytes, normalizeHeaderName } from './validate-event.js'

/**
 * Adds the active trace context to rows that don't have one. Without OpenTelemetry, the rows are returned unchanged.
 */
export function withActiveTrace(rows: readonly NewEventRow[]): readonly NewEventRow[] {
  const trace = getActiveTraceHeaders()
  return trace === undefined ? rows : rows.map((row) => ({ ...row, headers: withTrace(row.headers, trace) }))
}

/** Omits trace headers that exceed the size limit because tracing must never fail a write. */
function withTrace(headers: string | undefined, trace: TraceHeaders): string | undefined {
  const eventHeaders = JSON.parse(headers ?? '{}') as Readonly<Record<string, string>>
  if (Object.keys(eventHeaders).some((name) => normalizeHeaderName(name) === 'traceparent')) {
    return headers
  }

  const candidates = [trace, { traceparent: trace.traceparent }].map((added) =>
    JSON.stringify({ ...eventHeaders, ...added, ...eventHeaders }),
  )
  return candidates.find((json) => Buffer.byteLength(json) <= maxHeadersBytes) ?? headers
}
