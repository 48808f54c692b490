import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { buildRelease } from '../../rigs/releases/build-release.js'
import { add, emptyOutbox, outboxDatabase } from '../../support/database/outbox-sql.js'

const FUNCTIONS = 'src/store/postgres/functions'
const database = await outboxDatabase('key_lock_upgrade')

test.each([
  ['0.1.0', '506ee93'],
  ['0.2.0', '095ff58'],
])('transactions that are open during the upgrade from release %s preserve order per key', async (_, commit) => {
  const [observer, migrator] = [await database.open(), await database.open()]
  const [early, late] = [await database.open(), await database.open()]
  const countWaitingSessions = (): Promise<number> =>
    observer.one(
      `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`,
    )

  const key = `'k'`
  await emptyOutbox(observer)
  await migrator.query('SET search_path = outbox, pg_temp')
  const released = `${await buildRelease(commit)}/${FUNCTIONS}`
  // A new outbox doesn't have the private function that an earlier trigger may call.
  for (const file of [`${released}/lock_keys.sql`, `${released}/enqueue.sql`].filter(existsSync)) {
    await migrator.query(await readFile(file, 'utf8'))
  }

  // The late writer has cached the old trigger function, and its snapshot is older than the new one.
  await add(late, 1, { key, type: '1' })
  await late.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1')
  await early.query('BEGIN')
  await add(early, 1, { key, type: '2' })

  const upgrade = migrator.query(
    await readFile(new URL(`../../../${FUNCTIONS}/write/enqueue.sql`, import.meta.url), 'utf8'),
  )
  await expect.poll(countWaitingSessions).toBe(1)
  const lateWrite = add(late, 1, { key, type: '4' })
  await expect.poll(countWaitingSessions).toBe(2)

  await add(early, 1, { key, type: '3' })
  await early.query('COMMIT')
  await Promise.all([upgrade, lateWrite])

  const lastWrite = add(early, 1, { key, type: '5' })
  await expect.poll(countWaitingSessions).toBe(1)
  await late.query('COMMIT')
  await lastWrite
  expect(await observer.one(`SELECT string_agg(event_type, '' ORDER BY seq) FROM outbox.queue`)).toBe('12345')
})
