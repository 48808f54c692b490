import { expect, it } from 'vitest'
import { retryTransientErrors } from '../../../lambdas/migrate/transient-errors.js'
import { deadlineAfter } from '../../../src/core/model/deadline.js'
import { OutboxError, SchemaError, SqlError } from '../../../src/core/model/errors.js'
import { TestClock } from '../../support/relay/test-clock.js'

const denied = () => new SqlError('permanent', 'AccessDeniedException: no', { errorName: 'AccessDeniedException' })

/** Fails so often, each time with the same. */
function failing(error: Error, times = Infinity) {
  const clock = new TestClock()
  let calls = 0
  const work = () => (++calls > times ? Promise.resolve(calls) : Promise.reject(error))
  return { clock, attempt: (ms = 840_000) => retryTransientErrors(work, { clock, deadline: deadlineAfter(clock, ms) }) }
}

it.each([
  denied(),
  new SchemaError('0001.sql: could not be applied', { cause: denied() }),
  new SqlError('permanent', 'ForbiddenException: no', { errorName: 'ForbiddenException' }),
  new SqlError('permanent', 'role/x is not authorized to perform: secretsmanager:GetSecretValue', {
    errorName: 'BadRequestException',
  }),
  new SqlError('permanent', 'HttpEndpoint is not enabled', { errorName: 'HttpEndpointNotEnabledException' }),
  new SqlError('permanent', 'no such database', { errorName: 'DatabaseNotFoundException' }),
  new OutboxError('SecretUnreadable', 'no', { cause: Object.assign(new Error('no'), { name: 'AccessDeniedException' }) }),
])('a permission that has not propagated yet is retried: %s', async (error) => {
  expect(await failing(error, 3).attempt()).toBe(4)
})

it('a denial is reported after a minute, or earlier at the deadline', async () => {
  const forGood = failing(denied())
  await expect(forGood.attempt()).rejects.toThrow('AccessDeniedException')
  expect(forGood.clock.nowMs()).toBeGreaterThan(50_000)
  expect(forGood.clock.nowMs()).toBeLessThanOrEqual(60_000)

  const inHaste = failing(denied())
  await expect(inHaste.attempt(10_000)).rejects.toThrow('AccessDeniedException')
  expect(inHaste.clock.nowMs()).toBeLessThanOrEqual(10_000)
})

it.each([
  new SqlError('permanent', 'no', { errorName: 'InvalidSecretException' }),
  new SqlError('permanent', 'no', { errorName: 'DatabaseErrorException', sqlState: '28000', errorNumber: 1045 }),
  new SchemaError('0001.sql', {
    cause: new SqlError('permanent', 'no', { errorName: 'DatabaseErrorException', sqlState: '28P01' }),
  }),
])('a rejected password is retried for five minutes, because the Data API caches the old one for minutes: %s', async (error) => {
  expect(await failing(error, 100).attempt()).toBe(101)
  const wrong = failing(error)
  await expect(wrong.attempt()).rejects.toBe(error)
  expect(wrong.clock.nowMs()).toBeGreaterThan(290_000)
  expect(wrong.clock.nowMs()).toBeLessThanOrEqual(300_000)
})

it.each([
  new SqlError('permanent', 'ERROR: permission denied for database', { errorName: 'DatabaseErrorException', sqlState: '42501' }),
  new SchemaError('another installation has the outbox'),
])('other errors are not retried: %s', async (error) => {
  const other = failing(error)
  await expect(other.attempt()).rejects.toBe(error)
  expect(other.clock.slept).toEqual([])
})
