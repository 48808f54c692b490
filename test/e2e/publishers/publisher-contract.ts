import { describe, expect, it as vitestIt } from 'vitest'
import type { MessageFormat, OutboundEvent } from '../../../src/core/model/event.js'
import type { Message, Publisher } from '../../../src/core/ports/index.js'
import { Batch } from '../../../src/core/relay/batching.js'
import { publishBisecting, type MessageResult } from '../../../src/core/relay/bisect.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

/** A message as a consumer receives it. */
export interface Arrival {
  readonly eventId: string
  /** The received message body. */
  readonly text: string
}

/** A new, empty destination. Use `onTestFinished` to release what it opens. */
export interface PublisherSubject {
  /** True if the protocol forbids U+FFFE and U+FFFF, which arrive as JSON escapes. */
  readonly escapesNoncharacters?: boolean
  /** True if there's no broker to assign IDs, so all messages have the same ID. */
  readonly hasNoMessageIds?: boolean
  publisher(format?: MessageFormat): Publisher
  /** Returns the messages received since the last call. */
  arrived(): Promise<readonly Arrival[]>
  /** Runs `use` while no request reaches the destination. */
  whileUnreachable(use: () => Promise<void>): Promise<void>
  /**
   * Runs `use` while messages arrive but the connection breaks before the response. The publisher is already connected.
   */
  whileLosingReplies(use: () => Promise<void>): Promise<void>
}

/**
 * Tests the guarantees that apply to every publisher, regardless of protocol.
 *
 * @param open - receives a name that no other test of this suite uses
 * @param differences - the reason why an emulator fails a test, by test name. Such a test must fail.
 */
