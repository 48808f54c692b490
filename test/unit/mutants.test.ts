import { strictEqual } from 'node:assert'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { mutated, resolveTestProject, withTwin, type Killer } from '../rigs/mutants/mutant.js'
import { isAssertion, readReport } from '../rigs/mutants/test-run.js'

describe('a mutant (a deliberate bug for mutation testing)', () => {
  it('with a mysql property gets a variant that applies only the MySQL edit and runs its tests on MySQL', () => {
    const killer = { file: 'test/db/queue/order.test.ts', test: 't' }
    const mysql = { file: 'src/store/mysql/functions/take.sql', find: 'a', replace: 'b' }
    const change = {
      file: 'src/store/postgres/functions/take.sql',
      find: 'c',
      replace: '',
      also: { find: 'd', replace: '' },
    }
    const both = withTwin({ name: 'm', breaks: 'order', killers: [killer], ...change, mysql })

    expect(both[1]).toEqual({ name: 'm-on-mysql', breaks: 'order', killers: [killer], ...mysql })
    expect(both.map((mutant) => resolveTestProject(mutant, killer))).toEqual(['postgres', 'mysql'])
  })

  it('is applied only if its search text occurs exactly once in the file', () => {
    const mutant = { name: 'm', breaks: '', file: 'f.ts', find: 'a', replace: '$&b', killers: [] }
    expect(mutated(mutant, 'xay')).toBe('x$&by')
    expect(() => mutated(mutant, 'xyz')).toThrow('mutant m: f.ts has its text 0 times; allowed: exactly once: a')
    expect(() => mutated(mutant, 'a a')).toThrow('has its text 2 times')

    const both = { ...mutant, also: { find: 'y', replace: 'z' } }
    expect(mutated(both, 'xay')).toBe('x$&bz')
    expect(() => mutated(both, 'xa')).toThrow('has its text 0 times; allowed: exactly once: y')
  })
})

describe('a mutation test run', () => {
  const suite = (...assertionResults: readonly object[]) =>
    JSON.stringify({
      testResults: [
        { name: '/copy/test/unit/a.test.ts', status: 'failed', message: 'no such column', assertionResults },
      ],
    })
  const test = (status: string, ...failureMessages: readonly string[]) => ({
    fullName: 'does it',
    status,
    failureMessages,
  })
  const killer: Killer = { file: 'test/unit/a.test.ts', test: 'does it' }

  it('distinguishes a failed assertion from other errors', () => {
    const run = readReport(suite(test('failed', 'AssertionError: expected 1 to be 2')), '/copy', '')
    expect(run).toMatchObject({ passed: [], failed: [killer], setupError: null })
    expect(run.failed.map(isAssertion)).toEqual([true])

    const rejecting = readReport(suite(test('failed', "Error: promise resolved '1' instead of rejecting")), '/copy', '')
    expect(rejecting.failed.map(isAssertion)).toEqual([true])

    const broken = readReport(suite(test('failed', 'error: column "x" does not exist')), '/copy', '')
    expect(broken.failed.map(isAssertion)).toEqual([false])
  })

  it.each<[string, boolean, () => unknown]>([
    ['fails an expectation', true, () => expect(1).toBe(2)],
    ['fails a Node.js assertion', true, () => strictEqual(1, 2)],
    ['returns false', true, () => false],
    ['throws a SyntaxError', false, () => JSON.parse('{') as unknown],
    ['gets a database error', false, () => Promise.reject(new Error('column "x" does not exist'))],
  ])('counts a property that %s as a failed assertion: %s', async (_, expected, predicate) => {
    const property = fc.property(fc.nat(), async () => (await predicate()) !== false)

    const message = await fc.assert(property).then(String, String)

    expect(message).toContain('Property failed after')
    expect(isAssertion({ message })).toBe(expected)
  })

  it.each([
    ['in which no test could start', suite(), 'test/unit/a.test.ts: no such column'],
    ['that skipped every test', suite(test('skipped')), 'test/unit/a.test.ts: no such column'],
    ['that found no file', JSON.stringify({ testResults: [] }), 'no test ran: said'],
    ['that wrote no report', null, 'the tests did not end: said'],
  ])('%s is reported as a setup error', (_, report, setupError) => {
    expect(readReport(report, '/copy', 'said')).toEqual({ passed: [], failed: [], setupError })
  })
})
