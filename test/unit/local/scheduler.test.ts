import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createScheduler } from '../../../src/local/scheduler/scheduler-service.js'
import { startScheduler } from '../../../src/local/scheduler/scheduler.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

it('the local scheduler invokes a function every period until stopped, even if it is still running', () => {
  const neverResolves = vi.fn(() => new Promise<void>(() => undefined))
  const hourly = vi.fn(() => Promise.resolve())
  const stop = startScheduler([
    { periodSeconds: 60, invoke: neverResolves },
    { periodSeconds: 3600, invoke: hourly },
  ])

  vi.advanceTimersByTime(59_999)
  expect(neverResolves).not.toHaveBeenCalled()

  vi.advanceTimersByTime(1)
  expect(neverResolves).toHaveBeenCalledTimes(1)

  vi.advanceTimersByTime(3_540_000)
  expect(neverResolves.mock.calls).toHaveLength(60)
  expect(hourly.mock.calls).toHaveLength(1)

  stop()
  vi.advanceTimersByTime(7_200_000)
  expect(neverResolves).toHaveBeenCalledTimes(60)
})

it('the local scheduler delays each invocation by its jitter and cancels it when stopped', () => {
  const invoke = vi.fn(() => Promise.resolve())
  const jitterFractions = [0.5, 1, 0.25]
  const stop = startScheduler([{ periodSeconds: 60, jitterSeconds: 10, invoke }], () => jitterFractions.shift()!)
  const advanceAndCountCalls = (ms: number) => {
    vi.advanceTimersByTime(ms)
    return invoke.mock.calls.length
  }

  expect(advanceAndCountCalls(64_999)).toBe(0)
  expect(advanceAndCountCalls(1)).toBe(1)
  expect(advanceAndCountCalls(64_999)).toBe(1)
  expect(advanceAndCountCalls(1)).toBe(2)
  // The third invocation is due in 50 s, plus 2.5 s of jitter.
  expect(advanceAndCountCalls(51_000)).toBe(2)

  stop()
  expect(advanceAndCountCalls(600_000)).toBe(2)
})

it.each(['2024-01-15', '2044-01-15'])(
  'a one-time schedule in the local stack follows the real clock even if a test has set the date to %s',
  async (date) => {
    const inOneMinute = new Date(vi.getRealSystemTime() + 60_000).toISOString().slice(0, 19)
    vi.setSystemTime(new Date(date))
    const invoke = vi.fn()
    const body = Buffer.from(JSON.stringify({ ScheduleExpression: `at(${inOneMinute})`, Target: { Arn: 'relay' } }))

    await createScheduler(invoke).handle({ method: 'POST', path: '/schedules/wake-up', headers: {}, body })
    vi.advanceTimersByTime(30_000)
    expect(invoke).not.toHaveBeenCalled()

    vi.advanceTimersByTime(30_000)
    expect(invoke).toHaveBeenCalledOnce()
  },
)
