import { readFileSync } from 'node:fs'
import { beforeEach, describe, expect, it } from 'vitest'
import { canary, canaryPattern, type CanaryEvent } from '../../../src/core/relay/canary.js'
import { compilePattern } from '../../../src/local/eventbridge/pattern.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const writtenAt = '2026-11-29T10:00:00.250Z'
const payload = { installation: 'orders', destination: 'bus' }

/** Builds the canary event that an EventBridge rule delivers in the specified format. */
function buildRuleEvent(format: 'cloudevents' | 'raw', changes: Readonly<Record<string, unknown>> = {}) {
  return {
    'detail-type': 'OutboxCanary',
    source: 'shop',
    // EventBridge truncates the time to whole seconds.
    time: '2026-11-29T10:00:00Z',
    resources: [],
    detail: format === 'raw' ? payload : { specversion: '1.0', type: 'OutboxCanary', time: writtenAt, data: payload },
    ...changes,
  }
}

describe('the canary', () => {
  let telemetry: RecordingTelemetry
  let written: CanaryEvent[]
  let nowMs: number
  const run = (event: unknown, destinations = ['bus', 'other']) =>
    canary({
      event,
      installation: 'orders',
      destinations,
      write: (events) => {
        written.push(...events)
        return Promise.resolve()
      },
      clock: { epochMs: () => nowMs },
      telemetry,
    })

  beforeEach(() => {
    telemetry = new RecordingTelemetry()
    written = []
    nowMs = Date.parse(writtenAt) + 1500
  })

  it.each([[{}], [null], [{ 'detail-type': 'Scheduled Event', source: 'aws.scheduler' }]])(
    'writes one event for each destination when its schedule invokes it with %j',
    async (event) => {
      expect(await run(event)).toEqual({ kind: 'written', destinations: ['bus', 'other'] })
      expect(written).toEqual(
        ['bus', 'other'].map((destination) => ({
          eventType: 'OutboxCanary',
          destination,
          payload: `{"installation":"orders","destination":"${destination}"}`,
        })),
      )
      expect(telemetry.metrics).toEqual([])
      expect(telemetry.logged('canary-written')).toEqual([{ destinations: 'bus, other' }])
    },
  )

  it('writes nothing if there is no bus to monitor', async () => {
    expect(await run({}, [])).toEqual({ kind: 'written', destinations: [] })
    expect(written).toEqual([])
  })

  it('measures the latency from the database write with millisecond precision', async () => {
    expect(await run(buildRuleEvent('cloudevents'))).toEqual({ kind: 'received', destination: 'bus', ageSeconds: 1.5 })
    expect(telemetry.metrics).toEqual([{ name: 'CanaryAge', value: 1.5, destination: 'bus' }])
    expect(telemetry.logged('canary-received')).toEqual([{ destination: 'bus', ageSeconds: 1.5 }])
    expect(written).toEqual([])
  })

  it("uses the envelope's whole-second timestamp for a raw event", async () => {
    expect(await run(buildRuleEvent('raw'))).toMatchObject({ ageSeconds: 1.75 })
  })

  it('never reports a negative latency because of clock skew', async () => {
    nowMs = Date.parse(writtenAt) - 400

    expect(await run(buildRuleEvent('cloudevents'))).toMatchObject({ ageSeconds: 0 })
  })

  it.each<[string, Readonly<Record<string, unknown>>]>([
    ['it is from another installation', { detail: { ...payload, installation: 'billing' } }],
    ['its destination is not monitored', { detail: { ...payload, destination: 'gone' } }],
    ['its detail is empty', { detail: {} }],
    ['its timestamp is invalid', { time: 'soon' }],
    ['its detail is null', { detail: null }],
  ])('ignores a canary event without writing a new one if %s', async (_what, changes) => {
    expect(await run(buildRuleEvent('raw', changes))).toEqual({ kind: 'ignored' })
    expect(telemetry.metrics).toEqual([])
    expect(telemetry.logged('canary-ignored')).toHaveLength(1)
    expect(written).toEqual([])
  })
})

describe('the documented pattern that excludes canaries', () => {
  it('excludes only the canaries among events from the same source', () => {
    const [, pattern = ''] =
      /^(\{ "source".*anything-but.*\})$/m.exec(readFileSync('docs/reference/messages.md', 'utf8')) ?? []
    const matches = compilePattern(pattern)

    expect(matches(buildRuleEvent('cloudevents', { source: 'orders' }))).toBe(false)
    expect(matches(buildRuleEvent('cloudevents', { source: 'orders', 'detail-type': 'OrderCreated' }))).toBe(true)
  })
})

describe("the event pattern of the canary's EventBridge rule", () => {
  const matches = (format: 'cloudevents' | 'raw', event: unknown) =>
    compilePattern(JSON.stringify(canaryPattern({ source: 'shop', ...payload, format })))(event)

  it.each(['cloudevents', 'raw'] as const)("matches only its destination's canaries in the %s format", (format) => {
    expect(matches(format, buildRuleEvent(format))).toBe(true)
    expect(matches(format, buildRuleEvent(format === 'raw' ? 'cloudevents' : 'raw'))).toBe(false)
    expect(matches(format, buildRuleEvent(format, { source: 'billing' }))).toBe(false)
    expect(matches(format, buildRuleEvent(format, { 'detail-type': 'OrderCreated' }))).toBe(false)
    for (const other of [{ installation: 'billing' }, { destination: 'other' }]) {
      const detail = { ...payload, ...other }
      expect(matches(format, buildRuleEvent(format, { detail: format === 'raw' ? detail : { data: detail } }))).toBe(
        false,
      )
    }
  })
})
