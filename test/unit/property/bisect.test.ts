import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { publishBisecting } from '../../../src/core/relay/bisect.js'
import type { PublishResult } from '../../../src/core/model/outcome.js'
import type { Message } from '../../../src/core/ports/index.js'

describe('bisecting a rejected batch', () => {
  it('fails exactly the invalid messages and delivers the rest once, in a bounded number of requests', async () => {
    await fc.assert(
      fc.property(fc.array(fc.boolean(), { maxLength: 12 }), async (poison) => {
        const messages = poison.map((_, index): Message<number> => ({ eventId: String(index), bytes: 1, entry: index }))
        const arrived: number[] = []
        let requests = 0
        const publish = (sent: readonly Message<number>[]): Promise<PublishResult> => {
          requests += 1
          if (sent.some(({ entry }) => poison[entry])) {
            return Promise.resolve({ kind: 'request-fault', code: 'InvalidBatchEntry', reason: 'no' })
          }
          arrived.push(...sent.map(({ entry }) => entry))
          return Promise.resolve({
            kind: 'answered',
            entries: sent.map(({ eventId }) => ({ kind: 'accepted', messageId: eventId })),
          })
        }

        const results = await publishBisecting({ publish }, messages)

        expect(results.map(({ kind }) => kind)).toEqual(poison.map((isPoison) => (isPoison ? 'refused' : 'accepted')))
        expect(arrived).toEqual(messages.map(({ entry }) => entry).filter((entry) => !poison[entry]))
        expect(requests).toBeLessThanOrEqual(Math.max(0, 2 * messages.length - 1))
      }),
    )
  })

  it('returns one result per message in input order, regardless of which request fails', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 10 }),
        fc.iterator(fc.nat(3), { minLength: Infinity }),
        async (count, replies) => {
          const messages = Array.from({ length: count }, (_, index): Message<number> => ({
            eventId: `${index}`,
            bytes: 1,
            entry: index,
          }))
          const confirmed = new Set<string>()
          let hasFailed = false
          const publish = (sent: readonly Message<number>[]): Promise<PublishResult> => {
            expect(hasFailed).toBe(false)

            const reply = replies.next().value as number
            if (reply === 0) {
              hasFailed = true
              return Promise.resolve({
                kind: 'destination-fault',
                fault: 'unclear',
                code: 'TimeoutError',
                reason: 'late',
              })
            }
            if (reply === 1) {
              return Promise.resolve({ kind: 'request-fault', code: 'TooLong', reason: 'no' })
            }
            for (const { eventId } of sent) {
              confirmed.add(eventId)
            }
            return Promise.resolve({
              kind: 'answered',
              entries: sent.map(({ eventId }) => ({ kind: 'accepted', messageId: eventId })),
            })
          }

          const results = await publishBisecting({ publish }, messages)

          expect(results.length).toBe(count)
          results.forEach((result, index) => {
            expect(result.kind === 'accepted').toBe(confirmed.has(`${index}`))
            if (result.kind === 'accepted') {
              expect(result.messageId).toBe(`${index}`)
            }
          })
        },
      ),
    )
  })
})
