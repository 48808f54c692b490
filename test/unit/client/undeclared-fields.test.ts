import { type } from 'arktype'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { defineEvent, type StandardSchema } from '../../../src/client/writer/define-event.js'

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
])('defineEvent rejects undeclared payload fields (%s)', (_, schema, payload, paths) => {
  const create = () => define(schema)(payload)

  expect(create).toThrow(`does not declare: ${paths}. `)
  expect(create).not.toThrow(/secret|alice/)
})

test.each([
  ['a field that a transformation renames', renamed, { id: 'u1' }],
  ['an undefined field', user, { id: 'u1', more: undefined }],
  ['a schema that allows any field', user.loose(), row],
  ['an object in a z.unknown() field', z.object({ row: z.unknown() }), { row }],
  ['an ArkType schema that keeps every field', type({ id: 'string' }), row],
  ["any key in valibot's record", v.record(v.string(), v.number()), { prototype: 1, constructor: 2 }],
  ['a binary payload', z.instanceof(Uint8Array), new Uint8Array(2)],
  ['a validator that clones its input', z.preprocess((value) => structuredClone(value), renamed), { id: 'u1' }],
])('defineEvent accepts %s', (_, schema, payload) => {
  expect(define(schema)(payload).payload).toEqual(payload)
})

test('defineEvent still rejects an undeclared field after many valid payloads', () => {
  const registered = define(user)
  for (let count = 0; count < 1_000; count++) {
    registered({ id: 'u1' })
  }

  expect(() => registered(row)).toThrow('payload.passwordHash')
})
