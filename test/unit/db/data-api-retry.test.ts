import { describe, expect, test } from 'vitest'
import type { Clock } from '../../../src/platform/clock.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlFailureKind } from '../../../src/core/model/errors.js'
import { callWithRetries } from '../../../src/db/shared/retry.js'
import { classifyFailure } from '../../../src/db/data-api/classify.js'
import { TestClock } from '../../support/relay/test-clock.js'

const target = { resourceArn: 'arn:cluster', secretArn: 'arn:secret', database: 'orders' }
const failuresWithoutEffect: readonly SqlFailureKind[] = ['not-executed', 'rolled-back']
const anyTransient: readonly SqlFailureKind[] = [...failuresWithoutEffect, 'ambiguous']

const createServiceError = (name: string, message = '', status = 400): Error =>
  Object.assign(new Error(message), { name, $metadata: { httpStatusCode: status } })
const sqlError = (state: string): Error => createServiceError('DatabaseErrorException', `ERROR: no; SQLState: ${state}`)

/** Fails the nth attempt with the nth error. An attempt succeeds if its entry is `null` or missing. */
async function send(
  errors: readonly (Error | null)[],
  { retryOn = anyTransient, deadlineMs = 60_000, random = 0, forever = false, oversleepMs = 0 } = {},
): Promise<{ outcome: string; repeated: boolean | undefined; sendings: number; slept: number[]; message: string }> {
  const clock = new TestClock()
  const oversleepingClock: Clock = {
    nowMs: () => clock.nowMs(),
    epochMs: () => clock.epochMs(),
    sleep: (ms, signal) => clock.sleep(signal === undefined ? ms + oversleepMs : ms, signal),
  }

  let sendings = 0
  const call = (): Promise<string> => {
    const error = forever ? errors[0] : errors[sendings]
    sendings++
    return error === undefined || error === null ? Promise.resolve('answered') : Promise.reject(error)
  }

  const policy = {
    clock: oversleepingClock,
    random: { next: () => random, uuid: () => '' },
    deadline: deadlineAfter(clock, deadlineMs),
    retryOn,
    attemptTimeoutMs: 55_000,
    classify: (error: unknown) => classifyFailure(error, target),
  }

  try {
    const { answer, repeated } = await callWithRetries(call, policy)
    return { outcome: answer, repeated, sendings, slept: clock.slept, message: '' }
  } catch (caughtError) {
    const error = caughtError as { kind: string; message: string }
    return { outcome: error.kind, repeated: undefined, sendings, slept: clock.slept, message: error.message }
  }
}

describe('a Data API call', () => {
  test('is retried after a failure that had no effect, even if the call is not idempotent', async () => {
    for (const error of [
      createServiceError('ThrottlingException'),
      sqlError('40001'),
      sqlError('55P03'),
      createServiceError('DatabaseResumingException'),
    ]) {
      expect(await send([error], { retryOn: failuresWithoutEffect })).toMatchObject({
        outcome: 'answered',
        repeated: false,
        sendings: 2,
      })
    }
  })

  test('is retried and marked as repeated after an ambiguous failure if it is idempotent', async () => {
    const ambiguousError = createServiceError('InternalServerErrorException', '', 500)

    expect(await send([ambiguousError])).toMatchObject({ outcome: 'answered', repeated: true, sendings: 2 })
    expect(await send([ambiguousError, createServiceError('ThrottlingException')])).toMatchObject({
      outcome: 'answered',
      repeated: true,
      sendings: 3,
    })
  })

  test('is not retried after an ambiguous failure if it is not idempotent', async () => {
    const ambiguousError = createServiceError('InternalServerErrorException', '', 500)

    expect(await send([ambiguousError], { retryOn: failuresWithoutEffect })).toMatchObject({
      outcome: 'ambiguous',
      sendings: 1,
      slept: [],
    })
  })

  test.each([
    sqlError('23505'),
    createServiceError('ValidationException'),
    createServiceError('AccessDeniedException', '', 403),
  ])('is not retried after a permanent failure: %s', async (error) => {
    expect(await send([error])).toMatchObject({ outcome: 'permanent', sendings: 1 })
  })

  test('is not retried after an oversized response', async () => {
    expect(
      await send([createServiceError('DatabaseErrorException', 'Database response exceeded size limit')]),
    ).toMatchObject({
      outcome: 'oversize',
      sendings: 1,
    })
  })

  test('is not retried after its transaction is lost', async () => {
    expect(await send([createServiceError('TransactionNotFoundException', '', 404)])).toMatchObject({
      outcome: 'transaction-lost',
      sendings: 1,
    })
  })

  test('is retried at most three times if the secret is invalid or unreadable', async () => {
    const invalidSecretResult = await send([createServiceError('InvalidSecretException')], { forever: true })

    expect(invalidSecretResult).toMatchObject({ outcome: 'permanent', sendings: 4, slept: [500, 1_000, 2_000] })
    expect(await send([createServiceError('SecretsErrorException')], { forever: true })).toMatchObject({
      outcome: 'not-executed',
      sendings: 4,
    })
    expect(await send([createServiceError('InvalidSecretException'), sqlError('28P01')])).toMatchObject({
      outcome: 'answered',
      sendings: 3,
    })
  })
})

