import type { Message } from '@aws-sdk/client-sqs'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import {
  PAYLOAD_DESTINATIONS,
  type PayloadDestination,
  asSent,
  buildSizedHeaders,
  buildSizedPayload,
  type Alphabet,
} from '../support/relay/payloads.js'
import {
  startPayloadStack,
  type EventState,
  type PayloadStack,
  type SizedEvents,
} from '../support/local-stack/payload-stack.js'

/**
 * Covers the inline limit for claims (48,000), the Data API row limit, the SNS limit and the largest supported size.
 */
const SIZES = [1, 47_999, 48_000, 48_001, 65_536, 262_144, 1_000_000]
const ALPHABETS = ['ascii', 'four-byte'] as const
/** The allowance for the envelope, including 8 kB of headers. No tested size is this close below a limit. */
const ENVELOPE_BYTES = 20_000

/**
 * The number of events for sizes up to 65,536 bytes. By default, all payloads total 22 MB, including the larger sizes.
 * Setting it to 30,000 produces 500 events for each larger size.
 */
const EVENT_COUNT = Number(process.env['OUTBOX_PAYLOAD_EVENTS'] ?? 100)
/** At least one event per alphabet and destination. */
const LARGE_EVENT_COUNT = Math.max(2 * PAYLOAD_DESTINATIONS.length, Math.floor(EVENT_COUNT / 60))

interface Case extends SizedEvents {
  readonly bytes: number
}

const buildCase = (bytes: number, alphabet: Alphabet, count: number, headers?: string): Case => ({
  type: `Sized.${bytes}.${alphabet}`,
  payload: buildSizedPayload(bytes, alphabet),
  bytes,
  count,
  ...(headers === undefined ? {} : { headers }),
})

const fits = ({ maxBytes }: PayloadDestination, bytes: number) => bytes <= maxBytes - ENVELOPE_BYTES

