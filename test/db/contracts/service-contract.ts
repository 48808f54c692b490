import { RDSData } from '@aws-sdk/client-rds-data'
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import {
  createDataApiDatabase,
  createInbox,
  createOutbox,
  type DataApiTransaction,
} from '../../../src/client/drivers/data-api.js'
import type { ServedDataApi } from '../../support/database/data-api.js'
import type { DriverDatabase, DriverUnderTest } from './driver-contract.js'

/** Tests our Data API client as a service uses it. `user` has the same grants as in the driver contract. */
export function describeDataApiService(
  engine: 'postgres' | 'mysql',
  owner: DriverDatabase,
  api: ServedDataApi,
  user: string,
): void {
  const isMysql = engine === 'mysql'
  const client = new RDSData({ ...api.clientConfig, maxAttempts: 1 })
  afterAll(() => client.destroy())
  const buildTarget = (username: string) => ({
    resourceArn: api.resourceArn,
    secretArn: api.secretFor(username),
    database: api.database,
  })

  const target = buildTarget(user)
  const database = createDataApiDatabase({ client, ...target })
  const outbox = createOutbox()
  const event = { eventType: 'A', payload: {} }
  const insertOrderSql = (id: number) => `INSERT INTO orders (id) VALUES (${id})`
  const countOrdersAndEvents = () =>
    Promise.all(['orders', 'outbox.events'].map(async (table) => (await owner.query(`SELECT id FROM ${table}`)).length))

  describe('a service on the Data API', () => {
    beforeEach(async () => {
      for (const table of ['orders', 'outbox.queue', 'outbox.events', 'outbox.inbox_events']) {
        await owner.query(`DELETE FROM ${table}`)
      }
    })

    test('a commit waits for unawaited calls and fails if one has an unhandled error', async () => {
      const runWithoutAwait = (call: (tx: DataApiTransaction) => Promise<unknown>) =>
        database.transaction(async (tx) => {
          await tx.execute(insertOrderSql(1))
          // Hide the rejection from the test runner without marking the call as awaited.
          void Promise.prototype.then.call(call(tx), undefined, () => undefined)
        })
      await expect(runWithoutAwait((tx) => outbox.write(tx, [{ ...event, eventType: '' }]))).rejects.toThrow(
        'eventType',
      )
      await expect(runWithoutAwait((tx) => tx.execute('SELECT :n', { n: NaN }))).rejects.toThrow('"n" is NaN')

      await runWithoutAwait((tx) => outbox.write(tx, [event]))
      expect(await countOrdersAndEvents()).toEqual([1, 1])
    })

    test('transaction() waits for a running inbox.once callback', async () => {
      const inbox = createInbox({ consumer: 'stock', database })

      await database.transaction(
        (other) =>
          new Promise<void>((leave) => {
            void inbox.once(other, 'e2', async () => {
              leave()
              await new Promise((resolve) => setTimeout(resolve, 50))
              await other.execute(insertOrderSql(2))
            })
          }),
      )

      expect(await countOrdersAndEvents()).toEqual([1, 0])
    })

    test('rollback() has no effect if commit() is already in progress', async () => {
      const tx = await database.begin()
      await outbox.write(tx, [event])
      await Promise.all([tx.commit(), tx.rollback()])

      expect(await countOrdersAndEvents()).toEqual([0, 1])
    })

    test('a commit checks whether another client aborted the transaction only if tx.transactionId was read', async () => {
      const countStatements = async (work: (tx: DataApiTransaction) => Promise<unknown>) => {
        api.requests.length = 0
        await database.transaction((tx) => outbox.write(tx, [event]).then(() => work(tx)))
        return api.requests.filter(({ body }) => body['transactionId'] !== undefined && body['sql'] !== undefined)
          .length
      }
      expect([
        await countStatements(() => Promise.resolve()),
        await countStatements((tx) => Promise.resolve(tx.transactionId)),
      ]).toEqual([1, 2])

      // On MySQL only a deadlock aborts a transaction, and it has the effect of this statement.
      const sql = isMysql ? 'ROLLBACK AND CHAIN' : insertOrderSql(1)
      const aborted = createInbox({ consumer: 'stock', database }).handle('e1', async (tx) => {
        await tx.execute(insertOrderSql(1))
        await client.executeStatement({ ...target, transactionId: tx.transactionId, sql }).catch(() => undefined)
      })
      await expect(aborted).rejects.toThrow('because another client ran a failing statement with this transactionId')
      expect(await countOrdersAndEvents()).toEqual([0, 2])
    })

    test('joinTransaction rejects an empty transaction ID', () => {
      expect(() => database.joinTransaction('')).toThrow(
        'transactionId must be the ID returned by BeginTransaction, not ""',
      )
    })

    test.runIf(!isMysql).for([
      ['counts the rows of an INSERT with RETURNING', 'INSERT INTO orders VALUES (1), (2) RETURNING id', 2],
      [
        'counts the rows of an INSERT after a CTE with quoted parentheses',
        "/* ( */ WITH n AS (SELECT 1 AS id, ')' AS a, $x$)$x$ AS b) insert INTO orders SELECT id FROM n returning id",
        1,
      ],
      [
        'is 0 for a SELECT whose CTE inserts a row',
        'WITH written AS (INSERT INTO orders VALUES (1) RETURNING id) SELECT id FROM written',
        0,
      ],
      [
        'is 0 for a SELECT that mentions UPDATE in a string and a comment',
        "WITH n AS (SELECT 1) SELECT 'update orders returning id' AS text FROM n -- update returning",
        0,
      ],
    ] as const)('updatedRows %s', async ([, sql, updatedRows]) => {
      const result = await database.transaction((tx) => tx.execute(sql))
      expect(result.updatedRows).toBe(updatedRows)
    })

    const deadlock = isMysql ? "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213" : "RAISE USING ERRCODE = '40P01'"
    const timeout = isMysql
      ? "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 3024"
      : "RAISE 'canceling statement due to statement timeout' USING ERRCODE = '57014'"
    test.for([
      ['a timeout', timeout, ''],
      ['a deadlock (call preceded by a line comment)', deadlock, '-- UPDATE\n'],
      ['a deadlock (call preceded by a nested comment)', deadlock, isMysql ? '/* /* */ ' : '/* /* */ SELECT */ '],
    ] as const)(
      "a procedure isn't retried if it committed part of its work before %s",
      async ([, failure, comment]) => {
        const schemaPrefix = isMysql ? `${api.database}.` : ''
        const body = `BEGIN INSERT INTO ${schemaPrefix}orders SELECT count(*) FROM ${schemaPrefix}orders; COMMIT; ${failure}; END`
        await owner.query(
          `CREATE PROCEDURE ${schemaPrefix}charge_in_parts() ${isMysql ? body : `LANGUAGE plpgsql AS $$ ${body} $$`}`,
        )
        onTestFinished(async () => {
          await owner.query(`DROP PROCEDURE ${schemaPrefix}charge_in_parts`)
        })
        const shortDeadlineDatabase = createDataApiDatabase({ client, ...target, defaultDeadlineMs: 5_000 })
        const error = await shortDeadlineDatabase
          .execute({ sql: `${comment}CALL charge_in_parts()`, repeatable: false })
          .catch((reason: unknown) => reason)

        expect(await countOrdersAndEvents()).toEqual([1, 0])
        expect(error).toMatchObject({
          kind: 'ambiguous',
          message: expect.stringContaining('may have committed part') as string,
        })
      },
    )

    test.for([
      [
        'an INSERT with "call" in a comment is retried after a deadlock',
        { sql: `/* call */ ${insertOrderSql(1)}`, repeatable: false, message: 'deadlock detected; SQLState: 40001' },
      ],
      [
        'a repeatable DO statement is retried after a deadlock',
        { sql: isMysql ? 'DO 1' : "DO 'BEGIN END'", repeatable: true, message: 'deadlock detected; SQLState: 40001' },
      ],
      [
        'a non-repeatable DO statement is retried after a "too many connections" error',
        {
          sql: isMysql ? 'DO 1' : "DO 'BEGIN END'",
          repeatable: false,
          message: 'too many connections; SQLState: 53300',
        },
      ],
    ] as const)('%s', async ([, { message, ...statement }]) => {
      api.requests.length = 0
      api.inject({ match: statement.sql, fault: { kind: 'error', name: 'DatabaseErrorException', message } })
      await database.execute(statement)

      expect(api.requests).toHaveLength(2)
    })

    test.runIf(!isMysql)(
      "a permission error suggests GRANT outbox_writer if the user's trigger writes the event",
      async () => {
        const username = `triggering_${api.database.slice(-8)}`
        await owner.query(`
        CREATE ROLE ${username} LOGIN;
        CREATE SCHEMA audit;
        CREATE TABLE audit.events (event_type text, payload text);
        CREATE TABLE refunds (schema_name text);
        GRANT INSERT ON refunds TO ${username};
        CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
          EXECUTE format('INSERT INTO %I.events (event_type, payload) VALUES (''A'', ''{}'')', NEW.schema_name);
          RETURN NEW;
        END $$;
        CREATE TRIGGER announce AFTER INSERT ON refunds FOR EACH ROW EXECUTE FUNCTION announce()`)
        onTestFinished(async () => {
          await owner.query(
            `DROP TABLE refunds; DROP SCHEMA audit CASCADE; DROP OWNED BY ${username}; DROP ROLE ${username}`,
          )
        })
        const refund = (schema: string) =>
          createDataApiDatabase({ client, ...buildTarget(username) }).transaction((tx) =>
            tx.execute('INSERT INTO refunds VALUES (:schema)', { schema }),
          )

        await expect(refund('audit')).rejects.toThrow(`run GRANT USAGE ON SCHEMA "audit" TO ${username}`)
        await expect(refund('outbox')).rejects.toThrow(`run GRANT outbox_writer TO ${username}`)

        // A consumer has this privilege for its inbox.
        await owner.query(`GRANT USAGE ON SCHEMA outbox TO ${username}`)
        await expect(refund('outbox')).rejects.toThrow(`run GRANT outbox_writer TO ${username}`)

        await owner.query(`GRANT outbox_writer TO ${username}`)
        await refund('outbox')
        expect(await countOrdersAndEvents()).toEqual([0, 1])
      },
    )

    test("repeating a write with idempotency keys returns the original IDs even if they don't fit in one response", async () => {
      const events = Array.from({ length: 5_100 }, (_, n) => ({
        ...event,
        idempotencyKey: String(n).padStart(200, 'k'),
      }))
      const write = () => database.transaction((tx) => outbox.write(tx, events, { onDuplicate: 'skip' }))
      const ids = await write()

      expect([new Set(ids).size, await write()]).toEqual([events.length, ids])
    })

    test('database.execute rejects a SQL string and asks for { sql, repeatable }', async () => {
      await expect(database.execute('SELECT 1' as never)).rejects.toThrow('expects { sql, repeatable }')
    })

    test('a permission error suggests a working GRANT if the statement names a table with and without quotes', async () => {
      const username = `quoting_${api.database.slice(-8)}`
      const table = isMysql ? `${api.database}.orders` : 'orders'
      await owner.query(`CREATE USER ${username}${isMysql ? " IDENTIFIED BY 'any'" : ''}`)
      await owner.query(`GRANT INSERT ON ${table} TO ${username}`)
      onTestFinished(async () => {
        await owner.query(`REVOKE ALL ON ${table} FROM ${username}`)
        await owner.query(`DROP USER ${username}`)
      })

      const service = createDataApiDatabase({ client, ...buildTarget(username) })
      const quotedTable = isMysql ? '`orders`' : '"orders"'
      const statement = { sql: `SELECT id FROM ${quotedTable} UNION SELECT id FROM orders`, repeatable: true }

      const message = await service.execute(statement).then(() => '', String)
      expect(message).toContain('run GRANT SELECT ON')
      await owner.query(message.slice(message.indexOf('GRANT')))

      expect(await service.execute(statement)).toMatchObject({ rows: [] })
    })

    test.runIf(!isMysql)(
      'a permission error suggests one sufficient GRANT unless the object is ambiguous',
      async () => {
        const username = `advised_${api.database.slice(-8)}`
        await owner.query(`
        CREATE ROLE ${username} LOGIN;
        CREATE SCHEMA sales CREATE TABLE invoices (id serial) CREATE TABLE sales (id int PRIMARY KEY) CREATE TABLE orders (id int);
        CREATE TABLE sales."Orders" (id int);
        CREATE SCHEMA closed CREATE TABLE invoices (id serial)`)
        onTestFinished(async () => {
          await owner.query(`DROP SCHEMA sales, closed CASCADE; DROP OWNED BY ${username}; DROP ROLE ${username}`)
        })

        const service = createDataApiDatabase({ client, ...buildTarget(username) })
        const hasMerge = !/^PostgreSQL 1[34]\./.test(await service.serverVersion())
        const merge = 'MERGE INTO sales.sales USING (SELECT 5 AS n) s ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n)'
        const rows: readonly (readonly [string, string?])[] = [
          ['/* 1 */ CREATE TABLE sales.notes (id int)', 'CREATE ON SCHEMA "sales"'],
          ['CREATE TABLE IF NOT EXISTS closed.notes (id int)', 'USAGE, CREATE ON SCHEMA "closed"'],
          ['CREATE TEMP VIEW notes AS SELECT id FROM closed.invoices', 'USAGE ON SCHEMA "closed"'],
          ['CREATE SCHEMA notes', `CREATE ON DATABASE "${api.database}"`],
          ['INSERT INTO sales.invoices DEFAULT VALUES', 'USAGE ON SEQUENCE sales.invoices_id_seq'],
          ["SELECT setval('sales.invoices_id_seq', 5)", 'USAGE, UPDATE ON SEQUENCE sales.invoices_id_seq'],
          ['SELECT last_value FROM sales.invoices_id_seq', 'USAGE, SELECT ON SEQUENCE sales.invoices_id_seq'],
          ['INSERT INTO sales.invoices SELECT id FROM sales.sales', 'SELECT ON sales.sales'],
          ['INSERT INTO sales.sales SELECT id FROM sales.sales', 'SELECT, INSERT ON sales.sales'],
          [
            'INSERT INTO sales.sales VALUES (1) ON CONFLICT ON CONSTRAINT sales_pkey DO NOTHING',
            'SELECT, INSERT ON sales.sales',
          ],
          ...(hasMerge ? [[merge, 'SELECT, INSERT ON sales.sales'] as const] : []),
          ['INSERT INTO "sales"."orders" SELECT id FROM Sales.ORDERS', 'SELECT, INSERT ON "sales"."orders"'],
          ['INSERT INTO sales."Orders" SELECT id FROM sales.Orders'],
          ['INSERT INTO sales.orders SELECT id FROM orders'],
        ]

        for (const [sql, expected] of rows) {
          await owner.query(
            `DROP OWNED BY ${username}; GRANT USAGE ON SCHEMA sales TO ${username}; GRANT INSERT ON sales.invoices TO ${username}`,
          )
          const message = await service.execute({ sql, repeatable: false }).then(() => '', String)

          expect(message, sql).toContain(
            expected === undefined ? 'grant it the outbox role' : `run GRANT ${expected} TO ${username}`,
          )
          if (expected === undefined) {
            continue
          }
          await owner.query(`GRANT ${expected} TO ${username}`)
          await service.execute({ sql, repeatable: false })
        }

        // This schema looks like an outbox whose shared roles are disabled.
        await owner.query('CREATE TABLE closed.events (id uuid)')
        const write = service.transaction((tx) => createOutbox({ schema: 'closed' }).write(tx, [event]))
        await expect(write).rejects.toThrow('grant it the outbox role')
      },
    )

    test.runIf(isMysql)(
      'a permission error explains how to grant and activate outbox_writer for a MySQL user without a role',
      async () => {
        const username = `plain_${api.database.slice(-8)}`
        await owner.query(`CREATE USER ${username} IDENTIFIED BY 'any'`)
        onTestFinished(async () => {
          await owner.query(`DROP USER ${username}`)
        })
        await owner.query(`GRANT SHOW VIEW ON ${api.database}.* TO ${username}`)
        const write = () =>
          createDataApiDatabase({ client, ...buildTarget(username) }).transaction((tx) => outbox.write(tx, [event]))

        const [, advice = ''] = /run (GRANT .*)/.exec(await write().then(() => '', String)) ?? []
        for (const sql of advice.split('; ')) {
          await owner.query(sql)
        }
        expect(advice).toContain('new sessions')

        for (const { id } of await owner.query(
          `SELECT id AS id FROM information_schema.processlist WHERE user = '${username}'`,
        )) {
          await owner.query(`KILL ${String(id)}`)
        }
        await write()
        expect(await countOrdersAndEvents()).toEqual([0, 1])
      },
    )

    test("a permission error suggests checking the schema if the user has another outbox's writer role", async () => {
      const role = `pr_${api.database.slice(-8)}`
      const username = `${role}_0123abcd`
      const writerRole = `"outbox_writer.${role}"`

      await owner.query(`CREATE ROLE ${writerRole}`)
      await owner.query(`CREATE ROLE ${role}`)
      await owner.query(`GRANT ${writerRole} TO ${role}`)
      if (isMysql) {
        await owner.query(`CREATE USER ${username} IDENTIFIED BY 'any' DEFAULT ROLE ${role}`)
        await owner.query(`GRANT SHOW VIEW ON ${api.database}.* TO ${username}`)
      } else {
        await owner.query(`CREATE ROLE ${username} LOGIN IN ROLE ${role}`)
      }
      onTestFinished(async () => {
        await owner.query(`DROP USER ${username}, ${role}, ${writerRole}`)
      })

      const preview = createDataApiDatabase({ client, ...buildTarget(username) })
      const write = preview.transaction((tx) => outbox.write(tx, [event]))

      await expect(write).rejects.toThrow(`${writerRole}, so check that it writes to the intended schema`)
      await expect(write).rejects.not.toThrow('GRANT outbox_writer')
    })

    test("permission errors suggest each GRANT that a consumer's role needs until the handler succeeds", async () => {
      const role = `role_${api.database.slice(-8)}`
      const username = `${role}_0123abcd`
      const setUp = isMysql
        ? [
            `CREATE USER ${username} IDENTIFIED BY 'any' DEFAULT ROLE ${role}`,
            `GRANT SHOW VIEW ON ${api.database}.* TO ${username}`,
          ]
        : [`CREATE ROLE ${username} LOGIN IN ROLE ${role}`]
      for (const sql of [`CREATE ROLE ${role}`, ...setUp]) {
        await owner.query(sql)
      }
      onTestFinished(async () => {
        for (const sql of [
          ...(isMysql ? [] : [`DROP OWNED BY ${role}`]),
          `DROP USER ${username}`,
          `DROP ROLE ${role}`,
        ]) {
          await owner.query(sql)
        }
      })

      const service = createDataApiDatabase({ client, ...buildTarget(username) })
      const handle = () =>
        createInbox({ consumer: 'granted', database: service }).handle('e1', async (tx) => {
          await tx.execute(insertOrderSql(1))
          await tx.execute('UPDATE orders SET id = 2 WHERE id = 1')
          await outbox.write(tx, [event])
        })

      const granted: string[] = []
      while (granted.length < 6) {
        const grant = await handle().then(
          () => undefined,
          (error: unknown) => /run (GRANT .*)/.exec(String(error))?.[1] ?? String(error),
        )
        if (grant === undefined) {
          break
        }
        granted.push(grant.replaceAll(/['"`]/g, '').replace(`${api.database}.`, '').replace(role, 'role'))
        await owner.query(grant)
      }

      expect(granted).toEqual([
        ...(isMysql ? [] : ['GRANT USAGE ON SCHEMA outbox TO role']),
        'GRANT SELECT, INSERT, DELETE ON outbox.inbox_events TO role',
        'GRANT INSERT ON orders TO role',
        'GRANT SELECT, UPDATE ON orders TO role',
        'GRANT outbox_writer TO role',
      ])
    })
  })
}

/** A connection as transactional test libraries set it up: inside a transaction, with savepoints for nested ones. */
export interface TestConnection {
  query(sql: unknown, ...more: unknown[]): Promise<unknown>
}

export async function beginTestTransaction(connection: TestConnection): Promise<void> {
  const query = connection.query.bind(connection)
  const nested: Record<string, string> = {
    begin: 'SAVEPOINT test',
    commit: 'RELEASE SAVEPOINT test',
    rollback: 'ROLLBACK TO SAVEPOINT test',
  }
  await query('BEGIN')
  connection.query = (sql, ...more) => {
    const { text, sql: other = text ?? sql } = Object(sql) as Record<string, unknown>
    const replacement = nested[String(other).toLowerCase()]
    return replacement === undefined ? query(sql, ...more) : query(replacement)
  }
}

/** Redelivers an event after its handler fails and returns the orders visible in the test's transaction. */
export async function failAndRedeliver<Tx>(driver: DriverUnderTest<Tx>, connection: TestConnection): Promise<unknown> {
  const inbox = driver.createInbox()
  await connection.query('INSERT INTO orders (id) VALUES (101)')
  const placeOrder = (tx: Tx) => driver.run(tx, 'INSERT INTO orders (id) VALUES (102)')

  await expect(
    inbox.handle('nested', (tx) => placeOrder(tx).then(() => Promise.reject(new Error('no')))),
  ).rejects.toThrow('no')
  await inbox.handle('nested', placeOrder)
  const result = await connection.query('SELECT id FROM orders WHERE id > 100 ORDER BY id')
  const rows = (Array.isArray(result) ? result[0] : (result as { rows: unknown }).rows) as { id: unknown }[]
  return rows.map(({ id }) => Number(id))
}
