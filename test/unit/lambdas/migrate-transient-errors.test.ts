import { expect, it, vi } from 'vitest'
import { createTransientErrorRetrier } from '../../../lambdas/migrate/transient-errors.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { OutboxError, SchemaError, SqlError } from '../../../src/core/model/errors.js'
import { TestClock } from '../../support/relay/test-clock.js'

const createDeniedError = () =>
  new SqlError('permanent', 'AccessDeniedException: no', { errorName: 'AccessDeniedException' })

const request = (RequestType: string) => ({ RequestType, ResponseURL: 'unused' })

/** Sets up work that fails with the same error the specified number of times. */
function setUpFailure(error: Error, times = Infinity, event: unknown = request('Create')) {
  const clock = new TestClock()
  let calls = 0
  const work = () => (++calls > times ? Promise.resolve(calls) : Promise.reject(error))
  const log = vi.fn<() => void>()
  const retrying = (ms = 840_000) =>
    createTransientErrorRetrier(event, { clock, deadline: deadlineAfter(clock, ms) }, { log })
  return { clock, log, retrying, attempt: (ms?: number) => retrying(ms)(work) }
}

it.each([
  ['an AccessDeniedException', createDeniedError()],
  [
    'an access denial while applying a file',
    new SchemaError('0001.sql: could not be applied', { cause: createDeniedError() }),
  ],
  ['a ForbiddenException', new SqlError('permanent', 'ForbiddenException: no', { errorName: 'ForbiddenException' })],
  [
    'the Data API is denied access to the secret',
    new SqlError('permanent', 'role/x is not authorized to perform: secretsmanager:GetSecretValue', {
      errorName: 'BadRequestException',
    }),
  ],
  [
    'an HttpEndpointNotEnabledException',
    new SqlError('permanent', 'HttpEndpoint is not enabled', { errorName: 'HttpEndpointNotEnabledException' }),
  ],
  [
    'a DatabaseNotFoundException',
    new SqlError('permanent', 'no such database', { errorName: 'DatabaseNotFoundException' }),
  ],
  [
    'an access denial from Secrets Manager',
    new OutboxError('SecretUnreadable', 'no', {
      cause: Object.assign(new Error('no'), { name: 'AccessDeniedException' }),
    }),
  ],
])('a migration retries after %s', async (_, error) => {
  expect(await setUpFailure(error, 3).attempt()).toBe(4)
})

it('a migration fails with AccessDeniedException after a minute of retries', async () => {
  const defaultRun = setUpFailure(createDeniedError())

  await expect(defaultRun.attempt()).rejects.toThrow('AccessDeniedException')
  expect(defaultRun.clock.nowMs()).toBeGreaterThan(50_000)
  expect(defaultRun.clock.nowMs()).toBeLessThanOrEqual(60_000)
})

it('a migration stops retrying AccessDeniedException at its deadline if that is only 10 s away', async () => {
  const shortRun = setUpFailure(createDeniedError())

  await expect(shortRun.attempt(10_000)).rejects.toThrow('AccessDeniedException')
  expect(shortRun.clock.nowMs()).toBeLessThanOrEqual(10_000)
})

it.each([
  ['InvalidSecretException', new SqlError('permanent', 'no', { errorName: 'InvalidSecretException' })],
  [
    'MySQL error 1045',
    new SqlError('permanent', 'no', { errorName: 'DatabaseErrorException', sqlState: '28000', errorNumber: 1045 }),
  ],
  [
    'PostgreSQL error 28P01',
    new SchemaError('0001.sql', {
      cause: new SqlError('permanent', 'no', { errorName: 'DatabaseErrorException', sqlState: '28P01' }),
    }),
  ],
])('a migration retries a rejected password (%s) for five minutes', async (_, error) => {
  expect(await setUpFailure(error, 100).attempt()).toBe(101)

  const failingRun = setUpFailure(error)
  await expect(failingRun.attempt()).rejects.toBe(error)
  expect(failingRun.clock.nowMs()).toBeGreaterThan(290_000)
  expect(failingRun.clock.nowMs()).toBeLessThanOrEqual(300_000)
})

