import { beforeEach, describe, expect, test } from 'vitest'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import {
  add,
  count,
  emptyOutbox,
  outboxDatabase,
  countPagesRead,
  captureSqlState,
  type Session,
} from '../../support/database/outbox-sql.js'

// PostgreSQL locks a key using an advisory lock or a key_locks row. key-locks.test.ts covers both engines.

const database = await outboxDatabase('key_locks')
const observer = await database.open()
const [first, second, third] = [await database.open(), await database.open(), await database.open()]

beforeEach(async () => {
  for (const session of [first, second, third]) {
    await session.query('ROLLBACK')
  }
  await emptyOutbox(observer)
})

const insert = (type: string, key: string, schema = 'outbox'): string =>
  `INSERT INTO ${schema}.events (event_type, ordering_key, payload) VALUES ('${type}', '${key}', '{}')`

/** Returns enough keys to make their transaction a bulk writer, and to make it forget its earlier keys. */
const manyKeys = (prefix: string): string[] => Array.from({ length: 40 }, (_, index) => `${prefix}-${index}`)

/** Writes one event per key in a single statement and returns the SQLSTATE. */
const write = (session: Session, keys: readonly string[]): Promise<string> =>
  captureSqlState(
    session.query(
      `INSERT INTO outbox.events (event_type, ordering_key, payload) SELECT 'A', unnest($1::text[]), '{}'`,
      [keys],
    ),
  )

async function expectWaitingWriter(): Promise<void> {
  const sql = `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`
  await expect.poll(() => observer.one(sql)).toBe(1)
}

const countLocks = (session: Session): Promise<number> =>
  session.one(`SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype <> 'relation'`)

test("inserting 3,000 ordering keys doesn't fill the server's lock table or leave key_locks rows behind", async () => {
  await first.query('BEGIN')
  await add(first, 3000, { key: `'import-' || i` })
  expect(await countLocks(first)).toBeLessThan(25)

  await first.query('COMMIT')
  expect(await count(observer, 'key_locks')).toBe(0)
})

test('a transaction that writes 40 ordering keys in separate statements holds fewer than 25 locks', async () => {
  await first.query('BEGIN')
  for (const key of manyKeys('one')) {
    await write(first, [key])
  }
  expect(await countLocks(first)).toBeLessThan(25)
})

describe.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])(
  'concurrent writers of few (small) and many (bulk) ordering keys under %s',
  (level) => {
    beforeEach(async () => {
      for (const session of [first, second, third]) {
        await session.query(`BEGIN ISOLATION LEVEL ${level}; SELECT 1`)
      }
    })

    /** Checks that `second` waits for `first` to commit before writing these keys and committing. */
    async function expectSecondToWait(keys: readonly string[], meanwhile?: () => Promise<void>): Promise<void> {
      const waiting = write(second, keys)
      await expectWaitingWriter()
      await meanwhile?.()
      await first.query('COMMIT')
      expect(await waiting).toBe('ok')

      await second.query('COMMIT')
      const locks = `SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()`
      expect([await first.one(locks), await second.one(locks)]).toEqual([0, 0])
    }

    test('writers of different keys all commit', async () => {
      await observer.query('VACUUM ANALYZE outbox.key_locks')
      const states: string[] = []
      for (const round of [1, 2]) {
        states.push(await write(first, manyKeys(`first-${round}`)), await write(second, manyKeys(`second-${round}`)))
        states.push(await write(third, [`third-${round}`]))
      }
      for (const session of [first, second, third]) {
        states.push(await captureSqlState(session.query('COMMIT')))
      }

      expect(new Set(states)).toEqual(new Set(['ok']))
    })

    test('a bulk writer can write its key again while a small writer is waiting for that key', async () => {
      await write(first, ['k:1', ...manyKeys('a')])
      await expectSecondToWait(['k:1'], async () => {
        await write(first, manyKeys('b'))
        expect(await write(first, ['k:1', ...manyKeys('c')])).toBe('ok')
      })
    })

    test('a small writer can keep writing without a deadlock while a bulk writer is waiting for its key', async () => {
      await write(first, ['k:1'])
      await expectSecondToWait(['z', 'k:1', ...manyKeys('a')], async () => {
        expect([await write(first, ['k:1']), await write(first, ['z'])]).toEqual(['ok', 'ok'])
      })
    })

    test('a bulk writer keeps its key locks after RESET ALL', async () => {
      await write(first, ['k', ...manyKeys('a')])
      await first.query('RESET ALL')
      await write(first, manyKeys('b'))

      await expectSecondToWait(['k'])
    })

    test("a bulk writer waits for a key locked by another bulk writer's first statement", async () => {
      await write(first, ['k', ...manyKeys('a')])
      await write(first, manyKeys('b'))
      await expectSecondToWait(['k', ...manyKeys('c')])
    })

    test.each([
      ['a small', ['k']],
      ['a bulk', ['k', ...manyKeys('b')]],
    ])('%s writer waits for a key that was locked during a bulk write that has since committed', async (_, keys) => {
      await write(third, manyKeys('a'))
      await write(first, ['k'])
      await third.query('COMMIT')

      await expectSecondToWait(keys)
    })

    test('keys released by a rollback to a savepoint can be locked again', async () => {
      await first.query('SAVEPOINT before')
      await write(first, ['k'])
      await write(first, manyKeys('a'))
      await first.query('ROLLBACK TO before')
      expect(await write(third, ['k', ...manyKeys('a')])).toBe('ok')

      await third.query('COMMIT')
      await write(first, ['k'])
      await expectSecondToWait(['k'])
    })
  },
)

