import type { MetricName } from '../../../src/core/ports/index.js'
import { metricCatalog } from '../../../src/telemetry/metrics.js'

/** Returns the CloudWatch dimensions that the catalog lists for a metric, in alphabetical order. */
export function listDimensionNames(name: MetricName): readonly string[] {
  const { byDestination, byConsumer } = metricCatalog[name]
  if (byDestination) {
    return ['destination', 'service']
  }
  return byConsumer === true ? ['consumer', 'service'] : ['service']
}
