import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { mutants } from '../rigs/mutants/list.js'
import { mutated, projectOf, withTwin, type Killer } from '../rigs/mutants/mutant.js'
import { mutantsOfPostgres } from '../rigs/mutants/of-postgres.js'
import { isAssertion, readReport } from '../rigs/mutants/test-run.js'

/** What must be in the list, whatever else is: a break for each promise about delivery that code can break. */
const REQUIRED = [
  ...['one-destination-of-a-route', 'watermark', 'skip-an-event-whose-row-is-missing', 'claim-beside-its-own-repeat'], // 1 and 2
  ...['swallow-an-ambiguous-commit', 'retry-an-insert-with-a-new-id', 'skip-the-read-committed-check'],
  ...['pass-an-earlier-event-of-the-key', 'seq-without-the-lock-of-its-key', 'wake-nobody'], // 3
  ...['two-events-of-a-key-in-one-request', 'go-on-behind-a-refusal', 'destination-locks-in-another-order'],
  ...['ignore-failed-entry-count', 'unknown-entry-is-success', 'ignore-lost-events'], // 4
  ...[
    'settle-without-the-lease',
    'claim-without-the-destination-lock',
    'claim-what-is-leased',
    'no-lease-check-before-a-request',
  ], // 5
  ...['charge-on-throttle', 'charge-an-outage', 'charge-when-an-outage-begins', 'never-charge'], // 6
  ...['retry-without-delay', 'claim-from-a-paused-destination', 'try-a-destination-with-everything'], // 7 and 9
  ...['suspects-beside-others', 'suspects-together', 'count-a-failover-as-a-crash'],
  ...['cleanup-without-the-undelivered-check'], // 13
  ...[
    'act-on-what-a-relay-holds',
    'act-without-a-second-look',
    'forget-what-an-act-did',
    'replay-without-a-new-deduplication-id',
  ], // 14
  'backlog-age-from-created-at', // 15
]

/** The text of a test file, and of the shared suites that it imports. */
function testsOf(file: string): string {
  const text = readFileSync(file, 'utf8')
  const suites = [...text.matchAll(/from '(\.[^']*-contract)\.js'/g)].map(([, name]) =>
    path.join(path.dirname(file), `${name}.ts`),
  )
  return [text, ...suites.map(testsOf)].join('\n')
}

describe('the list of mutants', () => {
  it('has every break that must be in it, under a name of its own', () => {
    const names = mutants.map(({ name }) => name)
    expect(names).toEqual(expect.arrayContaining(REQUIRED))
    expect(new Set(names).size).toBe(names.length)
  })

  it.each(mutants)('$name can be applied: its text is in $file exactly once, and changes it', (mutant) => {
    const source = readFileSync(mutant.file, 'utf8')
    expect(mutated(mutant, source)).not.toBe(source)
  })

  it.each(mutants)('$name has killers that exist', (mutant) => {
    const { killers } = mutant
    expect(killers.length).toBeGreaterThan(0)
    for (const { file, test } of killers) {
      expect(existsSync(file), file).toBe(true)
      expect(readFileSync('vitest.config.ts', 'utf8')).toContain(`'${projectOf(mutant, { file, test })}'`)
      expect(testsOf(file)).toContain(test)
    }
  })

  it("has a MySQL twin for each mutant of PostgreSQL's store, unless of-postgres.ts lists it", () => {
    const ofStore = mutants.filter(
      (mutant) => mutant.file.startsWith('src/store/postgres/') && !mutantsOfPostgres.includes(mutant),
    )
    const withoutTwin = ofStore.filter(({ mysql }) => mysql?.file.startsWith('src/store/mysql/') !== true)
    expect(withoutTwin.map(({ name }) => name)).toEqual([])
  })

  it('runs the same killers for a twin in the project "mysql", and applies only its own change', () => {
    const killer = { file: 'test/db/queue/order.test.ts', test: 't' }
    const mysql = { file: 'src/store/mysql/functions/take.sql', find: 'a', replace: 'b' }
    const change = { file: 'src/store/postgres/functions/take.sql', find: 'c', replace: '', also: { find: 'd', replace: '' } }
    const both = withTwin({ name: 'm', breaks: 'order', killers: [killer], ...change, mysql })
    expect(both[1]).toEqual({ name: 'm-on-mysql', breaks: 'order', killers: [killer], ...mysql })
    expect(both.map((mutant) => projectOf(mutant, killer))).toEqual(['postgres', 'mysql'])
  })

  it('refuses a text that is not there, or there twice', () => {
    const mutant = { name: 'm', breaks: '', file: 'f.ts', find: 'a', replace: '$&b', killers: [] }
    expect(mutated(mutant, 'xay')).toBe('x$&by')
    expect(() => mutated(mutant, 'xyz')).toThrow('mutant m: f.ts has its text 0 times; allowed: exactly once: a')
    expect(() => mutated(mutant, 'a a')).toThrow('has its text 2 times')
    const both = { ...mutant, also: { find: 'y', replace: 'z' } }
    expect(mutated(both, 'xay')).toBe('x$&bz')
    expect(() => mutated(both, 'xa')).toThrow('has its text 0 times; allowed: exactly once: y')
  })
})

describe('a run of the killers', () => {
  const suite = (...assertionResults: readonly object[]) =>
    JSON.stringify({
      testResults: [{ name: '/copy/test/unit/a.test.ts', status: 'failed', message: 'no such column', assertionResults }],
    })
  const test = (status: string, ...failureMessages: readonly string[]) => ({ fullName: 'does it', status, failureMessages })
  const killer: Killer = { file: 'test/unit/a.test.ts', test: 'does it' }

  it('tells a failing assertion from a timeout or an error of another kind', () => {
    const run = readReport(suite(test('failed', 'AssertionError: expected 1 to be 2')), '/copy', '')
    expect(run).toMatchObject({ passed: [], failed: [killer], hindrance: null })
    expect(run.failed.map(isAssertion)).toEqual([true])
    const rejecting = readReport(suite(test('failed', "Error: promise resolved '1' instead of rejecting")), '/copy', '')
    expect(rejecting.failed.map(isAssertion)).toEqual([true])
    const broken = readReport(suite(test('failed', 'error: column "x" does not exist')), '/copy', '')
    expect(broken.failed.map(isAssertion)).toEqual([false])
  })

  it.each([
    ['of which no test could run', suite(), 'test/unit/a.test.ts: no such column'],
    ['that chose no test', suite(test('skipped')), 'test/unit/a.test.ts: no such column'],
    ['that found no file', JSON.stringify({ testResults: [] }), 'no test ran: said'],
    ['that left no report', null, 'the tests did not end: said'],
  ])('%s proves nothing', (_, report, hindrance) => {
    expect(readReport(report, '/copy', 'said')).toEqual({ passed: [], failed: [], hindrance })
  })
})
