import { expect, test } from 'vitest'
import { percentile } from '../support/load/statistics.js'
import { checkGuarantees } from '../../bench/support/report.js'
import { interleave } from '../../bench/support/suite.js'

const result = { suite: 's', measure: 'a < b', unit: 'ms', value: 4, baseline: { name: 'peer', value: 2 } }

test('benchmark percentiles use the nearest-rank method', () => {
  const hundred = Array.from({ length: 100 }, (_, n) => 100 - n)

  expect(percentile(hundred, 0.5)).toBe(50)
  expect(percentile(hundred, 0.99)).toBe(99)
  expect(percentile([], 1)).toEqual(Number.NaN)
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

test('interleave alternates the order of benchmarks between rounds and returns each median', async () => {
  let turn = 0
  const run = () => Promise.resolve(++turn)
  const context = { rounds: 3, size: Number, atEnd: () => undefined, say: () => undefined }

  // The order is a b, b a, a b. So a gets turns 1, 4 and 5, and b gets turns 2, 3 and 6.
  expect(await interleave(context, { a: run, b: run })).toEqual({ a: 4, b: 3 })
})