describe('Data API retry delays', () => {
  test('grow exponentially up to 5 s', async () => {
    const { slept } = await send([createServiceError('ThrottlingException')], { forever: true, random: 1 })

    expect(slept.slice(0, 8)).toEqual([100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000])
  })

  test('are reduced by up to half by jitter', async () => {
    const lowest = await send([createServiceError('ThrottlingException')], { forever: true, random: 0 })

    expect(lowest.slept.slice(0, 3)).toEqual([50, 100, 200])
  })

  test('are 1 to 2 s while the database is resuming', async () => {
    expect(
      (await send([createServiceError('DatabaseResumingException')], { forever: true, random: 0 })).slept.every(
        (ms) => ms === 1_000,
      ),
    ).toBe(true)
    expect(
      (await send([createServiceError('DatabaseResumingException')], { forever: true, random: 1 })).slept.every(
        (ms) => ms === 2_000,
      ),
    ).toBe(true)
  })

  test('stop before the deadline', async () => {
    const { outcome, slept } = await send([createServiceError('DatabaseResumingException')], {
      forever: true,
      deadlineMs: 20_500,
    })

    expect(outcome).toBe('not-executed')
    // Twenty 1 s delays fit within the 20.5 s deadline.
    expect(slept).toHaveLength(20)
  })
})

describe("a Data API call's deadline", () => {
  test('prevents any attempt once it has passed', async () => {
    expect(await send([null], { deadlineMs: 0 })).toMatchObject({ outcome: 'not-executed', sendings: 0 })
  })

  test('aborts a running call and reports its outcome as ambiguous', async () => {
    const clock = new TestClock()
    const call = (signal: AbortSignal): Promise<never> =>
      new Promise((_, reject) =>
        signal.addEventListener('abort', () =>
          reject(Object.assign(new Error('Request aborted'), { name: 'AbortError' })),
        ),
      )
    const sent = callWithRetries(call, {
      clock,
      random: { next: () => 0, uuid: () => '' },
      deadline: deadlineAfter(clock, 7_000),
      retryOn: anyTransient,
      attemptTimeoutMs: 55_000,
      classify: (error: unknown) => classifyFailure(error, target),
    })

    clock.advance(7_000)

    await expect(sent).rejects.toMatchObject({
      kind: 'ambiguous',
      message: 'AbortError: timed out waiting for a response',
    })
  })
})

describe('after a Data API attempt that may have been executed', () => {
  test.each([
    ['a permanent failure', sqlError('23505')],
    ['an access denial', createServiceError('AccessDeniedException', '', 403)],
    ['a lost transaction', createServiceError('TransactionNotFoundException', '', 404)],
  ])('%s on a later attempt is reported as ambiguous', async (_what, error) => {
    const { outcome, message } = await send([createServiceError('InternalServerErrorException', '', 500), error])

    expect(outcome).toBe('ambiguous')
    expect(message).toMatch(/^an earlier attempt may have run; the last one failed with /)
  })

  test('a deadline that expires during the retry delay is reported as ambiguous', async () => {
    const errors = [createServiceError('InternalServerErrorException', '', 500)]

    expect(await send(errors, { deadlineMs: 10_000, oversleepMs: 20_000 })).toMatchObject({
      outcome: 'ambiguous',
      sendings: 1,
    })
  })

  test('throttling until the deadline is reported as ambiguous', async () => {
    const errors = [
      createServiceError('InternalServerErrorException', '', 500),
      ...Array.from({ length: 100 }, () => createServiceError('ThrottlingException')),
    ]

    expect((await send(errors, { deadlineMs: 10_000 })).outcome).toBe('ambiguous')
  })
})
