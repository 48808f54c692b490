import { normalizeHeaderName } from '../../core/model/header-names.js'
import type { TraceHeaders } from '../../telemetry/tracing/trace-context.js'
import { maxHeadersBytes } from './validate-event.js'

/**
 * Adds the trace context to headers that don't have one. Omits trace headers that exceed the size limit because tracing
 * must never fail a write.
 */
export function withTrace(headers: string | undefined, trace: TraceHeaders | undefined): string | undefined {
  if (trace === undefined) {
    return headers
  }

  const eventHeaders = JSON.parse(headers ?? '{}') as Readonly<Record<string, string>>
  if (Object.keys(eventHeaders).some((name) => normalizeHeaderName(name) === 'traceparent')) {
    return headers
  }

  const candidates = [trace, { traceparent: trace.traceparent }].map((added) =>
    JSON.stringify({ ...eventHeaders, ...added, ...eventHeaders }),
  )
  return candidates.find((json) => Buffer.byteLength(json) <= maxHeadersBytes) ?? headers
}
