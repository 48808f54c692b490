import { Logger } from '@aws-lambda-powertools/logger'
import { Metrics } from '@aws-lambda-powertools/metrics'
import type { LogFields, LogMessage, MetricDimensions, MetricName, Telemetry } from '../core/ports/index.js'
import { logCatalog } from './logs.js'
import { metricCatalog, metricNamespace, type MetricUnit } from './metrics.js'

const units = {
  Count: 'Count',
  Seconds: 'Seconds',
  Milliseconds: 'Milliseconds',
  Bytes: 'Bytes',
} as const satisfies Record<MetricUnit, string>

/** Metrics are buffered for at most this long, which bounds both the loss in a crash and the number of log lines. */
const FLUSH_INTERVAL_MS = 1000

interface Dimension {
  readonly name: keyof MetricDimensions
  readonly value: string
}

export interface InvocationTelemetry extends Telemetry {
  /** Writes buffered metrics. Call this at the end of every invocation, before Lambda freezes the process. */
  flush(): void
}

/**
 * Writes JSON logs and EMF metrics to stdout, which only requires permissions for the log group.
 *
 * Metrics are flushed once per second, separately for each destination and consumer. Counts are summed, but latencies
 * are kept as individual values because CloudWatch needs them for percentiles.
 */
export function createPowertoolsTelemetry(options: {
  readonly installation: string
  readonly handler: string
}): InvocationTelemetry {
  const logger = new Logger({ serviceName: options.installation, persistentKeys: { handler: options.handler } })
  const counts = new Map<string, { name: MetricName; buffer: Metrics; value: number }>()
  const buffers = new Map<string, Metrics>()
  let timer: NodeJS.Timeout | undefined

  const getBuffer = (dimension: Dimension | undefined): Metrics => {
    const key = formatKey(dimension)
    let buffer = buffers.get(key)
    if (buffer === undefined) {
      buffer = new Metrics({
        namespace: metricNamespace,
        serviceName: options.installation,
        ...(dimension && { defaultDimensions: { [dimension.name]: dimension.value } }),
      })
      buffers.set(key, buffer)
    }
    return buffer
  }
  // Create the installation's buffer now so that its metrics are always written first.
  getBuffer(undefined)

  const flush = () => {
    clearTimeout(timer)
    timer = undefined

    for (const { name, buffer, value } of counts.values()) {
      buffer.addMetric(name, 'Count', value)
    }
    counts.clear()

    for (const buffer of buffers.values()) {
      if (buffer.hasStoredMetrics()) {
        buffer.publishStoredMetrics()
      }
    }
  }

  return {
    metric(name, value, dimensions) {
      timer ??= setTimeout(flush, FLUSH_INTERVAL_MS)

      const dimension = findDimension(name, dimensions)
      const buffer = getBuffer(dimension)
      const unit = units[metricCatalog[name].unit]
      if (unit !== 'Count') {
        buffer.addMetric(name, unit, value)
        return
      }

      const key = `${name} ${formatKey(dimension)}`
      const counter = counts.get(key)
      if (counter === undefined) {
        counts.set(key, { name, buffer, value })
      } else {
        counter.value += value
      }
    },

    log(message: LogMessage, fields: LogFields = {}) {
      const { level, text } = logCatalog[message]
      const line = { message: text, logId: message, ...fields }
      if (level === 'INFO') {
        logger.info(line)
      } else if (level === 'WARN') {
        logger.warn(line)
      } else {
        logger.error(line)
      }
    },

    flush,
  }
}

/** Returns the dimension that the catalog defines for a metric. Any other dimension would create a billed metric. */
function findDimension(name: MetricName, { destination, consumer }: MetricDimensions = {}): Dimension | undefined {
  const { byDestination, byConsumer = false } = metricCatalog[name]
  if (byDestination && destination !== undefined) {
    return { name: 'destination', value: destination }
  }
  return byConsumer && consumer !== undefined ? { name: 'consumer', value: consumer } : undefined
}

function formatKey(dimension: Dimension | undefined): string {
  return dimension === undefined ? '' : `${dimension.name} ${dimension.value}`
}
