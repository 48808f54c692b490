import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import { z } from 'zod'
import { defineEvent } from '../../../src/client/writer/define-event.js'
import { serializeEventPayload } from '../../../src/client/writer/validate-event.js'

it.each([
  ['a slice of a Buffer', Buffer.from([9, 0, 0xff, 0x80, 9]).subarray(1, 4), 'AP+A'],
  ['a Uint8Array from another VM context', runInNewContext('new Uint8Array([0, 255, 128])') as unknown, 'AP+A'],
  ['an empty Uint8Array', new Uint8Array(), ''],
])('a payload that is %s is serialized as base64', (_, payload, base64) => {
  expect(JSON.parse(serializeEventPayload(payload))).toEqual({ base64 })
})

it('the binary payload limit applies to the decoded size', () => {
  expect(serializeEventPayload(new Uint8Array(1_000_000)).length).toBeGreaterThan(1_300_000)
  expect(() => serializeEventPayload(new Uint8Array(1_000_001))).toThrow('payload must be at most 1000000 bytes')
})

it('a payload that is already encoded as base64 has the same limit', () => {
  const encode = (length: number) => ({ base64: Buffer.alloc(length).toString('base64') })

  expect(serializeEventPayload(encode(1_000_000))).toBe(serializeEventPayload(new Uint8Array(1_000_000)))
  expect(() => serializeEventPayload(encode(1_000_001))).toThrow('payload must be at most 1000000 bytes')
})

it('defineEvent copies a Buffer payload', () => {
  const payload = Buffer.from([1])

  const event = defineEvent('Made', { schema: z.instanceof(Uint8Array) })(payload)
  payload.fill(2)

  expect(event.payload).toEqual(Buffer.from([1]))
})
