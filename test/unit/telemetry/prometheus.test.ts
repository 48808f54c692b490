import { expect, test } from 'vitest'
import { serveMetrics } from '../../../src/cli/commands/metrics.js'
import { metricCatalog } from '../../../src/telemetry/metrics.js'
import { formatPrometheusSamples, withZeros } from '../../../src/telemetry/prometheus.js'
import type { MetricName } from '../../../src/core/ports/index.js'
import { parsePrometheus } from '../../support/telemetry/prometheus.js'

test('every metric is valid Prometheus text, even with special characters in the destination name', () => {
  const names = Object.keys(metricCatalog) as MetricName[]
  const unusualName = 'a "b"\\c\nd'
  const series = parsePrometheus(
    formatPrometheusSamples(
      names.flatMap((name) => [
        { name, value: 1.5 },
        { name, value: 0, destination: unusualName },
      ]),
      'shop',
    ),
  )

  expect(series).toHaveLength(2 * names.length)
  expect(series.slice(0, 2)).toEqual([
    { name: 'outbox_backlog_age_seconds', labels: { installation: 'shop' }, value: 1.5 },
    { name: 'outbox_backlog_age_seconds', labels: { installation: 'shop', destination: unusualName }, value: 0 },
  ])
})

test('the metrics server reads the database at most every 15 s and returns 503 if the read fails', async () => {
  let nowMs = 0
  let readings = 0
  const read = () =>
    ++readings === 2 ? Promise.reject(new Error('no database')) : Promise.resolve(`reading ${readings}\n`)

  const server = await serveMetrics(read, { host: '127.0.0.1', port: 0, nowMs: () => nowMs })
  const scrape = async () => {
    const response = await fetch(server.address)
    return `${response.status} ${await response.text()}`
  }

  try {
    expect(await Promise.all([scrape(), scrape()])).toEqual(['200 reading 1\n', '200 reading 1\n'])

    nowMs = 14_999
    expect(await scrape()).toBe('200 reading 1\n')

    nowMs = 15_000
    expect(await scrape()).toBe('503 no database\n')

    nowMs = 30_000
    expect(await scrape()).toBe('200 reading 3\n')
    expect((await fetch(new URL('/', server.address))).status).toBe(404)
  } finally {
    await server.stop()
  }
})

test('missed events are labeled with their consumer, and have no series without one', () => {
  const samples = withZeros([{ name: 'MissedEvents', value: 3, consumer: 'shop/stock' }])

  expect(formatPrometheusSamples(samples, 'orders').match(/^outbox_missed_events.*/gm)).toEqual([
    'outbox_missed_events{installation="orders",consumer="shop/stock"} 3',
  ])
  expect(formatPrometheusSamples(withZeros([]), 'orders')).not.toContain('outbox_missed_events')
})
