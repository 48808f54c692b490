import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { MetricSums } from '../../rigs/chaos/metrics.js'
import { emittedValues } from '../../support/deployment/alarm-evaluator.js'
import { createPowertoolsTelemetry, type InvocationTelemetry } from '../../../src/telemetry/powertools-telemetry.js'

describe('CloudWatch embedded metrics', () => {
  let telemetry: InvocationTelemetry
  let lines: string[]
  const recordDelivery = (latencyMs: number) =>
    telemetry.metric('DeliveryLatency', latencyMs, { destination: 'orders' })
  const sumMetrics = () => {
    const metrics = new MetricSums()
    for (const line of lines) {
      metrics.add(line)
    }
    return metrics
  }

  beforeEach(() => {
    vi.useFakeTimers()
    lines = []
    vi.spyOn(process.stdout, 'write').mockImplementation((line) => lines.push(String(line)) > 0)
    telemetry = createPowertoolsTelemetry({ installation: 'orders', handler: 'relay' })
  })
  afterEach(() => {
    vi.restoreAllMocks()
    vi.useRealTimers()
  })

  it('for a destination are batched into one log line per second', () => {
    for (let ms = 0; ms < 5000; ms += 100) {
      recordDelivery(ms)
      telemetry.metric('Retried', 2, { destination: 'orders' })
      vi.advanceTimersByTime(100)
    }

    expect(lines).toHaveLength(5)
    expect(sumMetrics().get('DeliveryLatency')).toBe(50)
    expect(sumMetrics().get('Retried')).toBe(100)
  })

  it('are kept apart for each consumer, even if a destination has the same name', () => {
    telemetry.metric('MissedEvents', 3, { consumer: 'orders' })
    telemetry.metric('MissedEvents', 0, { consumer: 'email' })
    recordDelivery(7)
    telemetry.flush()

    expect(emittedValues(lines).map(({ name, dimensions, value }) => ({ name, dimensions, value }))).toEqual([
      { name: 'MissedEvents', dimensions: { service: 'orders', consumer: 'orders' }, value: 3 },
      { name: 'MissedEvents', dimensions: { service: 'orders', consumer: 'email' }, value: 0 },
      { name: 'DeliveryLatency', dimensions: { service: 'orders', destination: 'orders' }, value: 7 },
    ])
  })

  it('are not written if none were recorded', () => {
    vi.advanceTimersByTime(60_000)
    telemetry.flush()

    expect(lines).toEqual([])
  })

  it('are not written again after a flush', () => {
    recordDelivery(7)
    telemetry.flush()
    expect(lines).toHaveLength(1)

    vi.advanceTimersByTime(60_000)
    telemetry.flush()
    expect(lines).toHaveLength(1)
  })
})