describe('payload size limits', () => {
  let outbox: PayloadStack
  beforeAll(async () => {
    outbox = await startPayloadStack()
  })
  beforeEach(() => outbox.clear())
  afterAll(() => outbox.stop())

  /** Checks that every event either arrived unchanged or failed with an error that states the limit. */
  async function verify(cases: readonly Case[]): Promise<void> {
    const states = await outbox.states()
    for (const [index, destination] of PAYLOAD_DESTINATIONS.entries()) {
      const expected: Record<string, number> = {}
      for (const testCase of cases) {
        const share = Math.max(0, Math.ceil((testCase.count - index) / PAYLOAD_DESTINATIONS.length))
        if (share > 0 && fits(destination, testCase.bytes)) {
          expected[testCase.type] = share
        }

        const failedStates = states.filter(
          ({ type, destination: to, status }) =>
            type === testCase.type && to === destination.name && status === 'failed',
        )
        expect([testCase.type, destination.name, failedStates.length]).toEqual([
          testCase.type,
          destination.name,
          fits(destination, testCase.bytes) ? 0 : share,
        ])
        for (const state of failedStates) {
          expect(state).toEqual(buildTooLargeState(destination))
        }
      }

      const messages = await outbox.take(destination)
      expect(tally(messages.map((message) => parseEventType(destination, message)))).toEqual(expected)

      const byType = new Map(cases.map((testCase) => [testCase.type, testCase]))
      const corruptedMessages = messages.filter(
        (message) => !isVerbatim(destination, message, byType.get(parseEventType(destination, message))!),
      )
      expect(corruptedMessages.map((message) => parseEventType(destination, message))).toEqual([])
    }
  }

  describe('an event sent on its own', () => {
    it.each(
      SIZES.flatMap((bytes) =>
        bytes === 1 ? [[bytes, 'ascii'] as const] : ALPHABETS.map((alphabet) => [bytes, alphabet] as const),
      ),
    )(
      "arrives unchanged unless it exceeds the destination's limit (%i-byte payload of %s characters)",
      async (bytes, alphabet) => {
        const testCase = buildCase(bytes, alphabet, PAYLOAD_DESTINATIONS.length)
        await outbox.write([testCase])

        expect(await outbox.relay()).toEqual({ errors: [], oversizeClaims: 0 })
        await verify([testCase])
      },
    )
  })

  describe('events sent in bulk with 8 kB of headers, between small ordered events', () => {
    it.each([
      [`${EVENT_COUNT} events of 1 byte`, [[1, EVENT_COUNT]]],
      [
        `${EVENT_COUNT} events of 47,999 to 48,001 bytes`,
        [
          [47_999, EVENT_COUNT / 3],
          [48_000, EVENT_COUNT / 3],
          [48_001, EVENT_COUNT / 3],
        ],
      ],
      [`${EVENT_COUNT} events of 65,536 bytes`, [[65_536, EVENT_COUNT]]],
      [
        `${LARGE_EVENT_COUNT} events of 262,144 and ${LARGE_EVENT_COUNT} of 1,000,000 bytes`,
        [
          [262_144, LARGE_EVENT_COUNT],
          [1_000_000, LARGE_EVENT_COUNT],
        ],
      ],
    ] as [string, [number, number][]][])(
      "arrive unchanged unless they exceed the destination's limit, without blocking the small events (%s)",
      async (_, sizes) => {
        const headers = buildSizedHeaders(8192)
        const largeCases = sizes.flatMap(([bytes, count]) => {
          const alphabets = bytes === 1 ? (['ascii'] as const) : ALPHABETS
          return alphabets.map((alphabet) => buildCase(bytes, alphabet, Math.ceil(count / alphabets.length), headers))
        })

        const buildSmallCase = (type: string): Case => ({
          type,
          payload: '{"small":true}',
          bytes: 14,
          count: 50,
          orderingKey: 'key-',
        })
        const cases = [buildSmallCase('Small.before'), ...largeCases, buildSmallCase('Small.after')]

        await outbox.write(cases)
        expect(await outbox.relay()).toEqual({ errors: [], oversizeClaims: 0 })
        await verify(cases)
        // With 30,000 events, the largest sizes total 630 MB and take 2 minutes.
      },
      600_000,
    )
  })

  describe.each(PAYLOAD_DESTINATIONS)('a message for $name', (destination) => {
    it('is delivered at exactly the size limit but fails if it is one byte larger', async () => {
      const type = 'AtTheLimit'
      await outbox.write([{ type, payload: '1', count: 1 }], [destination])
      await outbox.relay()
      const [smallest] = await outbox.take(destination)
      const maxPayloadBytes = destination.maxBytes - destination.bytesOf(smallest!) + 1
      await outbox.clear()

      const payload = buildSizedPayload(maxPayloadBytes, 'ascii')
      await outbox.write([{ type, payload, count: 1 }], [destination])
      await outbox.write(
        [{ type: 'AboveTheLimit', payload: buildSizedPayload(maxPayloadBytes - 2, 'ascii'), count: 1 }],
        [destination],
      )
      await outbox.write(
        [{ type: 'PayloadAboveTheLimit', payload: buildSizedPayload(destination.maxBytes + 1, 'ascii'), count: 1 }],
        [destination],
      )

      await outbox.relay()
      const messages = await outbox.take(destination)
      expect(messages.map((message) => destination.bytesOf(message))).toEqual([destination.maxBytes])
      expect(isVerbatim(destination, messages[0]!, { payload })).toBe(true)

      const failedStates = (await outbox.states()).filter(({ status }) => status === 'failed')
      expect(failedStates.map((state) => state.type).sort()).toEqual(['AboveTheLimit', 'PayloadAboveTheLimit'])
      for (const state of failedStates) {
        expect(state).toEqual(buildTooLargeState(destination))
      }
    })
  })
})

function isVerbatim(
  destination: PayloadDestination,
  message: Message,
  { payload }: Pick<SizedEvents, 'payload'>,
): boolean {
  return destination.textOf(message).endsWith(`,"data":${asSent(payload)}}`)
}

function parseEventType(destination: PayloadDestination, message: Message): string {
  return /"type":"([^"]*)"/.exec(destination.textOf(message))?.[1] ?? ''
}

function buildTooLargeState({ name, maxBytes }: PayloadDestination): EventState {
  return {
    type: expect.any(String) as string,
    destination: name,
    status: 'failed',
    code: expect.stringMatching(/TooLarge$/) as string,
    error: expect.stringMatching(
      new RegExp(`^the (payload|message) is \\d+ bytes, .*(accepts at most|limit of) ${maxBytes}\\b`),
    ) as string,
  }
}

function tally(values: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const value of values) {
    counts[value] = (counts[value] ?? 0) + 1
  }
  return counts
}
