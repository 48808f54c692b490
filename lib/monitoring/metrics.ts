import { Metric, type MetricOptions } from 'aws-cdk-lib/aws-cloudwatch'
import type { MetricName } from '../../src/core/ports/index.js'
import { metricNamespace } from '../../src/telemetry/metrics.js'

/** Returns a catalog metric with the namespace and dimensions that the handlers use. */
export function buildOutboxMetric(name: MetricName, installation: string, options: MetricOptions = {}): Metric {
  return new Metric({
    namespace: metricNamespace,
    metricName: name,
    dimensionsMap: { service: installation },
    ...options,
  })
}

/** Returns a metric that the handlers emit for each destination. */
export function buildDestinationMetric(
  name: MetricName,
  installation: string,
  destination: string,
  options: MetricOptions = {},
): Metric {
  return buildOutboxMetric(name, installation, { ...options, dimensionsMap: { service: installation, destination } })
}

/** Returns the number of events that a declared consumer has missed. */
export function buildMissedEventsMetric(installation: string, consumer: string, options: MetricOptions = {}): Metric {
  return buildOutboxMetric('MissedEvents', installation, {
    ...options,
    dimensionsMap: { service: installation, consumer },
  })
}
