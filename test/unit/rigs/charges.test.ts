import { describe, expect, it } from 'vitest'
import { judge } from '../../rigs/chaos/oracles.js'
import { good, settled } from './good-run.js'

const judgeAttempt = (code: string, charged: number) =>
  judge({ ...good, settled: [...good.settled, settled('b', { code, charged, attempts: charged })] })

describe("the chaos test's check of which attempts the relay counted toward maxAttempts (promise 6)", () => {
  it.each([
    ['a throttled attempt was counted', 'RequestThrottled', 1],
    ['an attempt was counted for an oversized event that was never sent', 'PayloadTooLarge', 1],
    ['an attempt that timed out was counted', 'TimeoutError', 1],
    ['an attempt was counted for a broken connection', 'ECONNRESET', 1],
    ['one attempt was counted twice', 'InternalError', 2],
  ])('reports a miscount if %s', (_, code, charged) => {
    const { violations, figures } = judgeAttempt(code, charged)

    expect(violations).toEqual([`event b at queue was wrongly charged ${charged} for ${code}`])
    expect(figures.wronglyCharged).toBe(1)
  })

  it.each([
    ['a rejection was counted once', 'InternalError', 1],
    ["a throttled attempt wasn't counted", 'RequestThrottled', 0],
  ])('reports no miscount if %s', (_, code, charged) => {
    expect(judgeAttempt(code, charged).violations).toEqual([])
  })
})
