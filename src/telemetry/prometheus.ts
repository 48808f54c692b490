import type { MetricName } from '../core/ports/index.js'
import { metricCatalog, type MetricUnit, debeziumMetrics } from './metrics.js'

export interface Sample {
  readonly name: MetricName
  readonly value: number
  readonly destination?: string | undefined
  readonly consumer?: string | undefined
}

/** The metrics that can be read from the database. The others are only available from the running functions. */
export const prometheusMetrics = [
  ...(Object.keys(metricCatalog) as MetricName[]).filter((name) => metricCatalog[name].emittedBy === 'monitor'),
  'CleanupBehind',
] as const satisfies readonly MetricName[]

const suffixes: Readonly<Record<MetricUnit, string>> = {
  Count: '',
  Seconds: '_seconds',
  Milliseconds: '_milliseconds',
  Bytes: '_bytes',
}

/** Converts a name such as `BacklogAge` to `outbox_backlog_age_seconds`. */
export function prometheusName(name: MetricName): string {
  return `outbox${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}${suffixes[metricCatalog[name].unit]}`
}

/** Adds the zeros that the monitor omits because CloudWatch bills for them. A Prometheus series should have no gaps. */
export function withZeros(samples: readonly Sample[]): readonly Sample[] {
  const omitted = prometheusMetrics.filter((name) => {
    if (debeziumMetrics.includes(name)) {
      return false
    }
    const { whenIdle, byDestination } = metricCatalog[name]
    return !whenIdle && !byDestination && !samples.some((sample) => sample.name === name)
  })
  return [...samples, ...omitted.map((name) => ({ name, value: 0 }))]
}

/** Formats samples as gauges. */
export function formatPrometheusSamples(samples: readonly Sample[], installation: string): string {
  const names = [...new Set(samples.map(({ name }) => name))]
  return names
    .map((name) => {
      const series = samples
        .filter((sample) => sample.name === name)
        .map(({ destination, consumer, value }) => ({
          labels: {
            installation,
            ...(destination === undefined ? {} : { destination }),
            ...(consumer === undefined ? {} : { consumer }),
          },
          value,
        }))
      return formatMetricFamily(prometheusName(name), { type: 'gauge', help: metricCatalog[name].meaning }, series)
    })
    .join('')
}

export interface Series {
  /** The suffix for a histogram series, such as `_sum`. */
  readonly suffix?: string
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

/** Formats one metric in the Prometheus text format 0.0.4. */
export function formatMetricFamily(
  name: string,
  { type, help }: { readonly type: string; readonly help: string },
  series: readonly Series[],
): string {
  const lines = series.map(({ suffix = '', labels, value }) => {
    const labelPairs = Object.entries(labels).map(
      ([label, text]) => `${label}="${escapeText(text).replaceAll('"', '\\"')}"`,
    )
    return `${name}${suffix}{${labelPairs.join(',')}} ${value}\n`
  })
  return `# HELP ${name} ${escapeText(help)}\n# TYPE ${name} ${type}\n${lines.join('')}`
}

const escapeText = (text: string) => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
