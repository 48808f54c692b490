import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { buildRelease } from '../../rigs/releases/build-release.js'
import { drain, sqlStateOf, waitsForLock } from '../races/sessions.js'
import { writeEvents } from '../../support/database/mysql-writers.js'
import { ids, startQueueRig } from '../../support/database/queue-rig.js'

const readStatements = (root: string, file: string): string[] =>
  readFileSync(join(root, 'src/store/mysql', file), 'utf8').split(/^\/\/$/m)
const [releasedTrigger = ''] = readStatements(await buildRelease('506ee93'), 'functions/enqueue.sql')
const createTables = ['0004-key-locks', '0016-writes'].flatMap((name) => readStatements('.', `migrations/${name}.sql`))
const replaceTrigger = readStatements('.', 'functions/write/enqueue.sql').flatMap((sql) =>
  /^CREATE TRIGGER/m.test(sql) ? [sql, 'DROP TRIGGER outbox.enqueue_released'] : [sql],
)
const steps = [...createTables, ...replaceTrigger]

const rig = await startQueueRig('trigger_upgrade')
const [a, b, alsoOld] = [await rig.openSession(), await rig.openSession(), await rig.openSession()]
await b.query('SET innodb_lock_wait_timeout = 4')

beforeEach(async () => {
  await rig.reset(['a', 'b'], [{ eventType: '*', to: ['a', 'b'] }])
  const triggers = await rig.query<{ Trigger: string }>(`SHOW TRIGGERS FROM outbox LIKE 'events'`)
  for (const { Trigger } of triggers) {
    await rig.query(`DROP TRIGGER outbox.${Trigger}`)
  }
  await rig.query('DROP TABLE outbox.writer_locks, outbox.snapshot_probe, outbox.trigger_version')
  await rig.query('UPDATE outbox.meta SET schema_version = 3')
  await rig.query(releasedTrigger.replace('outbox.enqueue', 'outbox.enqueue_released'))
})
afterEach(() => a.query('ROLLBACK'))

test("each step of the enqueue trigger's upgrade preserves order per key without blocking other keys", async () => {
  for (const step of steps) {
    await rig.query(step)

    await a.query('BEGIN')
    const first = await writeEvents(a, [{ orderingKey: 'k' }])
    const other = await b.write('A', 'other')
    const last = b.write('A', 'k')
    await waitsForLock(rig, b)

    const second = await a.write('A', 'k')
    await a.query('COMMIT')
    const written = [...first, ...other, ...second, ...(await last)]

    for (const destination of ['a', 'b']) {
      expect(ids(await drain(rig, destination))).toEqual(written)
    }
  }
})

test("an event is either handed to Debezium or queued after each step of the enqueue trigger's upgrade", async () => {
  await rig.query(`CREATE TRIGGER outbox.hand_over AFTER INSERT ON outbox.events FOR EACH ROW
    BEGIN
      DELETE FROM queue WHERE event_id = NEW.id AND destination = 'a';
      SET @handed_over = ROW_COUNT();
    END`)
  for (const step of steps) {
    await rig.query(step)
    await a.query('SET @handed_over = 0')
    await a.write('A', 'k')
    const [row] = await a.query<{ events: number }>('SELECT @handed_over AS events')

    expect(Number(row?.events) + (await drain(rig)).length).toBe(1)
  }
})

test("a transaction whose snapshot predates the enqueue trigger's upgrade can write and lock an ordering key", async () => {
  for (const session of [a, alsoOld]) {
    await session.query('START TRANSACTION WITH CONSISTENT SNAPSHOT')
  }
  for (const step of [...steps, ...readStatements('.', 'functions/write/prepare_event.sql')]) {
    await rig.query(step)
  }
  const first = await writeEvents(b, [{ orderingKey: 'k', idempotencyKey: 'i' }])
  expect(await writeEvents(a, [{ idempotencyKey: 'i' }])).toEqual(first)
  expect(await sqlStateOf(a.write('A', 'k'))).toBe('ok')

  const oldWaiter = alsoOld.write('A', 'k').finally(() => alsoOld.query('COMMIT'))
  await waitsForLock(rig, alsoOld)
  const newWaiter = b.write('A', 'k')
  await waitsForLock(rig, b)
  await a.query('COMMIT')
  await Promise.all([oldWaiter, newWaiter])

  expect(await drain(rig)).toHaveLength(4)
})
