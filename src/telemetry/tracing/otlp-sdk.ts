// The only module that loads the OpenTelemetry SDK. It's bundled with the SDK, so imports from this project must be
// type-only.
import { setMaxListeners } from 'node:events'
import { ExportResultCode, W3CTraceContextPropagator } from '@opentelemetry/core'
import { OTLPTraceExporter as JsonExporter } from '@opentelemetry/exporter-trace-otlp-http'
import { OTLPTraceExporter as ProtobufExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import {
  defaultResource,
  detectResources,
  type Resource,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceNameEnvDetector,
} from '@opentelemetry/resources'
import { BatchSpanProcessor, type ReadableSpan, type SpanExporter, TracerProvider } from '@opentelemetry/sdk-trace'
import type { OpenTelemetry } from './api.js'
import type { OnIgnored, OtlpSettings } from './otlp-settings.js'

/** Limits on queued spans and concurrent requests (512 spans each) that bound memory usage. */
const MAX_QUEUED_SPANS = 4096
const MAX_REQUESTS = 10
const EXPORT_DELAY_MS = 1000

export interface OtlpSdkOptions extends OtlpSettings {
  /** Default resource attributes, which environment variables can override. */
  readonly resource: Readonly<Record<string, string>>
  readonly onIgnored: OnIgnored
  readonly onExported: () => void
  /** Receives the reason why spans were lost. */
  readonly onLost: (reason: string) => void
}

export interface OtlpSdk extends Required<Pick<OpenTelemetry, 'trace' | 'propagation'>> {
  /** Exports queued spans and waits for all in-flight requests. Never rejects. */
  flush(): Promise<void>
  /** Aborts in-flight requests and rejects new ones. */
  abort(): void
}

/** Creates an SDK without registering it globally so that it doesn't affect an application that embeds the relay. */
export function createOtlpSdk(options: OtlpSdkOptions): OtlpSdk {
  const { url, protocol, tls, onExported, onLost } = options
  const abortController = new AbortController()
  setMaxListeners(0, abortController.signal)

  // Don't reuse connections because they can drop while Lambda freezes the process.
  const httpAgentOptions = { ...tls, keepAlive: false, signal: abortController.signal }
  const Exporter = protocol === 'http/json' ? JsonExporter : ProtobufExporter
  const otlp = new Exporter({ url, httpAgentOptions, concurrencyLimit: MAX_REQUESTS })

  // Track export failures and queue length here because the SDK only reports problems to the application's global
  // logger.
  let queuedCount = 0
  const exporter: SpanExporter = {
    export(spans, done) {
      queuedCount -= spans.length
      otlp.export(spans, (result) => {
        if (result.code === ExportResultCode.SUCCESS) {
          onExported()
        } else if (!abortController.signal.aborted) {
          onLost(describeExportError(result.error))
        }
        done(result)
      })
    },
    shutdown: () => otlp.shutdown(),
  }

  const batchProcessor = new BatchSpanProcessor({
    exporter,
    maxQueueSize: MAX_QUEUED_SPANS,
    scheduledDelayMillis: EXPORT_DELAY_MS,
  })

  const onEnd = (span: ReadableSpan): void => {
    if (queuedCount >= MAX_QUEUED_SPANS) {
      onLost(`${MAX_QUEUED_SPANS} spans are waiting, so new spans are being dropped`)
      return
    }
    queuedCount += 1
    batchProcessor.onEnd(span)
  }

  const flush = async (): Promise<void> => {
    // Also flush the exporter because the processor doesn't wait for requests that were already in flight.
    await Promise.allSettled([batchProcessor.forceFlush()])
    await Promise.allSettled([otlp.forceFlush()])
  }

  const processor = { onStart: () => undefined, onEnd, forceFlush: flush, shutdown: () => batchProcessor.shutdown() }
  return {
    trace: new TracerProvider({ resource: buildResource(options), spanProcessors: [processor] }),
    propagation: new W3CTraceContextPropagator(),
    flush,
    abort: () => abortController.abort(),
  }
}

function buildResource({ resource, onIgnored }: OtlpSdkOptions): Resource {
  const detected = detectResources({ detectors: [resourceAttributesEnvDetector, serviceNameEnvDetector] })
  // The detector silently drops the whole variable if one of its entries is malformed.
  const hasEntries = /[^\s,]/.test(
    (process.env['OTEL_RESOURCE_ATTRIBUTES'] ?? '').replace(/(^|,)\s*service\.name=[^,]*/, ''),
  )
  if (hasEntries && Object.keys(detected.attributes).every((name) => name === 'service.name')) {
    onIgnored(
      'OTEL_RESOURCE_ATTRIBUTES',
      'the value must be a list such as name=value,other=value, with "," and "=" percent-encoded',
    )
  }
  return defaultResource().merge(resourceFromAttributes(resource)).merge(detected)
}

/** Uses only the error code because a collector response or Node.js error message may include an API key header. */
function describeExportError(error: Error | undefined): string {
  const { code } = (error ?? {}) as { readonly code?: unknown }
  if (typeof code === 'number') {
    return `the collector responded with HTTP ${code}`
  }
  return typeof code === 'string'
    ? `the request failed with ${code}`
    : 'the collector is overloaded or did not respond in time'
}
