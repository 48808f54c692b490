import type { Context, Span } from '@opentelemetry/api'
import { relayVersion } from '../../core/model/version.js'
import { toFields } from '../../platform/value-types.js'
import {
  newContext,
  type OpenTelemetry,
  findRegisteredOpenTelemetry,
  findSpanContext,
  withSpan,
} from '../../telemetry/tracing/api.js'
import {
  buildSpanAttributes,
  CONSUMER,
  markFailed,
  type Operation,
  formatSpanName,
  TRACER_NAME,
} from '../../telemetry/tracing/conventions.js'
import { continueTrace, parseTraceparent } from '../../telemetry/tracing/trace-context.js'

export interface Delivery {
  /** The event as it was received, or only its id. */
  readonly event: unknown
  readonly consumer: string | undefined
  readonly queueArn: string | undefined
}

/** Runs `handle` in a span that continues the event's trace if an OpenTelemetry SDK is registered. */
export async function inProcessSpan<Result extends { readonly handled: boolean }>(
  delivery: Delivery,
  handle: () => Promise<Result>,
): Promise<Result> {
  const sdk = findRegisteredOpenTelemetry()
  const started = sdk && ignoringErrors(() => startSpan(sdk, delivery))
  if (sdk === undefined || started === undefined) {
    return handle()
  }

  const { span, context } = started
  try {
    const result = await (sdk.context?.with(context, handle) ?? handle())
    span.setAttribute('outbox.outcome', result.handled ? 'handled' : 'duplicate')
    return result
  } catch (error) {
    span.setAttribute('outbox.outcome', 'failed')
    const { code, name } = toFields(error)
    markFailed(span, typeof code === 'string' ? code : name)
    throw error
  } finally {
    ignoringErrors(() => span.end())
  }
}

function startSpan(
  sdk: OpenTelemetry,
  { event, consumer, queueArn }: Delivery,
): { span: Span; context: Context } | undefined {
  if (sdk.trace === undefined) {
    return undefined
  }

  const fields = typeof event === 'string' ? { id: event } : toFields(event)
  const activeContext = sdk.context?.active() ?? newContext()
  const activeSpanContext = findSpanContext(activeContext)
  const writerSpanContext = parseTraceparent(fields['traceparent'])

  // If the broker client's instrumentation already continued the trace, use its span as the parent.
  const keepsParent = writerSpanContext === undefined || writerSpanContext.traceId === activeSpanContext?.traceId
  const parent = keepsParent ? activeContext : continueTrace(sdk, activeContext, fields, writerSpanContext)
  const links = [writerSpanContext, keepsParent ? undefined : activeSpanContext].flatMap((context) =>
    context === undefined ? [] : [{ context }],
  )

  const isSqs = queueArn?.includes(':sqs:') === true
  const operation: Operation = {
    type: 'process',
    system: isSqs ? 'aws_sqs' : 'outbox',
    destination: queueArn?.split(':').at(-1),
  }

  const { id, type } = fields
  const attributes = {
    ...buildSpanAttributes(operation),
    ...(typeof id === 'string' && isEventId(id) && { 'messaging.message.id': id }),
    ...(typeof type === 'string' && { 'cloudevents.event_type': type }),
    ...(consumer !== undefined && { 'messaging.consumer.group.name': consumer }),
  }

  const tracer = sdk.trace.getTracer(TRACER_NAME, relayVersion)
  const span = tracer.startSpan(formatSpanName(operation), { kind: CONSUMER, attributes, links }, parent)
  return { span, context: withSpan(parent, span) }
}

/**
 * Keeps payloads out of spans. A caller might pass a whole message as the ID, and validation runs after the span
 * starts.
 */
function isEventId(id: string): boolean {
  return /^[\w.:/-]{1,255}$/.test(id)
}

/** Ignores errors so that a faulty sampler or span processor in the application can't cause an event to fail. */
function ignoringErrors<Value>(work: () => Value): Value | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
