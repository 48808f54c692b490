import type { Metric, MetricOptions } from 'aws-cdk-lib/aws-cloudwatch'
import { Construct } from 'constructs'
import type { MetricName } from '../../src/core/ports/index.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { metricCatalogue } from '../../src/telemetry/metrics.js'
import { isRemovedMetric, OverallBacklogAge, removedMetric, type RemovedMetricName } from './deprecated.js'
import { destinationMetric, outboxMetric } from './metrics.js'

/** The options of `OutboxRelay.metric`. */
export interface OutboxMetricOptions extends MetricOptions {
  /**
   * The destination's name, for a metric that is split by destination: CloudWatch adds nothing up by itself.
   *
   * @default - none
   */
  readonly destination?: string
}

/** An installation, as dashboards and alarms of others see it. */
export abstract class MeasuredOutbox extends Construct {
  /** The `service` of its metrics. */
  abstract readonly installation: string

  /**
   * Returns a metric from docs/reference/logs-and-metrics.md. By default it is summed over 5 minutes.
   *
   * @throws ConfigurationError if `destination` is missing for a metric with that dimension, or set for one without it.
   * @example
   * outbox.metric('Retried', { destination: 'bus', period: Duration.minutes(1) })
   */
  metric(name: MetricName | RemovedMetricName | 'Published', options: OutboxMetricOptions = {}): Metric {
    const { destination, ...others } = options
    if (name === 'BacklogAge' && destination === undefined) return new OverallBacklogAge(this.installation, others)
    if (name === 'Published') return this.metric('DeliveryLatency', { ...options, statistic: 'SampleCount' })
    if (isRemovedMetric(name))
      return removedMetric(
        this,
        name,
        { service: this.installation, ...(destination === undefined ? {} : { destination }) },
        others,
      )
    const all = { statistic: 'Sum', ...others }
    const { byDestination } = metricCatalogue[name]
    if (byDestination && destination === undefined)
      throw new ConfigurationError('destination', `destination is missing: ${name} is split by destination. Name one`)
    if (!byDestination && destination !== undefined)
      throw new ConfigurationError(
        'destination',
        `destination is "${destination}", but ${name} is not split by destination. Leave it out`,
      )
    return destination === undefined
      ? outboxMetric(name, this.installation, all)
      : destinationMetric(name, this.installation, destination, all)
  }

  /**
   * Age of the oldest event that is due at a destination, neither delivered, nor failed, nor acknowledged, in seconds; 0 when there is
   * none.
   *
   * @default - maximum over 5 minutes
   */
  metricBacklogAge(destination: string, options?: MetricOptions): Metric
  /** @deprecated Name a destination. Without one, this is the maximum of all destinations. */
  metricBacklogAge(options?: MetricOptions): Metric
  metricBacklogAge(destination?: string | MetricOptions, options: MetricOptions = {}): Metric {
    return this.metric(
      'BacklogAge',
      typeof destination === 'string' ? { destination, statistic: 'Maximum', ...options } : destination,
    )
  }

  /**
   * How many events are due, neither delivered, nor failed, nor acknowledged, at all destinations together.
   *
   * @default - maximum over 5 minutes
   */
  metricBacklogDepth(options: MetricOptions = {}): Metric {
    return this.metric('BacklogDepth', { statistic: 'Maximum', ...options })
  }

  /**
   * How many events failed and wait for an operator.
   *
   * @default - maximum over 5 minutes
   */
  metricFailedEvents(options: MetricOptions = {}): Metric {
    return this.metric('FailedEvents', { statistic: 'Maximum', ...options })
  }

  /**
   * How many events a destination confirmed.
   *
   * @default - sample count over 5 minutes
   */
  metricDelivered(destination: string, options: MetricOptions = {}): Metric {
    return this.metric('DeliveryLatency', { destination, statistic: 'SampleCount', ...options })
  }

  /**
   * The time from when an event became due until its destination confirmed it, in milliseconds.
   *
   * @default - 99th percentile over 5 minutes
   */
  metricDeliveryLatency(destination: string, options: MetricOptions = {}): Metric {
    return this.metric('DeliveryLatency', { destination, statistic: 'p99', ...options })
  }

  /** @deprecated Use `metricDelivered`. */
  metricPublished(destination: string, options: MetricOptions = {}): Metric {
    return this.metric('Published', { ...options, destination })
  }
}
