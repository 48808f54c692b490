import { expect, it } from 'vitest'
import { withTools } from '../../../scripts/support/cleanup.js'
import { findFanOutViolations } from '../../rigs/chaos/fan-out/rig.js'
import { Arrivals, coveredMs, judgeDeliveries } from '../../support/deliveries/judge.js'
import { DeliverySink } from '../../support/deliveries/sink.js'

// oracles.test.ts covers the judge's exemptions.

it.each([
  ['accepts reordering across different keys', [1, 3, 0, 2], { lost: 0, outOfOrder: 0, duplicates: 0 }],
  [
    'counts a late duplicate as a duplicate but not as out of order',
    [0, 1, 2, 3, 0],
    { lost: 0, outOfOrder: 0, duplicates: 1 },
  ],
  [
    'counts an early event as out of order even if it is redelivered in order',
    [2, 0, 1, 2, 3],
    { lost: 0, outOfOrder: 1, duplicates: 1 },
  ],
  [
    'reports a lost event even if a duplicate makes the total match',
    [0, 1, 1, 2],
    { lost: 1, outOfOrder: 0, duplicates: 1 },
  ],
])("the test rigs' delivery checker %s", async (_, numbers, expected) => {
  const arrivals = new Arrivals()
  for (const number of numbers) {
    arrivals.record(String(number), 'queue', 0)
  }
  const entries = ['0', '1', '2', '3'].map((id, n) => ({
    id,
    destination: 'queue',
    key: `${n % 2}`,
    arrival: arrivals.of(id, 'queue'),
  }))

  const { figures, violations } = judgeDeliveries(entries)
  expect(figures).toEqual({ committed: 4, ...expected })
  expect(violations).toHaveLength(expected.lost + expected.outOfOrder)

  const sink = new DeliverySink(4, 2)
  await withTools('sink', async (tools) => {
    await fetch(await sink.listen(tools), { method: 'POST', body: numbers.map((number) => `event#${number}`).join() })
  })
  expect(sink.judge().figures).toEqual(figures)
})

it.each([
  ['reports an event that took 3 s', {}, [], 1],
  ['allows 3 s if a period of permitted delay began within the first second', {}, [{ fromMs: 500, toMs: 2500 }], 0],
  [
    'reports 3 s if a period of permitted delay began only after the first second',
    {},
    [{ fromMs: 1500, toMs: 2500 }],
    1,
  ],
  ['allows 3 s if the test machine stalled for 2.5 s', { uncounted: [{ fromMs: 0, toMs: 2500 }] }, [], 0],
])("with a 1 s latency limit, the test rigs' delivery checker %s", (_, options, excuses, waitedTooLong) => {
  const arrival = { rank: 0, firstMs: 3000, lastMs: 3000, count: 1 }
  const entry = {
    id: '1',
    destination: 'queue',
    key: null,
    arrival,
    limit: { committedMs: 0, allowedMs: 1000, excuses },
  }

  expect(judgeDeliveries([entry], options).waits).toMatchObject({ judged: 1, waitedTooLong })
})

it('coveredMs counts overlapping intervals once and ignores time outside the range', () => {
  const parts = [
    [50, 500],
    [0, 20],
    [12, 15],
    [18, 30],
    [600, 700],
  ].map(([fromMs = 0, toMs = 0]) => ({ fromMs, toMs }))

  // The covered intervals are 10 to 30 and 50 to 100.
  expect(coveredMs({ fromMs: 10, toMs: 100 }, parts)).toBe(70)
})

it('the fan-out crash test reports a violation if no relay was killed', () => {
  const run = { destinations: {}, crashes: [] }

  expect(findFanOutViolations({ ...run, relaysKilled: 1 })).toEqual([])
  expect(findFanOutViolations({ ...run, relaysKilled: 0 })).toEqual(['no relay was killed'])
})