export function publisherContract(
  name: string,
  open: (id: string) => Promise<PublisherSubject>,
  differences: Readonly<Record<string, string>> = {},
): void {
  const it = (title: string, test: () => Promise<void>): void => {
    const difference = differences[title]
    const register = difference === undefined ? vitestIt : vitestIt.fails
    register(difference === undefined ? title : `${title}: expected to fail on this emulator, ${difference}`, test)
  }

  let subjectCount = 0
  const createSubject = (): Promise<PublisherSubject> => open(`conformance-${subjectCount++}`)

  /** Returns a small request for a publisher that already delivered an event. */
  async function setUpConnectedPublisher(count: number): Promise<{
    subject: PublisherSubject
    events: OutboundEvent[]
    send: () => Promise<readonly MessageResult[]>
  }> {
    const subject = await createSubject()
    const publisher = subject.publisher()
    await publisher.publish(prepareAll(publisher, [outboundEvent()]))
    expect(await subject.arrived()).toHaveLength(1)

    const events = buildNumberedEvents(Math.min(count, publisher.limits.maxEntries))
    return { subject, events, send: () => publishBisecting(publisher, prepareAll(publisher, events)) }
  }

  describe(`the publisher for ${name}`, () => {
    it("delivers a full batch in one request and returns the broker's ID for each entry", async () => {
      const subject = await createSubject()
      const publisher = subject.publisher()
      const events = buildNumberedEvents(publisher.limits.maxEntries)

      const result = await publisher.publish(prepareAll(publisher, events))
      const entries = result.kind === 'answered' ? result.entries : []

      expect(kinds(entries)).toEqual(events.map(() => 'accepted'))
      expect(new Set(entries.map((entry) => entry.kind === 'accepted' && entry.messageId)).size).toBe(
        subject.hasNoMessageIds === true ? 1 : events.length,
      )
      expect(getSortedArrivalIds(await subject.arrived())).toEqual(ids(events))
    })

    it('packs messages of any size into requests within the size limit', async () => {
      const subject = await createSubject()
      const publisher = subject.publisher()
      const { maxBytes } = publisher.limits

      const smallSizes = Array.from(
        { length: 25 },
        (_, index) => Math.floor((index * maxBytes) / 26) % Math.floor(maxBytes / 3),
      )
      const sizes = [...smallSizes, Math.floor(maxBytes * 0.9), 1, Math.floor(maxBytes * 0.99)]
      const events = sizes.map((size, index) =>
        outboundEvent({ id: `event-${index}`, payload: JSON.stringify('é'.repeat(size / 2)) }),
      )

      const queue = prepareAll(publisher, events)
      while (queue.length > 0) {
        const batch = new Batch(publisher.limits)
        while (queue[0] !== undefined && batch.add(outboundEvent(), queue[0])) {
          queue.shift()
        }
        const result = await publisher.publish(batch.messages)
        expect(result.kind === 'answered' ? kinds(result.entries) : result).toEqual(
          batch.messages.map(() => 'accepted'),
        )
      }

      expect(getSortedArrivalIds(await subject.arrived())).toEqual(ids(events))
    })

    it('changes only forbidden characters in a raw or CloudEvents payload', async () => {
      const subject = await createSubject()
      const payload =
        '{ "z":1, "a":9007199254740993,\t"a":1.10, "escaped":"\\u0041", "pair":"😀", "forbidden":"\uFFFE\uFFFF" }'
      const expectedPayload =
        subject.escapesNoncharacters !== true ? payload : payload.replace('\uFFFE\uFFFF', '\\ufffe\\uffff')

      for (const [format, extractPayload] of [
        ['raw', (body: string) => body],
        ['cloudevents', (body: string) => body.slice(body.indexOf('"data":') + '"data":'.length, -1)],
      ] as const) {
        const publisher = subject.publisher(format)
        await publisher.publish(prepareAll(publisher, [outboundEvent({ payload })]))
        const [arrival] = await subject.arrived()
        expect(extractPayload(arrival!.text)).toBe(expectedPayload)
      }
    })

    it('keeps the event ID on a retry in the raw and CloudEvents formats', async () => {
      const subject = await createSubject()
      for (const format of ['raw', 'cloudevents'] as const) {
        const publisher = subject.publisher(format)
        for (const repeat of [0, 1]) {
          await publisher.publish(prepareAll(publisher, [outboundEvent({ id: 'event-1', countedAttempts: repeat })]))
          expect(await subject.arrived()).toMatchObject([{ eventId: 'event-1' }])
        }
      }
    })

    it('reports a temporary failure while the destination is unreachable and delivers after it recovers', async () => {
      const { subject, events, send } = await setUpConnectedPublisher(2)

      await subject.whileUnreachable(async () => {
        expect(await send()).toMatchObject(events.map(() => ({ fault: 'busy' })))
      })
      expect(await subject.arrived()).toEqual([])

      expect(kinds(await send())).toEqual(events.map(() => 'accepted'))
      expect(getSortedArrivalIds(await subject.arrived())).toEqual(ids(events))
    })

    it('reports a temporary failure if the message arrives but the response is lost', async () => {
      // A broker that confirms messages one by one could confirm the first of two before the connection breaks.
      const { subject, events, send } = await setUpConnectedPublisher(1)

      await subject.whileLosingReplies(async () => {
        expect(await send()).toMatchObject(events.map(() => ({ fault: 'busy' })))
      })

      expect(getSortedArrivalIds(await subject.arrived())).toEqual(ids(events))
    })

    it('rejects a message that exceeds the size limit before sending it', async () => {
      const publisher = (await createSubject()).publisher()
      const payload = JSON.stringify('x'.repeat(publisher.limits.maxBytes))
      expect(publisher.prepare(outboundEvent({ payload }))).toMatchObject({ ok: false, code: 'TooLarge' })
    })
  })
}

export const buildNumberedEvents = (count: number): OutboundEvent[] =>
  Array.from({ length: count }, (_, index) => outboundEvent({ id: `event-${index}` }))
export const ids = (events: readonly OutboundEvent[]): string[] => events.map(({ id }) => id).sort()
export const getSortedArrivalIds = (arrivals: readonly Arrival[]): string[] =>
  arrivals.map(({ eventId }) => eventId).sort()
export const kinds = (results: readonly MessageResult[]): string[] => results.map(({ kind }) => kind)

export function prepareAll(publisher: Publisher, events: readonly OutboundEvent[]): Message[] {
  return events.map((event) => {
    const preparation = publisher.prepare(event)
    if (!preparation.ok) {
      throw new Error(preparation.reason)
    }
    return preparation.message
  })
}