test('concurrent writers of few and many ordering keys never deadlock or hold the same key at the same time', async () => {
  const keys = manyKeys('key')
  const lockedKeys = new Set<string>()
  const faults: string[] = []
  const work = async (session: Session, writer: number): Promise<void> => {
    for (let round = 0; round < 60; round++) {
      const step = (round + writer) % 5 === 0 ? 2 : 13
      const writerKeys = keys.filter((_, index) => (index + round) % step === 0)
      await session.query('BEGIN')
      const state = await write(session, writerKeys)
      if (state !== 'ok') {
        faults.push(state)
      }

      faults.push(...writerKeys.filter((key) => lockedKeys.has(key)))
      for (const key of writerKeys) {
        lockedKeys.add(key)
      }
      await session.query('SELECT 1').catch(() => undefined)
      for (const key of writerKeys) {
        lockedKeys.delete(key)
      }
      await session.query('COMMIT')
    }
  }

  await Promise.all([observer, first, second, third].map(work))

  expect(faults).toEqual([])
})

test('two outboxes in one database lock the same ordering key independently', async () => {
  await observer.query(schemaSql({ schema: 'other' }))
  await first.query(`BEGIN; ${insert('A', 'k')}`)

  expect(await captureSqlState(second.query(insert('A', 'k', 'other')))).toBe('ok')
  await first.query(insert('A', 'k', 'other'))
  const waiting = second.query(insert('A', 'k', 'other'))
  await expectWaitingWriter()
  await first.query('COMMIT')
  await waiting
})

describe('page reads per inserted event', async () => {
  // EXPLAIN counts the pages of a trigger only if the INSERT runs inside a function.
  await observer.query(`CREATE FUNCTION write(prefix text, keys integer) RETURNS void LANGUAGE plpgsql AS $$
    BEGIN
      INSERT INTO outbox.events (event_type, ordering_key, payload) SELECT 'A', prefix || i, '{}' FROM generate_series(1, keys) i;
    END $$`)

  /** Takes the minimum of several calls because other test files can make this session reload its catalog. */
  async function pagesPerEvent(prefix: string, keys: number): Promise<number> {
    const counts: number[] = []
    for (let call = 0; call < 5; call++) {
      counts.push(await countPagesRead(first, `SELECT write('${prefix}', ${keys})`))
    }
    return Math.min(...counts) / keys
  }

  test.each([1, 20])("don't grow when a transaction repeatedly writes the same keys, %i at a time", async (keys) => {
    await first.query(`BEGIN; SELECT write('k', ${keys}) FROM generate_series(1, 300)`)
    expect(await pagesPerEvent('k', keys)).toBeLessThan(40)
  })

  test.each([1, 20])(
    "don't grow during another session's long-running transaction (ordering keys per write: %i)",
    async (keys) => {
      await second.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1')
      // The filler keys spread a hot key's dead rows across pages.
      await first.query(`DO $$ BEGIN
      FOR i IN 1 .. 100 LOOP
        PERFORM write('hot', ${keys});
        COMMIT;
        INSERT INTO outbox.key_locks SELECT i || repeat('x', 200) || n FROM generate_series(1, 40) n;
        DELETE FROM outbox.key_locks;
        COMMIT;
      END LOOP;
    END $$`)

      expect(await pagesPerEvent('hot', keys)).toBeLessThan(40)
    },
  )
})

test('a FOR ALL TABLES publication excludes key_locks so that bulk writes succeed', async () => {
  await first.query('BEGIN; CREATE PUBLICATION everything FOR ALL TABLES')
  expect(await write(first, manyKeys('k'))).toBe('ok')

  const published = await first.one<string[]>('SELECT json_agg(tablename) FROM pg_publication_tables')
  expect(published).toContain('events')
  expect(published).not.toContain('key_locks')
})
