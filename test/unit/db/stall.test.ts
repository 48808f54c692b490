import { expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import { callWithRetries, transientFailures } from '../../../src/db/shared/retry.js'
import { createStallLogger } from '../../../src/runtime/job.js'
import { TestClock } from '../../support/relay/test-clock.js'

function start(call: (signal: AbortSignal) => Promise<unknown>, jitter = 0) {
  const clock = new TestClock()
  const logs: { readonly atMs: number; readonly reason: unknown }[] = []
  const ended = callWithRetries(call, {
    clock,
    random: { next: () => jitter, uuid: () => '' },
    deadline: deadlineAfter(clock, 60_000),
    retryOn: transientFailures,
    attemptTimeoutMs: 45_000,
    classify: (error) => ({ error: error as SqlError, strategy: 'backoff' }),
    onStall: createStallLogger(
      { log: (_, fields) => void logs.push({ atMs: clock.nowMs(), reason: fields?.['reason'] }) },
      clock,
    ),
  })
  return { clock, logs, ended }
}

const fail = (): Promise<never> =>
  Promise.reject(new SqlError('rolled-back', 'the disk is full', { errorName: 'DatabaseError' }))

it.each([0, 0.3, 0.999])(
  'a database call that keeps failing is logged within 5 s and at most six times per minute (jitter %d)',
  async (jitter) => {
    const { logs, ended } = start(fail, jitter)

    await expect(ended).rejects.toThrow('the disk is full')
    expect(logs[0]?.reason).toBe('the disk is full')
    expect(logs[0]?.atMs).toBeLessThan(5000)
    expect(logs.length).toBeLessThanOrEqual(6)
  },
)

it('a failed database call is not logged if the next attempt succeeds', async () => {
  let attempts = 0
  const { logs, ended } = start(() => (++attempts === 1 ? fail() : Promise.resolve()))

  await ended

  expect(logs).toEqual([])
})

it('a database call without a response is logged after 3 s but keeps its 45 s timeout', async () => {
  let signal: AbortSignal | undefined
  const { clock, logs } = start((callSignal) => new Promise(() => (signal = callSignal)))
  const advance = (ms: number): Promise<void> => {
    clock.advance(ms)
    return new Promise((resolve) => setImmediate(resolve))
  }

  await advance(3000)
  expect(logs).toEqual([{ atMs: 3000, reason: expect.stringContaining('out of disk space') as string }])

  await advance(41_999)
  expect(signal?.aborted).toBe(false)

  await advance(1)
  expect(signal?.aborted).toBe(true)
})
