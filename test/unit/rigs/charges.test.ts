import { describe, expect, it } from 'vitest'
import type { EventResponse } from '../../rigs/chaos/responses.js'
import type { Evidence, SettledEvent } from '../../rigs/chaos/evidence.js'
import { judge } from '../../rigs/chaos/oracles.js'
import { accepted, response, good, settled } from './good-run.js'

const judgeRun = (changes: Partial<Evidence>) => judge({ ...good, ...changes })

/** Overrides the settlement of event a and keeps the other settlement. */
const overrideSettlementA = (changes: Partial<SettledEvent>) => [settled('a', changes), good.settled[1]!]
const [responseA, responseC, responseD] = good.responses as [EventResponse, EventResponse, EventResponse]

describe("the chaos test's check of which attempts the relay counted toward maxAttempts (promise 6)", () => {
  it('reports no miscount for an uncounted first attempt after a request to the same destination failed', () => {
    const afterFailure = (destination: string, triedMs: number | null): number => {
      const failure = response('c', { destination, atMs: 1, kind: 'whole', code: null, besideAccepted: false })
      return judgeRun({ responses: [failure, ...good.responses], settled: overrideSettlementA({ triedMs }) }).figures
        .wronglyCharged
    }

    expect(afterFailure('queue', null)).toBe(0)
    expect(afterFailure('topic', null)).toBe(1)
    expect(afterFailure('queue', 2)).toBe(1)
  })

  it.each<[string, Partial<Evidence>, Record<string, number>, RegExp]>([
    [
      'an attempt was counted although the destination accepted no other event',
      { responses: [response('a', { besideAccepted: false }), responseD] },
      { wronglyCharged: 1 },
      /event a at queue was charged 1 for InternalError, and did not cause it/,
    ],
    [
      'an attempt was counted although the destination had accepted nothing since the event was claimed',
      {
        responses: [response('a', { atMs: 2500, kind: 'whole', code: null }), accepted('c'), responseD],
        settled: overrideSettlementA({ atMs: 2600, claimedMs: 2400, charged: 1, attempts: 1 }),
      },
      { wronglyCharged: 1 },
      /event a at queue was charged/,
    ],
    [
      'a retry was counted although the destination had accepted nothing since the previous attempt',
      {
        settled: [
          ...good.settled,
          settled('a', { atMs: 2000, claimedMs: 1900, triedMs: 1000, charged: 1, attempts: 2 }),
        ],
      },
      { wronglyCharged: 1, charged: 3 },
      /event a at queue was charged/,
    ],
    [
      'an attempt was counted although only another destination accepted events',
      { responses: [responseA, accepted('c', { destination: 'topic' }), responseD] },
      { wronglyCharged: 1 },
      /event a at queue was charged/,
    ],
    [
      'a throttled attempt was counted',
      {
        settled: overrideSettlementA({ charged: 1, attempts: 1, code: 'RequestThrottled' }),
        responses: [response('a', { code: 'RequestThrottled' }), responseC, responseD],
      },
      { wronglyCharged: 1 },
      /event a at queue was charged/,
    ],
    [
      'an attempt was counted for an oversized event that was never sent',
      { settled: overrideSettlementA({ failed: true, charged: 1, attempts: 1, code: 'PayloadTooLarge' }) },
      { wronglyCharged: 1 },
      /event a at queue was charged/,
    ],
    [
      'an attempt that timed out was counted',
      {
        settled: [
          ...good.settled,
          settled('a', { atMs: 3000, claimedMs: 2900, triedMs: 1000, code: 'TimeoutError', charged: 1 }),
        ],
      },
      { wronglyCharged: 1 },
      /event a at queue was charged 1 for TimeoutError/,
    ],
    [
      'a rejection was not counted although another event in the batch was accepted',
      { settled: overrideSettlementA({}) },
      { wronglyCharged: 1 },
      /event a at queue was not charged for InternalError, though it caused it/,
    ],
    [
      'an attempt was not counted although the response omitted the event and accepted another',
      {
        settled: overrideSettlementA({ code: 'UnknownEntry' }),
        responses: [response('a', { kind: 'missing', code: 'UnknownEntry' }), responseC, responseD],
      },
      { wronglyCharged: 1 },
      /event a at queue was not charged/,
    ],
    [
      'a failed retry was not counted although another event had been delivered since the previous attempt',
      {
        settled: [
          ...good.settled,
          settled('a', { atMs: 3000, claimedMs: 2900, triedMs: 1000, code: 'ServiceUnavailable' }),
        ],
        responses: [...good.responses, accepted('b', { atMs: 1995 })],
      },
      { wronglyCharged: 1 },
      /event a at queue was not charged for ServiceUnavailable/,
    ],
    [
      'a rejection for invalid content was not counted',
      { settled: [good.settled[0]!, settled('d', { failed: true, code: 'InvalidMessageContents' })] },
      { wronglyCharged: 1 },
      /event d at queue was not charged/,
    ],
    [
      'one attempt was counted twice',
      { settled: overrideSettlementA({ charged: 2, attempts: 2 }) },
      { wronglyCharged: 1 },
      /event a at queue was charged 2/,
    ],
  ])('reports a miscount if %s', (_, changes, expectedStats, violation) => {
    const verdict = judgeRun(changes)

    expect(verdict.violations.filter((line) => violation.test(line))).toHaveLength(1)
    expect(verdict.figures).toMatchObject(expectedStats)
  })

  it("reports no miscount if the relay could have recorded either a rejection that counts or one that doesn't", () => {
    const responses = [...good.responses, response('a', { atMs: 950, besideAccepted: false })]

    expect(judgeRun({ responses }).figures.wronglyCharged).toBe(0)
    expect(judgeRun({ responses, settled: overrideSettlementA({}) }).figures.wronglyCharged).toBe(0)
  })

  it('lets the relay count a rejection or not if another request was accepted at about the same time', () => {
    const responses = [response('a', { besideAccepted: false }), accepted('c', { atMs: 950 }), responseD]

    for (const charged of [0, 1]) {
      expect(judgeRun({ responses, settled: overrideSettlementA({ charged }) }).figures.wronglyCharged).toBe(0)
    }
  })
})