it.each([
  new SqlError('permanent', 'ERROR: permission denied for database', {
    errorName: 'DatabaseErrorException',
    sqlState: '42501',
  }),
  new SchemaError('another installation has the outbox'),
])('a migration does not retry the permanent error %s', async (error) => {
  const run = setUpFailure(error)

  await expect(run.attempt()).rejects.toBe(error)
  expect(run.clock.slept).toEqual([])
})

const createStartingError = (errorName = 'HttpEndpointNotEnabledException') =>
  new SqlError('permanent', errorName, { errorName })

it.each([
  ['a stack creation waits ten minutes', request('Create'), 600],
  ['a stack update waits ten minutes', request('Update'), 600],
  ['a Terraform deployment waits ten minutes', { terraform: {} }, 600],
  ['a stack deletion waits one minute', request('Delete'), 60],
  ['a manual invocation waits one minute', {}, 60],
])('%s for the Data API to start, logging once', async (_, event, maxSeconds) => {
  for (const error of [
    createStartingError(),
    new SchemaError('0001.sql', { cause: createStartingError('DatabaseNotFoundException') }),
  ]) {
    const { clock, log, attempt } = setUpFailure(error, Infinity, event)
    await expect(attempt()).rejects.toBe(error)
    expect(clock.nowMs() / 1000).toBeCloseTo(maxSeconds, -1)
    expect(log.mock.calls).toEqual([
      ['migration-waiting', { waitsFor: 'the Data API to start', maxSeconds, reason: error.message }],
    ])
  }
})

it.each([
  [120, 720],
  [400, 840],
])(
  'a migration waits for the Data API for ten minutes or until its deadline (from second %i to second %i)',
  async (workSeconds, endSeconds) => {
    const { clock, retrying } = setUpFailure(createStartingError())
    const retry = retrying()

    await retry(async () => {
      if (clock.nowMs() === 0) {
        await clock.sleep(workSeconds * 1000)
      }
      if (clock.nowMs() < (workSeconds + 100) * 1000) {
        throw createStartingError()
      }
    })

    await expect(retry(() => Promise.reject(createStartingError()))).rejects.toThrow('HttpEndpoint')
    expect(clock.nowMs() / 1000).toBeCloseTo(endSeconds, -1)
  },
)

it('a migration still retries an access denial for a minute after waiting for the Data API to start', async () => {
  const { clock, retrying } = setUpFailure(createDeniedError())

  await expect(
    retrying()(() => Promise.reject(clock.nowMs() < 200_000 ? createStartingError() : createDeniedError())),
  ).rejects.toThrow('AccessDenied')
  // The Data API takes 200 s to start, and the denial is then retried for 60 s.
  expect(clock.nowMs() / 1000).toBeCloseTo(260, -1)
})

it('a migration still waits a minute for a secret after waiting for its permissions', async () => {
  const cause = Object.assign(new Error('no'), { name: 'ResourceNotFoundException' })
  const missingError = new OutboxError('SecretUnreadable', 'no', { cause })
  const { clock, retrying } = setUpFailure(missingError)

  const result = retrying()(() => Promise.reject(clock.nowMs() < 50_000 ? createDeniedError() : missingError))

  await expect(result).rejects.toBe(missingError)
  // The permissions take 50 s to propagate, and the secret is then retried for 60 s.
  expect(clock.nowMs() / 1000).toBeCloseTo(110, -1)
})

it('a rotation step does not retry an access denial', async () => {
  const run = setUpFailure(createDeniedError(), 1, { Step: 'setSecret', SecretId: 'relay', ClientRequestToken: 'next' })

  await expect(run.attempt()).rejects.toThrow('AccessDenied')
})
