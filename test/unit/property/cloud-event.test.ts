import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { cloudEvent, encodeRawEvent } from '../../../src/destinations/shared/cloud-event.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

/** Arbitrary UTF-16 text, biased toward lone surrogates and noncharacters. */
const text = fc
  .array(
    fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('\uFFFE', '\uFFFF', '\uD800', '\uDC00', '😀', '"', '\\')),
  )
  .map((parts) => parts.join(''))

const json = fc.jsonValue().chain((value) => text.map((wild) => JSON.stringify({ value, wild, [wild]: wild })))

/** Restores the lone surrogates that JSON.stringify escapes because drivers return them unescaped. */
const rawJson = json.map((value) =>
  value.replace(/\\u(d[89a-f][0-9a-f]{2})/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16))),
)

/** Values are distinct and not null, so each header is either sent or counted as dropped. */
const storedHeaders = fc
  .uniqueArray(fc.tuple(text, fc.oneof(text, fc.jsonValue())), { selector: ([, value]) => JSON.stringify(value) })
  .map((entries) => Object.fromEntries(entries.filter(([, value]) => value !== null)))

const OUTSIDE_XML = /[^\t\n\r\u0020-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/u

describe('a CloudEvent', () => {
  it('is valid JSON with only XML-safe characters and an equivalent payload for any event', async () => {
    await fc.assert(
      fc.property(rawJson, text, fc.option(text), storedHeaders, (payload, key, aggregateId, headers) => {
        const event = outboundEvent({ payload, orderingKey: key, aggregateId, headers: JSON.stringify(headers) })
        const { text: encoded, droppedHeaders } = cloudEvent(event, { source: 'orders' })

        expect(encoded).not.toMatch(OUTSIDE_XML)

        const decoded = JSON.parse(encoded) as Record<string, unknown>
        expect(decoded.data).toEqual(JSON.parse(payload))
        expect(decoded.partitionkey).toBe(key)

        // Ten fields are built in, and the rest come from headers.
        const extensions = Object.keys(decoded).length - 10
        expect(extensions + droppedHeaders).toBe(Object.keys(headers).length)
        for (const name of Object.keys(decoded)) {
          expect(name).toMatch(/^[a-z0-9]{1,20}$/)
        }
      }),
    )
  })

  it('contains the payload verbatim if the payload has no forbidden characters', async () => {
    await fc.assert(
      fc.property(fc.json(), (payload) => {
        fc.pre(!OUTSIDE_XML.test(payload))
        expect(cloudEvent(outboundEvent({ payload }), { source: 'orders' }).text.endsWith(`"data":${payload}}`)).toBe(
          true,
        )
        expect(encodeRawEvent({ payload }).text).toBe(payload)
      }),
    )
  })
})
