import type { ProcessSettings } from '../../config/file/process-config.js'
import { OutboxError } from '../../core/model/errors.js'
import type { LogFields, LogMessage, MetricName, Telemetry } from '../../core/ports/index.js'
import { logCatalog } from '../../telemetry/logs.js'
import { ProcessMetrics } from '../../telemetry/process-metrics.js'
import { formatPrometheusSamples, type Sample, withZeros } from '../../telemetry/prometheus.js'
import { type JobName, logFailure } from '../job.js'
import type { RelayLogEntry } from './contract.js'

/** Writes JSON logs with the same fields as in Lambda, and keeps metrics in memory for Prometheus. */
export class ProcessTelemetry implements Telemetry {
  readonly #metrics: ProcessMetrics
  readonly #gauges = new Map<JobName, readonly Sample[]>()

  constructor(
    private readonly settings: Pick<ProcessSettings, 'installation' | 'destinations'>,
    private readonly write: (entry: RelayLogEntry) => void = writeToStdout,
  ) {
    this.#metrics = new ProcessMetrics(Object.keys(settings.destinations))
  }

  metric(name: MetricName, value: number, { destination = '' }: { readonly destination?: string } = {}): void {
    if (name === 'DeliveryLatency') {
      this.#metrics.recordDelivery(destination, value / 1000)
    } else if (name === 'Retried') {
      this.#metrics.add('outbox_retried_total', destination, value)
    } else if (name === 'DroppedHeaders') {
      this.#metrics.add('outbox_dropped_headers_total', destination, value)
    } else if (name === 'DestinationsMissing') {
      this.#gauges.set('relay', [{ name, value }])
    }
  }

  log(logId: LogMessage, fields: LogFields = {}): void {
    if (logId === 'event-failed') {
      this.#metrics.add('outbox_failed_total', String(fields['destination']), 1)
    }

    const { level, text: message } = logCatalog[logId]
    const entry = {
      level,
      message,
      timestamp: new Date().toISOString(),
      service: this.settings.installation,
      logId,
      ...fields,
    }

    try {
      this.write(entry)
    } catch {
      // A logger that throws must not interrupt a delivery.
      writeToStdout(entry)
    }
  }

  recordFailure(handler: JobName, error: unknown): void {
    this.#metrics.add('outbox_errors_total', handler, 1)
    const log: Telemetry['log'] = (logId, fields) => this.log(logId, { handler, ...fields })
    if (error instanceof OutboxError) {
      logFailure({ log }, handler, error)
    } else {
      log('unexpected-error', { reason: String(error instanceof Error ? error.stack : error) })
    }
  }

  /**
   * Replaces a job's gauges with the values that `run` emits. On failure, removes them because stale values would hide
   * the problem.
   */
  async replaceGauges<Result>(
    job: 'monitor' | 'cleanup',
    run: (telemetry: Telemetry) => Promise<Result>,
  ): Promise<Result> {
    const samples: Sample[] = []
    try {
      const result = await run({
        metric: (name, value, dimensions) => void samples.push({ name, value, ...dimensions }),
        log: (logId, fields) => this.log(logId, fields),
      })
      this.#gauges.set(job, job === 'monitor' ? withZeros(samples) : samples)
      return result
    } catch (error) {
      this.#gauges.delete(job)
      throw error
    }
  }

  /** Returns a metric's highest value in the monitor's last run, or 0 if it wasn't emitted. */
  measured(name: MetricName): number {
    const samples = (this.#gauges.get('monitor') ?? []).filter((sample) => sample.name === name)
    return Math.max(0, ...samples.map(({ value }) => value))
  }

  totals(): { readonly delivered: number; readonly failed: number } {
    return {
      delivered: this.#metrics.total('outbox_delivered_total'),
      failed: this.#metrics.total('outbox_failed_total'),
    }
  }

  prometheusText(isReady: boolean): string {
    const { installation } = this.settings
    return (
      formatPrometheusSamples([...this.#gauges.values()].flat(), installation) +
      this.#metrics.text(installation, isReady)
    )
  }
}

function writeToStdout(entry: RelayLogEntry): void {
  process.stdout.write(`${JSON.stringify(entry)}\n`)
}
