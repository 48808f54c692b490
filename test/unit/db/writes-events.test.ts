import { expect, test } from 'vitest'
import { toEventRow } from '../../../src/client/writer/validate-event.js'
import { writesEvents } from '../../../src/db/data-api/writes-events.js'
import { writingOn } from '../../../src/store/writing.js'

test.each(Object.entries(writingOn))(
  "writesEvents returns true for the writer library's SQL on %s",
  async (_, writing) => {
    const sent: string[] = []
    const run = ({ sql }: { sql: string }) => Promise.resolve([{ id: 'a', xid: '1', server: String(sent.push(sql)) }])

    await writing.insertEvents(run, [toEventRow({ eventType: 'A', payload: {} }, 'a')], 'shop_2')

    expect(sent.map(writesEvents)).toEqual([true])
  },
)

test.each([
  ['insert into "outbox"."events" ("event_type") values (:1)', true],
  ['INSERT IGNORE INTO\n`outbox`.`events`(event_type) VALUES (:type)', true],
  ['INSERT INTO "public".outbox (id) VALUES (:id)', true],
  ['INSERT INTO /* save */ outbox.events (id) VALUES (:id)', true],
  ['INSERT INTO # save\n`outbox`.`events` (id) VALUES (:id)', true],
  ['SELECT `outbox`.write_events(:events) -- save', true],
  ['DO $$ BEGIN INSERT INTO outbox.events DEFAULT VALUES; END $$ -- save', true],
  ['SELECT 1 /* then insert into outbox.events */', false],
  ['INSERT INTO outbox.inbox_events (event_id) VALUES (:id)', false],
  ['INSERT INTO shop.events_seen (id) SELECT id FROM outbox.events', false],
  ['INSERT INTO events (name) VALUES (:name)', false],
])('writesEvents(%j) returns %s', (sql, expected) => {
  expect(writesEvents(sql)).toBe(expected)
})
