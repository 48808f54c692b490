import { expect, it } from 'vitest'
import { tally } from '../../rigs/chaos/fan-out/ledger.js'
import { violationsOf } from '../../rigs/chaos/fan-out/violations.js'

it.each([
  ['keys that overtake each other', [1, 3, 0, 2], { lost: 0, outOfOrder: 0, duplicates: 0 }],
  ['a late duplicate', [0, 1, 2, 3, 0], { lost: 0, outOfOrder: 0, duplicates: 1 }],
  ['an early first arrival that is repeated in order', [2, 0, 1, 2, 3], { lost: 0, outOfOrder: 1, duplicates: 1 }],
  ['a loss beside a duplicate', [0, 1, 1, 2], { lost: 1, outOfOrder: 0, duplicates: 1 }],
])('the ledger of the fan-out run accounts for %s', (_, arrivals, expected) => {
  expect(tally(arrivals, { events: 4, keys: 2 })).toEqual(expected)
})

it('a fan-out run that killed no relay does not pass', () => {
  const run = { destinations: {}, crashes: [] }
  expect(violationsOf({ ...run, relaysKilled: 1 })).toEqual([])
  expect(violationsOf({ ...run, relaysKilled: 0 })).toEqual(['no relay was killed'])
})
