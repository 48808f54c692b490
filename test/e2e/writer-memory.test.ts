import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const MAX_CPU_MS = 2_000

const event = (fields: string): string => `[{ eventType: 'T', ${fields} }]`
const repeat = (count: number, fields: string): string => `Array(${count}).fill({ eventType: 'T', ${fields} })`

/** Each input fits in the heap, but its serialized form doesn't. */
const INPUTS: (readonly [name: string, field: string, events: string, maxCpuMs?: number])[] = [
  ['a typed array in a field', 'payload', event('payload: { file: new Uint8Array(5e6) }')],
  ['a Buffer in a field', 'payload', event('payload: { files: [Buffer.alloc(2e7)] }')],
  ['a binary payload', 'payload', event('payload: Buffer.alloc(2e8)')],
  ['JSON text', 'payload', event("payload: `[${'{},'.repeat(1e7)}{}]`")],
  ['a string that needs escaping', 'payload', event("payload: { text: '\\0'.repeat(3e7) }")],
  ['a million rows', 'payload', event("payload: Array.from({ length: 1e6 }, (_, id) => ({ id, sku: 'book' }))")],
  ['a sparse array', 'payload', event('payload: Array(1e9)')],
  ['an object that repeats', 'payload', event('payload: Array(40).fill().reduce((a) => ({ a, b: a }), {})')],
  ['a header', 'headers', event("payload: {}, headers: { note: '\\0'.repeat(3e7) }")],
  ['events that share a payload', 'events', repeat(1e5, "payload: { text: 'x'.repeat(1000) }")],
  ['events that share headers', 'events', repeat(1e5, "payload: {}, headers: { note: 'x'.repeat(8000) }")],
  // Nearly all of these events must be measured before the total passes the limit.
  ['barely too many small events', 'events', repeat(410_000, 'payload: {}'), 5 * MAX_CPU_MS],
  ['millions of events', 'events', repeat(5e6, 'payload: {}')],
]

test.for(INPUTS)('a service with a 128 MB heap quickly rejects an oversized write of %s', async (input) => {
  const [, field, events, maxCpuMs = MAX_CPU_MS] = input
  // Measure CPU time because other tests compete for the cores.
  const script = `
    import { createOutbox } from './dist/esm/src/client/drivers/pg.js'
    const events = ${events}
    const start = process.cpuUsage()
    const { code, field } = await createOutbox().write({ query: async () => [] }, events).catch((error) => error)
    console.log(JSON.stringify({ code, field, cpuMs: process.cpuUsage(start).user / 1000 }))`

  const { stdout } = await promisify(execFile)(process.execPath, [
    '--max-old-space-size=128',
    '--input-type=module',
    '--eval',
    script,
  ])

  const result = JSON.parse(stdout) as { readonly cpuMs: number }
  expect(result).toMatchObject({ code: 'InvalidEvent', field })
  expect(result.cpuMs).toBeLessThan(maxCpuMs)
})
