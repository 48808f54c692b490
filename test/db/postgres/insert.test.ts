import { beforeEach, expect, test } from 'vitest'
import { add, count, emptyOutbox, outboxDatabase, captureSqlState } from '../../support/database/outbox-sql.js'
import { queueCalls } from '../../support/database/queue-rig.js'

const database = await outboxDatabase('insert')
const session = await database.open()
beforeEach(() => emptyOutbox(session))

test.each([
  ['a payload that was encoded twice', 'payload', `'"{\\"a\\":1}"'`, '23514'],
  ['a payload that is not JSON', 'payload', `'{a}'`, '22P02'],
  ['no payload', 'payload', 'NULL', '23502'],
  ['headers that are an array', 'payload, headers', `'{}', '[1]'`, '23514'],
  ['headers that are a string', 'payload, headers', `'{}', '"x"'`, '23514'],
  ['headers that are not JSON', 'payload, headers', `'{}', '{'`, '22P02'],
  ['headers over 8 kB', 'payload, headers', `'{}', json_build_object('h', repeat('x', 8190))`, '23514'],
  ['an empty ordering key', 'payload, ordering_key', `'{}', ''`, '23514'],
  ['a created_at of infinity', 'payload, created_at', `'{}', 'infinity'`, '23514'],
])('an INSERT into outbox.events with %s is rejected', async (_, columns, values, sqlState) => {
  expect(
    await captureSqlState(session.query(`INSERT INTO outbox.events (event_type, ${columns}) VALUES ('t', ${values})`)),
  ).toBe(sqlState)
})

test.each([
  ['a JSON number', `'42'`],
  ['JSON null', `'null'`],
  ['an object with an escaped U+0000', `'{"a":"\\u0000"}'`],
])("a claim returns the payload unchanged if it's %s", async (_, payload) => {
  await session.query(`INSERT INTO outbox.events (event_type, payload) VALUES ('t', ${payload})`)
  expect((await queueCalls(session.client).claim('q')).map((event) => `'${event.payload}'`)).toEqual([payload])
})

test('an INSERT with a duplicate idempotency key fails unless it has ON CONFLICT DO NOTHING', async () => {
  const insert = (keys: string, rest = '') =>
    session.query(`INSERT INTO outbox.events (event_type, payload, idempotency_key) VALUES ${keys} ${rest}`)
  await insert(`('t', '1', 'x')`)

  expect(await captureSqlState(insert(`('t', '1', 'x')`))).toBe('23505')
  expect(await insert(`('t', '1', 'x'), ('t', '1', 'y')`, 'ON CONFLICT DO NOTHING RETURNING id')).toHaveLength(1)
  expect(await count(session, 'queue')).toBe(2)
})

test("an event's default ID is a version 7 UUID that contains the current time", async () => {
  await add(session, 1)
  const id = await session.one<string>('SELECT CAST(id AS text) FROM outbox.events')

  expect(id).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/)
  expect(Math.abs(Number.parseInt(id.replaceAll('-', '').slice(0, 12), 16) - Date.now())).toBeLessThan(60_000)
})
