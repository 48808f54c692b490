import { describe, expect, it } from 'vitest'
import { Signal } from '../../../src/platform/concurrency.js'
import { systemClock } from '../../../src/platform/system-clock.js'

describe('Signal.wait', () => {
  it('does not starve timers when called in a loop with a zero or negative timeout', async () => {
    const signal = new Signal(systemClock)
    let hasTimerRun = false
    setTimeout(() => (hasTimerRun = true), 0)
    let waits = 0

    while (!hasTimerRun && waits < 1000) {
      waits += 1
      await signal.wait(waits % 2 === 0 ? 0 : -5)
    }

    expect(hasTimerRun).toBe(true)
  })

  it('returns early only once after a raise() that had no waiter', async () => {
    const signal = new Signal(systemClock)
    signal.raise()
    const startedAtMs = systemClock.nowMs()

    await signal.wait(10_000)
    await signal.wait(20)

    expect(systemClock.nowMs() - startedAtMs).toBeGreaterThan(10)
    expect(systemClock.nowMs() - startedAtMs).toBeLessThan(9_000)
  })

  it('returns early when raise() is called', async () => {
    const signal = new Signal(systemClock)
    const startedAtMs = systemClock.nowMs()
    const waiting = signal.wait(10_000)

    signal.raise()
    await waiting

    expect(systemClock.nowMs() - startedAtMs).toBeLessThan(9_000)
  })
})
