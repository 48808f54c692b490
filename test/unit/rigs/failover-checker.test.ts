import { describe, expect, it } from 'vitest'
import { checkEvidence, type FailoverEvidence } from '../../rigs/failover/checker.js'
import { Arrivals } from '../../support/deliveries/judge.js'

/** `a1` committed before `a2`, although its row was inserted later. */
const committed = [
  { id: 'a2', key: 'a', committedUs: 20, nr: 1 },
  { id: 'a1', key: 'a', committedUs: 10, nr: 2 },
  { id: 'b1', key: 'b', committedUs: 30, nr: 3 },
]

interface Run extends Partial<FailoverEvidence> {
  readonly messages?: readonly string[]
  readonly effects?: readonly string[]
}

function check({ messages = ['a1', 'a2', 'b1'], effects = ['a1', 'a2', 'b1'], ...overrides }: Run) {
  const arrivals = new Arrivals()
  for (const id of messages) {
    arrivals.record(id, 'out')
  }

  return checkEvidence({
    committed,
    results: { committed: new Set(['a1', 'a2']), rolledBack: new Set(['c1']) },
    arrivals,
    receivedIds: new Set(messages),
    applied: new Map(effects.map((id) => [`${id} at out `, effects.filter((other) => other === id).length])),
    failedIds: [],
    queued: 0,
    crashes: [],
    ...overrides,
  })
}

describe('the failover checker', () => {
  it('accepts duplicates, and keys that overtake each other', () => {
    const result = check({ messages: ['b1', 'a1', 'a2', 'a1'] })

    expect(result.violations).toEqual([])
    expect(result.lines).toEqual(['3 events, 0 lost, 0 out of order, 1 duplicates'])
  })

  it.each<[string, Run, RegExp]>([
    ['a lost message', { messages: ['a1', 'b1'] }, /^lost: event a2 /],
    ['two swapped messages', { messages: ['a2', 'a1', 'a2', 'b1'] }, /^out of order: event a2 /],
    ['a message that was never committed', { messages: ['a1', 'a2', 'b1', 'c1'] }, /^uncommitted: event c1 /],
    ['a confirmed commit that the database lost', { committed: committed.slice(1) }, /^lost: the commit of event a2 /],
    [
      'an event from a transaction that rolled back',
      { results: { committed: new Set(), rolledBack: new Set(['b1']) } },
      /^rolled back: event b1 /,
    ],
    ['a missing effect', { effects: ['a1', 'a2'] }, /^inbox: lost: event b1 /],
    ['two swapped effects', { effects: ['a2', 'a1', 'b1'] }, /^inbox: out of order: event a2 /],
    ['a repeated effect', { effects: ['a1', 'a2', 'b1', 'a1'] }, /^inbox: event a1 took effect 2 times/],
    ['a failed event', { failedIds: ['a1'] }, /^failed: event a1 /],
    ['an event that stays in the queue', { queued: 1 }, /^stuck: /],
    ['a relay that crashed', { crashes: ['process-1 ended by itself'] }, /^process-1 ended/],
    ['a run without events', { committed: [] }, /^no event was committed/],
  ])('reports %s', (_, run, violation) => {
    expect(check(run).violations).toContainEqual(expect.stringMatching(violation))
  })
})
