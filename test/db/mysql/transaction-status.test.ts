import { createConnection, type Connection } from 'mysql2/promise'
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { containDeadlocks, queryIsInTransaction } from '../../../src/client/drivers/connections/mysql2-status.js'
import { findQueuedRollback } from '../../../src/client/drivers/connections/queued-rollback.js'
import { createOutbox } from '../../../src/client/drivers/mysql2.js'
import { startMysqlServiceDatabase } from '../../support/database/mysql.js'

// The mysql2 driver reuses the previous response's status, so it must detect every way a transaction can end.

const { asRoot, connection: options } = await startMysqlServiceDatabase()
const open = (): Promise<Connection> => createConnection({ ...options, allowPublicKeyRetrieval: true })
const [tx, other] = [await open(), await open()]
afterAll(() => Promise.all([tx.end(), other.end()]))

const outbox = createOutbox()
const write = (connection: Connection, orderingKey: string): Promise<readonly string[]> =>
  outbox.write(connection, [{ eventType: 'A', orderingKey, payload: {} }])

beforeEach(async () => {
  for (const connection of [tx, other]) {
    await connection.rollback()
  }
  await tx.beginTransaction()
  await write(tx, 'first')
})

async function expectWriteRejected(): Promise<void> {
  await expect(write(tx, 'refused')).rejects.toThrow('tx is not an open transaction')
  expect(await asRoot.query(`SELECT id FROM outbox.events WHERE ordering_key = 'refused'`)).toEqual([])
}

test('write() sends only one statement on a connection that has written events before', async () => {
  await tx.commit()
  await tx.beginTransaction()
  const query = vi.spyOn(tx, 'query')
  await write(tx, 'second')

  expect(query).toHaveBeenCalledOnce()
  query.mockRestore()
})

test('outbox.write throws if the mysql2 transaction has already committed', async () => {
  await tx.commit()
  await expectWriteRejected()
})

test('outbox.write throws if an unawaited commit is in progress on the mysql2 connection', async () => {
  await Promise.all([tx.commit(), expectWriteRejected()])
})

const INSERT_SECOND = `INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('A', 'second', '{}')`

async function startLargerTransaction(): Promise<void> {
  await other.beginTransaction()
  // InnoDB rolls back the transaction that has written less.
  for (const key of ['a', 'b', 'c', 'second']) {
    await write(other, key)
  }
}

test("the inbox's rollback after a deadlock isn't mistaken for the caller's", async () => {
  onTestFinished(containDeadlocks(tx))
  await startLargerTransaction()

  const [afterDeadlock] = await Promise.all([
    tx.query(INSERT_SECOND).catch((error: unknown) => ({ error, isRollingBack: findQueuedRollback(tx) !== undefined })),
    write(other, 'first'),
  ])

  expect(afterDeadlock).toMatchObject({ error: { code: 'ER_LOCK_DEADLOCK' }, isRollingBack: false })
})

test("a statement that is queued behind a deadlock doesn't autocommit if the connection is closing", async () => {
  const closing = await open()
  await closing.beginTransaction()
  await write(closing, 'closing')
  containDeadlocks(closing)
  await startLargerTransaction()

  const outcomes = await Promise.allSettled([
    closing.query(INSERT_SECOND),
    closing.query(`INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('A', 'queued', '{}')`),
    closing.end(),
    write(other, 'closing'),
  ])

  const fulfilled = { status: 'fulfilled' }
  expect(outcomes).toMatchObject([{ reason: { code: 'ER_LOCK_DEADLOCK' } }, fulfilled, fulfilled, fulfilled])
  expect(await asRoot.query(`SELECT id FROM outbox.events WHERE ordering_key = 'queued'`)).toEqual([])
})

test("a deadlock starts no transaction once the handler's library has released the connection", async () => {
  onTestFinished(containDeadlocks(tx, () => false))
  await startLargerTransaction()

  const [outcome] = await Promise.allSettled([tx.query(INSERT_SECOND), write(other, 'first')])

  expect(outcome).toMatchObject({ reason: { code: 'ER_LOCK_DEADLOCK' } })
  expect(await queryIsInTransaction(tx)).toBe(false)
})

test('outbox.write throws if a deadlock has rolled back the mysql2 transaction', async () => {
  await startLargerTransaction()
  const outcomes = await Promise.allSettled([write(tx, 'second'), write(other, 'first')])
  expect(outcomes).toMatchObject([{ reason: { code: 'ER_LOCK_DEADLOCK' } }, { status: 'fulfilled' }])

  await tx.ping()
  await expectWriteRejected()
})

test('outbox.write succeeds after an SQL error that left the mysql2 transaction open', async () => {
  await expect(tx.query('SELECT nothing')).rejects.toThrow('nothing')
  await expect(write(tx, 'second')).resolves.toHaveLength(1)
})
