import { randomUUID } from 'node:crypto'
import { afterAll, beforeEach, expect, inject, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { migrateInbox } from '../../../src/store/migrate/migrator.js'
import { installOnMysql } from '../../support/database/mysql-connection.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

// Tests the plain SQL behavior described in docs/guide and docs/reference/writer.md, using the outbox_writer role.
const schema = `plain_${randomUUID().slice(0, 8)}`
const api = await startMysqlDataApi([schema])
const outbox = api.databaseAs()
await installOnMysql(inject('mysqlUrl'), schema)
await migrateInbox(outbox, { schema, clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) })
const user = `plain_${randomUUID().slice(0, 8)}`
await api.query(`CREATE USER ${user} IDENTIFIED BY 'any'`)
await api.query(`GRANT outbox_writer TO ${user}`)
await api.query(`SET DEFAULT ROLE ALL TO ${user}`)
await api.query(`GRANT SELECT, INSERT ON ${schema}.inbox TO ${user}`)
afterAll(() => api.query(`DROP USER ${user}`))
const service = await api.connect({ user })
const getErrorNumber = (sql: string) =>
  service.query(sql).then(
    () => null,
    (error: unknown) => (error as { errno: number }).errno,
  )

beforeEach(() => api.query(`DELETE FROM ${schema}.events`))

const insertWithSqlMode = async (sqlMode: string, values: string): Promise<number | null> => {
  await service.query('SET sql_mode = ?', [sqlMode])
  const errno = await getErrorNumber(`INSERT INTO ${schema}.events ${values}`)
  await service.query('SET sql_mode = DEFAULT')
  return errno
}

it.each([
  ['a payload that was encoded twice', `(event_type, payload) VALUES ('t', '"{}"')`, 3819],
  [
    'an ordering key of more than 255 bytes',
    `(event_type, payload, ordering_key) VALUES ('t', '{}', REPEAT('ä', 200))`,
    3819,
  ],
  [
    'an ordering key of more than 255 characters',
    `(event_type, payload, ordering_key) VALUES ('t', '{}', REPEAT('a', 300))`,
    1406,
  ],
  ['a payload that is not JSON', `(event_type, payload) VALUES ('t', '{')`, 3819],
  ['an unpaired surrogate', String.raw`(event_type, payload) VALUES ('t', '{"a": "\\ud83d"}')`, 3819],
  ['no payload', `(event_type) VALUES ('t')`, 1364],
  ['an overlong idempotency key', `(event_type, payload, idempotency_key) VALUES ('t', '{}', REPEAT('a', 300))`, 1406],
  ['an overlong event type', `(event_type, payload) VALUES (REPEAT('a', 300), '{}')`, 1406],
  ['a word instead of a timestamp', `(event_type, payload, available_at) VALUES ('t', '{}', 'tomorrow')`, 1292],
  ['a day that does not exist', `(event_type, payload, available_at) VALUES ('t', '{}', '2030-02-30')`, 1292],
  ['a month of zero', `(event_type, payload, available_at) VALUES ('t', '{}', '2030-00-10')`, 1292],
])(
  'an INSERT into the events table with %s is rejected with and without a strict sql_mode',
  async (_, values, errno) => {
    expect(await insertWithSqlMode('STRICT_TRANS_TABLES', values)).toBe(errno)
    expect(await insertWithSqlMode('', values)).toBe(errno === 1292 ? errno : 3819)
  },
)

it("a service can read IDs and idempotency keys but can't read payloads or delete events", async () => {
  expect(await getErrorNumber(`SELECT id, idempotency_key FROM ${schema}.events`)).toBe(null)
  expect([1142, 1143]).toContain(await getErrorNumber(`SELECT payload FROM ${schema}.events`))
  expect(await getErrorNumber(`DELETE FROM ${schema}.events`)).toBe(1142)
  expect(await getErrorNumber(`INSERT INTO nowhere.events (event_type, payload) VALUES ('t', '{}')`)).toBe(1142)
})

it('a transaction can still commit after its INSERT fails with a duplicate idempotency key', async () => {
  const insert = (type: string) =>
    `INSERT INTO ${schema}.events (event_type, payload, idempotency_key) VALUES ('${type}', '{}', 'payment-7')`
  await service.query(insert('First'))
  await service.beginTransaction()
  await service.query(`INSERT INTO ${schema}.events (event_type, payload) VALUES ('Before', '{}')`)
  expect(await getErrorNumber(insert('Second'))).toBe(1062)

  await service.commit()
  expect(await api.query(`SELECT event_type FROM ${schema}.events ORDER BY event_type`)).toEqual([
    { event_type: 'Before' },
    { event_type: 'First' },
  ])
})

it('a consumer can record a handled event with INSERT IGNORE', async () => {
  const recordSql = `INSERT IGNORE INTO ${schema}.inbox (event_id, replay_id) VALUES ('an id', '')`
  expect(await service.query(recordSql)).toMatchObject([{ affectedRows: 1 }, undefined])
  expect(await service.query(recordSql)).toMatchObject([{ affectedRows: 0 }, undefined])
})
