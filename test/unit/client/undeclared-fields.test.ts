import { type } from 'arktype'
import * as v from 'valibot'
import { beforeEach, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { defineEvent, type StandardSchema } from '../../../src/client/writer/define-event.js'

let warnings: string[]
beforeEach(() => {
  warnings = []
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)))
  return () => emit.mockRestore()
})

const define = (schema: StandardSchema<unknown, unknown>) => defineEvent('UserRegistered', { schema })
const user = z.object({ id: z.string() })
const row = { id: 'u1', passwordHash: 'secret' }
const renamed = user.transform(({ id }) => ({ userId: id }))

test.each([
  ['zod', user, row, 'payload.passwordHash'],
  ['valibot', v.object({ id: v.string() }), row, 'payload.passwordHash'],
  ['a readonly schema', user.readonly(), row, 'payload.passwordHash'],
  ['a schema with a transform', renamed, row, 'payload.passwordHash'],
  [
    'a list',
    z.object({ users: z.array(user) }),
    { users: [row, row], more: 1 },
    'payload.users[].passwordHash, payload.more',
  ],
  ["zod's record", z.record(z.string(), user), { alice: row }, 'payload.*.passwordHash'],
  ["valibot's record", v.record(v.string(), v.object({ id: v.string() })), { alice: row }, 'payload.*.passwordHash'],
  ['an email address as a key', z.object({}), { 'alice@example.com': 1 }, 'payload.*'],
])('defineEvent warns once about undeclared payload fields without removing them (%s)', (_, schema, payload, paths) => {
  const [registered, copy] = [define(schema), structuredClone(payload)]

  // Build the event twice to show that only the first call warns.
  expect(registered(payload).payload).toEqual(copy)
  expect(registered(payload).payload).toEqual(copy)
  expect(warnings).toEqual([expect.stringContaining(`does not declare: ${paths}. `)])
  expect(warnings[0]).not.toMatch(/secret|alice/)
})

test.each([
  ['a field that a transformation renames', renamed, { id: 'u1' }],
  ['an undefined field', user, { id: 'u1', more: undefined }],
  ['a schema that allows any field', user.loose(), row],
  ['an object in a z.unknown() field', z.object({ row: z.unknown() }), { row }],
  ['an ArkType schema that keeps every field', type({ id: 'string' }), row],
  ['a binary payload', z.instanceof(Uint8Array), new Uint8Array(2)],
  ['a validator that clones its input', z.preprocess((value) => structuredClone(value), renamed), { id: 'u1' }],
])('defineEvent does not warn about undeclared fields for %s', (_, schema, payload) => {
  define(schema)(payload)

  expect(warnings).toEqual([])
})

test.each([
  [99, 1],
  [100, 0],
])(
  'defineEvent checks only the first 100 payloads, so an undeclared field after %i payloads causes %i warning(s)',
  (payloads, expected) => {
    const registered = define(user)

    for (let count = 0; count < payloads; count++) {
      registered({ id: 'u1' })
    }
    registered(row)

    expect(warnings).toHaveLength(expected)
  },
)
