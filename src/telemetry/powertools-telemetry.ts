import { Logger } from '@aws-lambda-powertools/logger'
import { Metrics } from '@aws-lambda-powertools/metrics'
import type { LogFields, LogMessage, MetricName, Telemetry } from '../core/ports/index.js'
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

export interface InvocationTelemetry extends Telemetry {
  /** Writes buffered metrics. Call this at the end of every invocation, before Lambda freezes the process. */
  flush(): void
}

/**
 * Writes JSON logs and EMF metrics to stdout, which only requires permissions for the log group.
 *
 * Metrics are flushed once per second, separately for each destination. Counts are summed, but latencies are kept as
 * individual values because CloudWatch needs them for percentiles.
 */
export function createPowertoolsTelemetry(options: {
  readonly installation: string
  readonly handler: string
}): InvocationTelemetry {
  const logger = new Logger({ serviceName: options.installation, persistentKeys: { handler: options.handler } })
  const metrics = new Metrics({ namespace: metricNamespace, serviceName: options.installation })
  const counts = new Map<string, { name: MetricName; destination: string | undefined; value: number }>()
  const metricsByDestination = new Map<string, Metrics>()
  let timer: NodeJS.Timeout | undefined

  const getMetrics = (destination: string | undefined): Metrics => {
    if (destination === undefined) {
      return metrics
    }

    let destinationMetrics = metricsByDestination.get(destination)
    if (destinationMetrics === undefined) {
      destinationMetrics = new Metrics({
        namespace: metricNamespace,
        serviceName: options.installation,
        defaultDimensions: { destination },
      })
      metricsByDestination.set(destination, destinationMetrics)
    }
    return destinationMetrics
  }

  const flush = () => {
    clearTimeout(timer)
    timer = undefined

    for (const { name, destination, value } of counts.values()) {
      getMetrics(destination).addMetric(name, 'Count', value)
    }
    counts.clear()

    for (const buffer of [metrics, ...metricsByDestination.values()]) {
      if (buffer.hasStoredMetrics()) {
        buffer.publishStoredMetrics()
      }
    }
  }

  return {
    metric(name, value, dimensions) {
      timer ??= setTimeout(flush, FLUSH_INTERVAL_MS)

      const destination = metricCatalog[name].byDestination ? dimensions?.destination : undefined
      const unit = units[metricCatalog[name].unit]
      if (unit !== 'Count') {
        getMetrics(destination).addMetric(name, unit, value)
        return
      }

      const key = `${name} ${destination ?? ''}`
      const counter = counts.get(key)
      if (counter === undefined) {
        counts.set(key, { name, destination, value })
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
