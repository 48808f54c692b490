import { describe, expect, it } from 'vitest'
import type { EventResponse } from '../../rigs/chaos/responses.js'
import type { Evidence, ActionResult, SettledEvent } from '../../rigs/chaos/evidence.js'
import { judge } from '../../rigs/chaos/oracles.js'
import { scenarios } from '../../rigs/chaos/scenarios.js'
import { response, committed, good, queued, settled } from './good-run.js'

const buildAction = (action: ActionResult['action'], options: Partial<ActionResult> = {}): ActionResult => ({
  action,
  events: 0,
  failure: null,
  ...options,
})
const judgeRun = (changes: Partial<Evidence>) => judge({ ...good, ...changes })
const without = <Value>(map: ReadonlyMap<string, Value>, id: string) => new Map([...map].filter(([key]) => key !== id))

/** Overrides the settlement of event a and keeps the other settlement. */
const overrideSettlementA = (changes: Partial<SettledEvent>) => [settled('a', changes), good.settled[1]!]
const [responseA, responseC, responseD] = good.responses as [EventResponse, EventResponse, EventResponse]

describe('the checks after a chaos run', () => {
  it('report statistics and no violations for a valid run', () => {
    expect(judge(good)).toEqual({
      violations: [],
      figures: {
        committed: 5,
        delivered: 4,
        duplicates: 1,
        lost: 0,
        outOfOrder: 0,
        stuck: 0,
        charged: 2,
        wronglyCharged: 0,
        failed: 1,
        effectsOutOfOrder: 0,
        keyBatches: 1,
        deadLetters: 1,
        consumerDiscards: 1,
        faultsInjected: 2,
        deadlocks: 0,
        unrelatedWrites: 1,
        unrelatedFailed: 0,
        exemptRetries: 1,
      },
    })
  })

  it('report a violation if a write failed while an unrelated bulk import was running', () => {
    expect(
      judge({ ...good, unrelatedWrites: [{ workload: 'bulk import', error: '55P03', exemptRetries: 0 }] }),
    ).toMatchObject({
      figures: { unrelatedFailed: 1 },
      violations: ['unrelated write failed beside a bulk import: 55P03'],
    })
  })

  it('report a violation if the run never tested a write during an unrelated transaction', () => {
    expect(judge({ ...good, unrelatedWrites: [] }).violations).toEqual(['no unrelated write was checked'])
  })

  it.each<[string, Partial<Evidence>, Record<string, number>, RegExp]>([
    ['a run that committed nothing', { committed: [] }, { committed: 0 }, /nothing was committed/],
    [
      'an event that reached only one of its two destinations',
      {
        delivered: without(good.delivered, 'c at topic'),
        recorded: without(good.recorded, 'c at topic'),
        messages: good.messages.filter(({ effect }) => effect !== 'c at topic '),
        applied: without(good.applied, 'c at topic '),
      },
      { lost: 1 },
      /lost: event c at topic never arrived/,
    ],
    [
      'a committed event that never arrived',
      { committed: [...good.committed, committed('e', 5, { destination: 'nowhere' })] },
      { lost: 1 },
      /lost: event e at nowhere/,
    ],
    [
      'a failed event that is recorded as delivered but never arrived',
      { recorded: new Map([...good.recorded, ['d at queue', 1]]) },
      {},
      /event d at queue is recorded as delivered 1 times/,
    ],
    [
      'a replay that is recorded as delivered but never arrived',
      { recorded: new Map([...good.recorded, ['b at queue', 2]]) },
      {},
      /event b at queue is recorded as delivered 2 times/,
    ],
    [
      'an event that arrived before an earlier event with the same key',
      { delivered: new Map([...good.delivered, ['b at queue', { firstSentMs: 1999, messages: 1 }]]) },
      { outOfOrder: 1 },
      /order: event b of key k at queue arrived before the earlier event a/,
    ],
    [
      'events from one transaction that arrived out of order',
      {
        committed: [
          committed('a', 2, { committedUs: 1000 }),
          committed('b', 1, { committedUs: 1000 }),
          ...good.committed.slice(2),
        ],
        delivered: new Map([...good.delivered, ['a at queue', { firstSentMs: 1999, messages: 2 }]]),
      },
      { outOfOrder: 1 },
      /order: event a of key k/,
    ],
    ...(['ready', 'waiting', 'parked', 'blocking', 'leased', 'inNoState', 'inTwoStates'] as const).map(
      (state): [string, Partial<Evidence>, Record<string, number>, RegExp] => [
        `events left in the queue with the state "${state}"`,
        { left: { ...good.left, [state]: 3 } },
        { stuck: 3 },
        new RegExp(`stuck: 3 ${state}`),
      ],
    ),
    [
      'a run in which no attempt counted toward maxAttempts',
      { settled: [], responses: [], failed: new Set(), abandoned: new Set(['d at queue']) },
      { charged: 0 },
      /no attempt was charged/,
    ],
    [
      'the delivery of a rolled-back event',
      {
        delivered: new Map([...good.delivered, ['x at queue', { firstSentMs: 1, messages: 1 }]]),
        messages: [...good.messages, queued('x at queue ')],
        applied: new Map([...good.applied, ['x at queue ', 1]]),
      },
      {},
      /rolled back, but seen: event x/,
    ],
    [
      'an event that is missing after a confirmed commit',
      { results: { ...good.results, committed: new Set(['a', 'y']) } },
      {},
      /told that event y is committed; it is not/,
    ],
    [
      'a committed event that was reported as rolled back',
      { results: { ...good.results, rolledBack: new Set(['a']) } },
      {},
      /told that event a is not committed; it is/,
    ],
    [
      'an event that was processed twice',
      { applied: new Map([...good.applied, ['a at queue ', 2]]) },
      {},
      /event a at queue {2}took effect 2 times/,
    ],
    [
      'an event that was both discarded and processed',
      { repairs: { ...good.repairs, skipped: new Set(['b at queue ']) } },
      {},
      /event b at queue {2}was discarded and took effect/,
    ],
    [
      'a processed event that is shown as failing',
      { repairs: { ...good.repairs, states: new Map([['b at queue', 'failing']]) } },
      {},
      /event b at queue is shown as failing instead of handled/,
    ],
    [
      'a reported discard that left no skip',
      { repairs: { ...good.repairs, states: new Map([['c at topic', 'handled']]), reopened: new Set(['a at queue']) } },
      {},
      /event c at topic was reported as discarded, but has no skip/,
    ],
    [
      'a delivered event that was never processed',
      { applied: without(good.applied, 'c at topic ') },
      {},
      /event c at topic {2}took effect 0 times/,
    ],
    [
      'a replayed event that the consumer did not process again',
      { applied: without(good.applied, 'a at queue r1') },
      {},
      /event a at queue r1 took effect 0 times/,
    ],
    [
      'an event that was processed without being delivered',
      { applied: new Map([...good.applied, ['d at queue ', 1]]) },
      {},
      /event d at queue {2}took effect without a delivery/,
    ],
    [
      'an event that failed before reaching maxAttempts',
      { settled: overrideSettlementA({ failed: true, charged: 1, attempts: 3 }) },
      {},
      /failed without a reason: event a at queue, InternalError, 3 attempts/,
    ],
    [
      'an event that was marked as failed for crashing relays (CrashedRelays)',
      { settled: overrideSettlementA({ failed: true, code: 'CrashedRelays' }), responses: [responseC, responseD] },
      {},
      /failed without a reason: event a at queue, CrashedRelays, 0 attempts/,
    ],
    [
      'a failed event without a record of any relay failing it',
      { settled: [good.settled[0]!] },
      {},
      /failed, and nobody failed it: event d at queue/,
    ],
    [
      'a FailedEvents gauge that differs from the count in the database',
      { gauges: [{ name: 'FailedEvents', gauge: 2, least: 1, most: 1 }] },
      {},
      /gauge FailedEvents is 2, the tables say 1/,
    ],
    [
      'a metric that counts more deliveries than occurred',
      { counts: [{ name: 'DeliveryLatency', counted: 4, happened: 3 }] },
      {},
      /metric DeliveryLatency adds up to 4, but it happened 3 times/,
    ],
    [
      'an operator action that failed with a SQL syntax error',
      { acts: [buildAction('release', { events: null, failure: 'SqlError: syntax error' })] },
      {},
      /operator: release failed: SqlError: syntax error/,
    ],
    [
      'an operator action that does not change its target event',
      { probes: [buildAction('send')] },
      {},
      /send changed 0 events, not 1/,
    ],
    [
      'an operator action that changes more than its target event',
      { probes: [buildAction('discard', { events: 2 })] },
      {},
      /discard changed 2 events/,
    ],
    ['a relay process that exited unexpectedly', { crashes: ['process-1 ended by itself'] }, {}, /ended by itself/],
    [
      'a run that never tested a batch with two messages with the same key',
      { keyBatches: 0 },
      { keyBatches: 0 },
      /no batch held two/,
    ],
    [
      'a run that never tested dead-lettering a message',
      { deadLetters: 0 },
      { deadLetters: 0 },
      /no consumer met this fault: dead letter/,
    ],
    [
      'a run that never tested a consumer crash',
      { consumerFaults: { ...good.consumerFaults, death: 0 } },
      {},
      /this fault: death/,
    ],
    ['a cleanup that deleted none of 20 expired events', { expired: 20, deleted: 0 }, {}, /deleted none of 20 events/],
  ])('report a violation for %s', (_, changes, expectedStats, violation) => {
    const verdict = judgeRun(changes)

    expect(verdict.violations.filter((line) => violation.test(line))).toHaveLength(1)
    expect(verdict.figures).toMatchObject(expectedStats)
  })

  it.each<[string, Partial<Evidence>]>([
    [
      'of a scheduled event',
      { committed: [committed('a', 1), committed('b', 2, { scheduled: true }), ...good.committed.slice(2)] },
    ],
    ['of an event without a key', { committed: good.committed.map((event) => ({ ...event, key: null })) }],
    ['of a rerouted event', { committed: [committed('a', 1, { rerouted: true }), ...good.committed.slice(1)] }],
    ['after an operator removed the earlier event', { abandoned: new Set(['a at queue']) }],
    ['after an operator released the earlier event', { released: new Set(['a']) }],
    [
      'after an event failed on a route that skips failures',
      {
        committed: [committed('a', 1, { skips: true }), ...good.committed.slice(1)],
        settled: overrideSettlementA({ failed: true, charged: 1, attempts: 4 }),
      },
    ],
  ])('allow out-of-order delivery %s', (_, changes) => {
    const early = new Map([...good.delivered, ['b at queue', { firstSentMs: 1000, messages: 1 }]])

    expect(judgeRun({ ...changes, delivered: early }).violations).toEqual([])
  })

  // Each message is written as its event ID and key, followed by ! if it was dead-lettered.
  it.each([
    ['accept messages processed in queue order', 'ak bk ck', 'a b c', []],
    ['report a message processed out of order', 'ak bk ck', 'a c b', ['c']],
    ['accept reordering across different keys', 'ak bl ck', 'b a c', []],
    ['accept a dead-lettered message that is processed last', 'ak! bk ck', 'b c a', []],
    ['report reordering of two messages that follow a dead-lettered message', 'ak! bk ck', 'c b a', ['c']],
    ['report reordering of two messages separated by a dead-lettered message', 'ak bk! ck', 'c a b', ['c']],
    ['accept a late duplicate', 'ak bk ak ck', 'a b c', []],
    ['report an overtaken message if only its duplicate was dead-lettered', 'ak bk ak! ck', 'b a c', ['b']],
    ["accept late processing of a dead-lettered message's duplicate", 'ak! bk ak ck', 'b a c', []],
  ])('%s at a FIFO consumer', (_, queue, effects, overtaking) => {
    const messages = queue.split(' ').map((message, sequenceNumber) => ({
      effect: `${message[0]} at queue `,
      fifo: { group: message[1]!, sequenceNumber },
      wasDead: message.endsWith('!'),
    }))
    const applied = new Map(effects.split(' ').map((id) => [`${id} at queue `, 1]))
    const { violations, figures } = judgeRun({ messages: messages.toReversed(), applied })

    expect(violations.map((line) => /^order: event (\w) .* took effect before/.exec(line)?.[1])).toEqual(overtaking)
    expect(figures.effectsOutOfOrder).toBe(overtaking.length)
  })

  it('accept an event that was skipped because its replay was processed first', () => {
    expect(judgeRun({ applied: without(good.applied, 'a at queue ') }).violations).toEqual([])
  })

  it('do not require a dead-lettered message in a scenario without consumer faults', () => {
    expect(judgeRun({ scenario: scenarios.destinations, deadLetters: 0 }).violations).toEqual([])
  })

  it('allow events with the same key to arrive out of order at different destinations', () => {
    const other = [committed('a', 1), committed('b', 2, { destination: 'topic' }), ...good.committed.slice(2)]
    const delivered = new Map([
      ...without(good.delivered, 'b at queue'),
      ['b at topic', { firstSentMs: 1, messages: 1 }],
    ])
    const moveToTopic = (label: string) => label.replace('b at queue', 'b at topic')
    const messages = good.messages.map(({ effect }) => queued(moveToTopic(effect)))
    const applied = new Map([...good.applied].map(([effect, times]) => [moveToTopic(effect), times]))
    const recorded = new Map([...good.recorded].map(([label, times]) => [moveToTopic(label), times]))

    expect(judgeRun({ committed: other, delivered, messages, applied, recorded }).violations).toEqual([])
  })

  it('do not report an event as lost if an operator removed it', () => {
    const committedToo = [...good.committed, committed('e', 5, { key: null })]

    expect(judgeRun({ committed: committedToo, abandoned: new Set(['e at queue']) }).violations).toEqual([])
  })

  it.each<[string, Partial<Evidence>]>([
    [
      'randomly chosen operator actions change no events',
      { acts: [buildAction('replay'), buildAction('replay', { events: null }), buildAction('replay')] },
    ],
    ['cleanup deleted only one of 20 expired events', { expired: 20, deleted: 1 }],
  ])('report no violation when %s', (_, changes) => {
    expect(judgeRun(changes).violations).toEqual([])
  })

  it.each<[string, Partial<SettledEvent>, Partial<EventResponse>]>([
    ['it is too large to send', { code: 'PayloadTooLarge' }, {}],
    ['its content was rejected', { code: 'MalformedDetail', charged: 1, attempts: 1 }, { code: 'MalformedDetail' }],
    ['it reached maxAttempts', { charged: 1, attempts: 4 }, {}],
  ])('report no violation if an event failed because %s', (_, failure, rejection) => {
    const failing = settled('d', { failed: true, ...failure })

    expect(
      judgeRun({ settled: [good.settled[0]!, failing], responses: [responseA, responseC, response('d', rejection)] })
        .violations,
    ).toEqual([])
  })
})
