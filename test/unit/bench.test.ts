import { expect, test } from 'vitest'
import { renderChart } from '../../bench/support/chart.js'
import { percentile } from '../../bench/support/statistics.js'
import { formatResultsTable, checkGuarantees } from '../../bench/support/report.js'
import { interleave } from '../../bench/support/suite.js'

const result = { suite: 's', measure: 'a < b', unit: 'ms', value: 4, baseline: { name: 'peer', value: 2 } }

test('benchmark percentiles use the nearest-rank method', () => {
  const hundred = Array.from({ length: 100 }, (_, n) => 100 - n)

  expect(percentile(hundred, 0.5)).toBe(50)
  expect(percentile(hundred, 0.99)).toBe(99)
  expect(percentile([], 1)).toEqual(Number.NaN)
})

test.each([
  ['does not show MISSED if the ratio to the baseline equals target.atLeast', { target: { atLeast: 2 } }, false],
  ['shows MISSED if the ratio to the baseline is below target.atLeast', { target: { atLeast: 3 } }, true],
  ['does not show MISSED if the ratio to the baseline equals target.atMost', { target: { atMost: 2 } }, false],
  [
    'shows MISSED if a result without a baseline exceeds target.atMost',
    { target: { atMost: 2 }, baseline: undefined },
    true,
  ],
  ['shows MISSED if the result is NaN', { target: { atMost: 2 }, value: Number.NaN }, true],
])('the benchmark table %s', (_, change, isMissed) => {
  expect(formatResultsTable([{ ...result, ...change }]).includes('MISSED')).toBe(isMissed)
})

test.each([
  ['above its limit', 5],
  ['NaN', Number.NaN],
])('checkGuarantees throws if a benchmark result that is marked isGuarantee is %s', (_, value) => {
  const guarantee = { ...result, value, target: { atMost: 2 }, isGuarantee: true }

  expect(() => checkGuarantees([result, guarantee])).toThrow(/a guarantee is broken.*a < b/s)
})

test('checkGuarantees ignores a missed benchmark target that is not marked isGuarantee', () => {
  const guarantee = { ...result, target: { atMost: 2 }, isGuarantee: true }
  const speed = { ...result, target: { atLeast: 3 } }

  expect(() => checkGuarantees([guarantee, speed])).not.toThrow()
})

test('the benchmark chart shows competing tools but omits other baselines', () => {
  const withPeer = (name: string, value: number) => ({ ...result, baseline: { name, value, isPeer: true } })
  const chart = renderChart([
    withPeer('slow', 2),
    withPeer('fast', 8),
    { ...result, baseline: { name: 'an old release', value: 1 } },
  ])

  expect(chart).toMatch(/a &lt; b.*>fast<.*width="440".*>Outbox Relay<.*width="220".*>slow<.*width="110"/s)
  expect(chart).not.toContain('an old release')
})

test('interleave alternates the order of benchmarks between rounds and returns each median', async () => {
  let turn = 0
  const run = () => Promise.resolve(++turn)
  const context = { rounds: 3, size: Number, atEnd: () => undefined, say: () => undefined }

  // The order is a b, b a, a b. So a gets turns 1, 4 and 5, and b gets turns 2, 3 and 6.
  expect(await interleave(context, { a: run, b: run })).toEqual({ a: 4, b: 3 })
})
