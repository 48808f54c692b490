import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { installEmptyInbox, RETENTION_MS, startPruning } from '../support/database/pruning.js'
import { startQueueRig } from '../support/database/queue-rig.js'

const rig = await startQueueRig('inbox_pruning')
const { engine, executor, dialect, query } = rig
await installEmptyInbox(engine, rig)
const other = await rig.openSession()
const HOUR_MS = 3_600_000

beforeEach(() => query('DELETE FROM outbox.inbox_events'))

async function addExpired(count: number, agoMs: number): Promise<void> {
  const handledAt = `${dialect.now} - ${dialect.ms(RETENTION_MS + agoMs)}`
  const rows = Array.from({ length: count }, (_, index) => `('stock', '${agoMs}-${index}', ${handledAt})`)
  await query(`INSERT INTO outbox.inbox_events (consumer, event_id, handled_at) VALUES ${rows.join()}`)
}

const countRemaining = async (): Promise<number> => (await query('SELECT 1 FROM outbox.inbox_events')).length

test('each new consumer instance deletes up to 500 expired inbox records on its first prune', async () => {
  await addExpired(600, 1000 * HOUR_MS)
  await addExpired(1, -2 * HOUR_MS)
  await startPruning(engine, executor)()
  expect(await countRemaining()).toBe(101)

  await startPruning(engine, executor)()
  expect(await countRemaining()).toBe(1)
})

test('a warm consumer instance prunes all inbox records that expired while it was idle', async () => {
  const prune = startPruning(engine, executor)
  await prune()
  vi.setSystemTime(Date.now() + 10 * HOUR_MS)
  onTestFinished(() => void vi.useRealTimers())
  await addExpired(1100, 8 * HOUR_MS)
  await prune(3)

  expect(await countRemaining()).toBe(0)
})

test('a consumer instance eventually prunes multiple batches of expired records that it skipped while they were locked', async () => {
  await addExpired(1100, 10 * HOUR_MS)
  await other.query('BEGIN')
  await other.query('DELETE FROM outbox.inbox_events')

  const prune = startPruning(engine, executor)
  await prune()
  await other.query('ROLLBACK')
  expect(await countRemaining()).toBe(1100)

  // PostgreSQL's prune treats a row as locked until all older transactions have ended, including those of other test
  // files. Rewriting the rows avoids that wait.
  if (engine === 'postgres') {
    await query('UPDATE outbox.inbox_events SET handled_at = handled_at')
  }
  await prune(52)
  expect(await countRemaining()).toBe(0)
})

test('a failed prune emits a warning and leaves its records for the next prune', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  await addExpired(1, 10 * HOUR_MS)
  const execute = vi.fn(executor.execute.bind(executor)).mockRejectedValueOnce(new Error('connection lost'))
  await startPruning(engine, { ...executor, execute })(2)

  expect(warn.mock.calls).toEqual([[expect.stringContaining('connection lost'), 'InboxPruneWarning']])
  expect(await countRemaining()).toBe(0)
})
