import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createScheduler } from '../../../src/local/scheduler/scheduler-service.js'
import { startScheduler } from '../../../src/local/scheduler/scheduler.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

it('the scheduler invokes in every period until it is stopped, even if the previous invocation still runs', () => {
  const never = vi.fn(() => new Promise<void>(() => undefined))
  const hourly = vi.fn(() => Promise.resolve())
  const stop = startScheduler([
    { periodSeconds: 60, invoke: never },
    { periodSeconds: 3600, invoke: hourly },
  ])
  vi.advanceTimersByTime(59_999)
  expect(never).not.toHaveBeenCalled()
  vi.advanceTimersByTime(1)
  expect(never).toHaveBeenCalledTimes(1)
  vi.advanceTimersByTime(3_540_000)
  expect([never.mock.calls.length, hourly.mock.calls.length]).toEqual([60, 1])
  stop()
  vi.advanceTimersByTime(7_200_000)
  expect(never).toHaveBeenCalledTimes(60)
})

it('the scheduler delays an invocation by its jitter, and drops it once it is stopped', () => {
  const invoke = vi.fn(() => Promise.resolve())
  const shares = [0.5, 1, 0.25]
  const stop = startScheduler([{ periodSeconds: 60, jitterSeconds: 10, invoke }], () => shares.shift()!)
  const callsAt = (ms: number) => {
    vi.advanceTimersByTime(ms)
    return invoke.mock.calls.length
  }
  expect([callsAt(64_999), callsAt(1)]).toEqual([0, 1])
  expect([callsAt(64_999), callsAt(1)]).toEqual([1, 2])
  // the third is due in 50 s, and late by 2.5 s
  expect(callsAt(51_000)).toBe(2)
  stop()
  expect(callsAt(600_000)).toBe(2)
})

it.each(['2024-01-15', '2044-01-15'])(
  'a wake-up comes at its real time, although a test has set the date to %s',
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
