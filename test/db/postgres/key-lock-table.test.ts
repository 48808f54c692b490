import { beforeEach, describe, expect, test } from 'vitest'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { add, count, emptyOutbox, outboxDatabase, pagesOf, sqlStateOf, type Session } from '../../support/outbox-sql.js'

// The table key_locks exists in this form only on PostgreSQL. key-locks.test.ts has what holds on both engines.

const database = await outboxDatabase('key_locks')
const [observer, first, second] = [await database.open(), await database.open(), await database.open()]

beforeEach(async () => {
  for (const session of [first, second]) await session.query('ROLLBACK')
  await emptyOutbox(observer)
})

const insert = (type: string, key: string, schema = 'outbox'): string =>
  `INSERT INTO ${schema}.events (event_type, ordering_key, payload) VALUES ('${type}', '${key}', '{}')`

async function expectWaitingWriter(): Promise<void> {
  const sql = `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`
  await expect.poll(() => observer.one(sql)).toBe(1)
}

const lockCount = (session: Session): Promise<number> => session.one('SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid()')

test("an open import does not fill the server's lock table, and leaves no lock row", async () => {
  await first.query('BEGIN')
  await add(first, 3000, { key: `'import-' || i` })
  expect(await lockCount(first)).toBeLessThan(30)
  await first.query('COMMIT')
  expect(await count(observer, 'key_locks')).toBe(0)
})

test('each outbox of a database has its own locks', async () => {
  await observer.query(schemaSql({ schema: 'other' }))
  await first.query(`BEGIN; ${insert('A', 'k')}`)
  expect(await sqlStateOf(second.query(insert('A', 'k', 'other')))).toBe('ok')
  await first.query(insert('A', 'k', 'other'))
  const waiting = second.query(insert('A', 'k', 'other'))
  await expectWaitingWriter()
  await first.query('COMMIT')
  await waiting
})

describe('the pages that an INSERT reads', async () => {
  // EXPLAIN counts the pages of a trigger only if the INSERT runs inside a function.
  await observer.query(`CREATE FUNCTION write(k text) RETURNS void LANGUAGE plpgsql AS
    $$ BEGIN INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('A', k, '{}'); END $$`)
  // Other test files can make this session reload its catalogue at any time, so the least of several calls counts.
  const pages = async (key: string): Promise<number> => {
    const counts: number[] = []
    for (let call = 0; call < 5; call++) counts.push(await pagesOf(first, `SELECT write('${key}')`))
    return Math.min(...counts)
  }

  test('do not grow while a transaction writes the same keys again and again', async () => {
    await first.query(`BEGIN; SELECT write('k' || i % 3) FROM generate_series(1, 900) i`)
    expect(await pages('k1')).toBeLessThan(50)
  })

  test('grow under a held snapshot only for the key that was written, and recover when it ends', async () => {
    await second.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1')
    await first.query(`DO $$ BEGIN FOR i IN 1 .. 300 LOOP PERFORM write('hot'); COMMIT; END LOOP; END $$`)
    expect(await pages('cold')).toBeLessThan(50)
    expect(await pages('hot')).toBeLessThan(50 + 300)
    await second.query('COMMIT')
    await expect.poll(() => pages('hot'), { timeout: 100_000 }).toBeLessThan(50)
  })
})

test('a publication of all tables neither rejects nor publishes the locks', async () => {
  await first.query('BEGIN; CREATE PUBLICATION everything FOR ALL TABLES')
  await first.query(insert('A', 'k'))
  const published = await first.one<string[]>('SELECT json_agg(tablename) FROM pg_publication_tables')
  expect(published).toContain('events')
  expect(published).not.toContain('key_locks')
})
