import type { LogFields, LogMessage, MetricDimensions, MetricName, Telemetry } from '../../../src/core/ports/index.js'

/** Records metrics and logs for assertions. */
export class RecordingTelemetry implements Telemetry {
  readonly metrics: {
    readonly name: MetricName
    readonly value: number
    readonly destination: string | undefined
    readonly consumer?: string
  }[] = []
  readonly logs: { readonly message: LogMessage; readonly fields: LogFields }[] = []

  metric(name: MetricName, value: number, dimensions?: MetricDimensions): void {
    this.metrics.push({ name, value, destination: undefined, ...dimensions })
  }

  log(message: LogMessage, fields: LogFields = {}): void {
    this.logs.push({ message, fields })
  }

  sum(name: MetricName): number {
    return this.#listMetrics(name).reduce((sum, { value }) => sum + value, 0)
  }

  samples(name: MetricName, destination?: string): number {
    return this.#listMetrics(name).filter((metric) => destination === undefined || metric.destination === destination)
      .length
  }

  logged(message: LogMessage): LogFields[] {
    return this.logs.filter((log) => log.message === message).map(({ fields }) => fields)
  }

  #listMetrics(name: MetricName) {
    return this.metrics.filter((metric) => metric.name === name)
  }
}
