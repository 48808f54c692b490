// This file runs only in `check:full`. It covers MySQL deadlocks in handlers that the generated plans don't produce.
import createKnex from 'knex'
import { Kysely, MysqlDialect, sql } from 'kysely'
import { createPool } from 'mysql2'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import * as onKysely from '../../../src/client/drivers/kysely.js'
import { createInbox } from '../../../src/client/drivers/sql.js'
import { startMysqlServiceDatabase } from '../../support/database/mysql.js'

const { asRoot, connection: login } = await startMysqlServiceDatabase()
const connection = { ...login, allowPublicKeyRetrieval: true }
await asRoot.query(
  `CREATE PROCEDURE ${connection.database}.imitate_deadlock() BEGIN ROLLBACK; SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213; END`,
)
beforeEach(async () => void (await asRoot.query('DELETE FROM orders')))

/** Imitates mysql2 before 3.27, which doesn't report whether a transaction is open. */
function hideStatus(inner: object, done: () => void): void {
  Object.defineProperty(inner, 'serverStatus', { get: () => undefined, set: vi.fn() })
  done()
}

test.for([
  { cause: 'mysql2 is too old', pool: { afterCreate: hideStatus }, ddl: 'DROP TABLE IF EXISTS scratch' },
  { cause: 'the DDL failed', pool: {}, ddl: 'CREATE TABLE orders (id BIGINT)' },
])('Knex: deadlocks undo nothing after a commit that is unreported because $cause', async ({ cause, pool, ddl }) => {
  const database = createKnex({ client: 'mysql2', connection: { ...connection }, pool })
  onTestFinished(() => database.destroy())
  const warnings = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warnings.mockRestore())

  await createInbox({ consumer: 'stock', database }).handle(cause, async (trx) => {
    await Promise.allSettled([trx.raw(ddl)])
    for (const id of [1, 2]) {
      await trx.raw('CALL imitate_deadlock()').catch(() => trx('orders').insert({ id }))
    }
  })

  expect(await asRoot.query('SELECT id FROM orders')).toHaveLength(2)
})

test("Kysely 0.27: a deadlock after the handler's commit leaves no transaction in the pool", async () => {
  const pool = createPool({ ...connection, connectionLimit: 1 })
  const database = new Kysely<object>({ dialect: new MysqlDialect({ pool: pool as never }) })
  onTestFinished(() => database.destroy())

  const inbox = onKysely.createInbox<object>({ consumer: 'stock', database })
  let runLate = (): Promise<unknown> => Promise.resolve()
  await inbox.handle('late', (trx) => {
    runLate = () => sql`CALL imitate_deadlock()`.execute(trx)
    return Promise.resolve()
  })
  await expect(runLate()).rejects.toMatchObject({ errno: 1213 })
  await sql`INSERT INTO orders (id) VALUES (1)`.execute(database)

  expect(await asRoot.query('SELECT id FROM orders')).toHaveLength(1)
})
