// Runs the SQL in docs/guide/require-an-event.md. The server is dedicated because the tests read its log.
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { drizzle } from 'drizzle-orm/aws-data-api/pg'
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import {
  createOutbox as createDataApiOutbox,
  createRdsDataClient,
  type NewEvent,
} from '../../../src/client/drivers/data-api.js'
import { createOutbox as createPgOutbox } from '../../../src/client/drivers/pg.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { startTestDataApi } from '../../support/database/data-api.js'
import { createShop, REQUIRE_EVENT_SQL, runMigration } from '../../support/database/require-event.js'
import { getExample } from '../../support/manual/code-blocks.js'

const GUIDE = 'docs/guide/require-an-event.md'
const guide = readFileSync(GUIDE, 'utf8')
const ENFORCE_SQL = getExample(guide, 'enforce')
const REMOVE_SQL = getExample(guide, 'remove')
const CHECK_SQL = REQUIRE_EVENT_SQL.slice(REQUIRE_EVENT_SQL.indexOf('DO $$'), REQUIRE_EVENT_SQL.indexOf('DROP TRIGGER'))
const CHILD_TABLE_SQL = REQUIRE_EVENT_SQL.replaceAll('orders', 'order_lines').replaceAll(/\bid\b/g, 'order_id')

/** Returns SQL that the guide shows within a sentence, and fails if the guide no longer does. */
function quoteGuide(sql: string): string {
  expect(guide).toContain(`\`${sql}\``)
  return sql
}

const postgres = await startPostgres({
  binDirectory: process.env.OUTBOX_POSTGRES_BIN,
  // The stack's clusters omit everything except the message from their logs.
  settings: ['logging_collector=on', 'log_error_verbosity=terse'],
})
afterAll(() => postgres.stop())

const api = await startTestDataApi({ postgresUrl: postgres.url() })
const users = await createShop(api.db)
const owner = await api.db.connect(users.owner)
const service = await api.db.connect(users.service)
const dataApi = api.databaseAs(users.service)

interface Transaction {
  execute(sql: string): Promise<unknown>
  write(...events: NewEvent[]): Promise<unknown>
}
type RunTransaction = (callback: (tx: Transaction) => Promise<unknown>) => Promise<unknown>

const withConnection =
  (write: Transaction['write']): RunTransaction =>
  async (callback) => {
    await service.query('BEGIN')
    try {
      await callback({ execute: (sql) => service.query(sql), write })
    } catch (error) {
      await service.query('ROLLBACK')
      throw error
    }
    await service.query('COMMIT')
  }

const withDataApi: RunTransaction = (callback) =>
  dataApi.transaction((tx) =>
    callback({
      execute: (sql) => tx.execute(sql),
      write: (...events) => createDataApiOutbox().write(tx, events, { onDuplicate: 'skip' }),
    }),
  )
const withPg = withConnection((...events) => createPgOutbox().write(service, events, { onDuplicate: 'skip' }))
const withPlainSql = withConnection(async (...events) => {
  for (const event of events) {
    await service.query(
      `INSERT INTO outbox.events (event_type, aggregate_type, aggregate_id, idempotency_key, available_at, payload)
     VALUES ($1, $2, $3, $4, $5, '{}') ON CONFLICT DO NOTHING`,
      [event.eventType, event.aggregateType, event.aggregateId, event.idempotencyKey, event.availableAt],
    )
  }
})

const buildEvent = (id: string, fields: Partial<NewEvent> = {}): NewEvent => ({
  eventType: 'OrderChanged',
  aggregateId: id,
  payload: {},
  ...fields,
})
const insertOrder = (id: string) => `INSERT INTO orders (id) VALUES ('${id}')`
const payOrder = (id: string) => `UPDATE orders SET status = 'paid' WHERE id = '${id}'`
const deleteOrder = (id: string) => `DELETE FROM orders WHERE id = '${id}'`
const insertLine = (id: string) => `INSERT INTO order_lines (order_id) VALUES ('${id}')`

/** Creates an order with one line and an event whose idempotency key is the order's ID. */
async function placeOrder(): Promise<string> {
  const id = randomUUID()
  await withPlainSql(async (tx) => {
    await tx.execute(insertOrder(id))
    await tx.execute(insertLine(id))
    await tx.write(buildEvent(id, { idempotencyKey: id }))
  })
  return id
}

const readShop = async () => [
  await api.db.query('SELECT * FROM orders ORDER BY id'),
  await api.db.query('SELECT * FROM order_lines ORDER BY order_id'),
]

async function readLog(): Promise<string> {
  const [row] = await api.db.query<{ log: string }>('SELECT pg_read_file(pg_current_logfile()) AS log')
  return row!.log
}

let logOffset = 0

/** Returns the warnings that the guide's search finds in the server's log since the last call. */
async function readWarnings(): Promise<string[]> {
  // A separate process writes the log, so wait until it has written a later message.
  const marker = randomUUID()
  await api.db.query(`DO $$ BEGIN RAISE LOG '${marker}'; END $$`)
  await expect.poll(readLog, { interval: 5 }).toContain(marker)

  const log = await readLog()
  const newLines = log.slice(logOffset).split('\n')
  logOffset = log.length

  const phrase = /--filter-pattern '"(.+)"'/.exec(guide)![1]!
  return newLines.filter((line) => line.includes(phrase)).flatMap((line) => line.split('WARNING:  ').slice(1))
}

async function removeTrigger(): Promise<void> {
  await owner.query('DROP SCHEMA IF EXISTS require_event CASCADE')
}

async function reinstallTrigger(sql = REQUIRE_EVENT_SQL + CHILD_TABLE_SQL): Promise<void> {
  await removeTrigger()
  await runMigration(owner, sql)
}

beforeEach(async () => {
  await reinstallTrigger()
  await readWarnings()
})

interface Scenario {
  readonly name: string
  /** `id` is an order that an earlier transaction placed, with an event. */
  readonly run: (tx: Transaction, id: string) => Promise<unknown>
}

const losses: readonly (Scenario & { readonly change: string; readonly idSuffix?: string })[] = [
  {
    name: 'an insert forgets its event',
    change: 'INSERT on orders',
    idSuffix: '-new',
    run: (tx, id) => tx.execute(insertOrder(`${id}-new`)),
  },
  { name: 'an update forgets its event', change: 'UPDATE on orders', run: (tx, id) => tx.execute(payOrder(id)) },
  {
    name: 'a delete forgets its event',
    change: 'DELETE on order_lines',
    run: (tx, id) => tx.execute(`DELETE FROM order_lines WHERE order_id = '${id}'`),
  },
  {
    name: 'a child row has no event for its parent',
    change: 'INSERT on order_lines',
    run: (tx, id) => tx.execute(insertLine(id)),
  },
  {
    name: 'an emptied aggregate has no events to write',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.write()
    },
  },
  {
    name: "the function that writes the event isn't awaited",
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      const announcePayment = async () => {
        await setImmediate()
        await tx.write(buildEvent(id))
      }

      await tx.execute(payOrder(id))
      announcePayment().catch(() => undefined)
    },
  },
  {
    name: 'the event has no aggregate ID',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.write({ eventType: 'OrderPaid', payload: {} })
    },
  },
  {
    name: 'the error from an invalid event is caught',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      // The library rejects the event before sending it, but with plain SQL the database does.
      await tx.execute('SAVEPOINT before_event')
      await tx.write(buildEvent(id, { eventType: '' })).catch(() => tx.execute('ROLLBACK TO before_event'))
    },
  },
  {
    name: 'the event is rolled back to a savepoint',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.execute('SAVEPOINT before_event')
      await tx.write(buildEvent(id))
      await tx.execute('ROLLBACK TO before_event')
    },
  },
  {
    name: 'the event is skipped as a duplicate',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.write(buildEvent(id, { idempotencyKey: id }))
    },
  },
  {
    name: 'the event commits in another transaction',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await withDataApi((otherTx) => otherTx.write(buildEvent(id)))
    },
  },
  {
    name: 'two orders change and only one has an event',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.execute(insertOrder(`${id}-new`))
      await tx.write(buildEvent(`${id}-new`))
    },
  },
  {
    name: 'the transaction opts out after the change',
    change: 'UPDATE on orders',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.execute('SET LOCAL app.require_event = off')
    },
  },
]

const correctTransactions: readonly Scenario[] = [
  {
    name: 'writes the event last',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.write(buildEvent(id))
    },
  },
  {
    name: 'writes the event first',
    run: async (tx, id) => {
      await tx.write(buildEvent(id))
      await tx.execute(payOrder(id))
    },
  },
  {
    name: 'writes the event after a later transaction committed one for the same order',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await withDataApi((otherTx) => otherTx.write(buildEvent(id)))
      await tx.write(buildEvent(id))
    },
  },
  {
    name: 'schedules the event',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.write(buildEvent(id, { availableAt: new Date(Date.now() + 3_600_000) }))
    },
  },
  {
    name: 'writes the event in a released savepoint',
    run: async (tx, id) => {
      await tx.execute(payOrder(id))
      await tx.execute('SAVEPOINT nested')
      await tx.write(buildEvent(id))
      await tx.execute('RELEASE nested')
    },
  },
  {
    name: 'rolls its change back to a savepoint',
    run: async (tx, id) => {
      await tx.execute('SAVEPOINT nested')
      await tx.execute(payOrder(id))
      await tx.execute('ROLLBACK TO nested')
    },
  },
  {
    name: 'saves unchanged values',
    run: (tx, id) => tx.execute(`UPDATE orders SET id = id, status = status WHERE id = '${id}'`),
  },
  {
    name: "changes only a column that isn't listed",
    run: (tx, id) => tx.execute(`UPDATE orders SET note = 'gift' WHERE id = '${id}'`),
  },
  {
    name: "adds a child row and writes its parent's event",
    run: async (tx, id) => {
      await tx.execute(insertLine(id))
      await tx.write(buildEvent(id))
    },
  },
  {
    name: 'deletes an order and its lines with one event',
    run: async (tx, id) => {
      await tx.execute(deleteOrder(id))
      await tx.write(buildEvent(id))
    },
  },
  {
    name: 'opts out before a backfill',
    run: async (tx, id) => {
      await tx.execute(quoteGuide('SET LOCAL app.require_event = off'))
      await tx.execute(payOrder(id))
    },
  },
]

describe.each([
  ['/data-api', withDataApi],
  ['pg', withPg],
  ['plain SQL', withPlainSql],
])('a transaction using %s', (_, transaction) => {
  test.each(losses)('rolls back when enforcing if $name', async ({ run, change, idSuffix = '' }) => {
    const id = await placeOrder()
    await owner.query(ENFORCE_SQL)
    const before = await readShop()

    await expect(transaction((tx) => run(tx, id))).rejects.toThrow(
      `${change} has no outbox event with aggregate ID '${id}${idSuffix}'`,
    )

    expect(await readShop()).toEqual(before)
  })

  test.each(losses)('commits and logs a warning by default if $name', async ({ run, change, idSuffix = '' }) => {
    const id = await placeOrder()
    const before = await readShop()

    await transaction((tx) => run(tx, id))

    expect(await readShop()).not.toEqual(before)
    expect(await readWarnings()).toEqual([`${change} has no outbox event with aggregate ID '${id}${idSuffix}'`])
  })

  test.each(correctTransactions)('is accepted in both modes if it $name', async ({ run }) => {
    const firstId = await placeOrder()
    const secondId = await placeOrder()

    await transaction((tx) => run(tx, firstId))
    expect(await readWarnings()).toEqual([])

    await owner.query(ENFORCE_SQL)
    await expect(transaction((tx) => run(tx, secondId))).resolves.not.toThrow()
  })
})

describe('the installed trigger', () => {
  test('rejects an autocommit change with SQLSTATE 23000 until the owner returns to warnings', async () => {
    const id = await placeOrder()

    await owner.query(ENFORCE_SQL)
    await expect(service.query(payOrder(id))).rejects.toMatchObject({ code: '23000' })

    await owner.query(quoteGuide('DELETE FROM require_event.mode'))
    await service.query(payOrder(id))
    expect(await readWarnings()).toHaveLength(1)
  })

  test('checks a test that rolls back if it makes the constraint immediate', async () => {
    const id = await placeOrder()
    await owner.query(ENFORCE_SQL)
    onTestFinished(async () => {
      await service.query('ROLLBACK')
    })

    await service.query('BEGIN')
    await service.query(payOrder(id))

    await expect(service.query(quoteGuide('SET CONSTRAINTS require_event IMMEDIATE'))).rejects.toThrow(id)
  })

  test('shows its message to Drizzle on the Data API if the transaction ends with the check', async () => {
    const id = await placeOrder()
    await owner.query(ENFORCE_SQL)
    const client = createRdsDataClient(api.clientConfig)
    onTestFinished(() => client.destroy())
    const { resourceArn, database } = api
    const db = drizzle({ client, resourceArn, database, secretArn: api.secretFor(users.service) })

    const result = db.transaction(async (tx) => {
      await tx.execute(payOrder(id))
      await tx.execute(quoteGuide('SET CONSTRAINTS require_event IMMEDIATE'))
    })

    await expect(result).rejects.toHaveProperty('cause.message', expect.stringContaining(id))
  })

  test('accepts only a prefixed aggregate ID if its expression has the prefix', async () => {
    const id = await placeOrder()
    const expression = quoteGuide("'order-' || COALESCE(NEW.id, OLD.id)")
    await reinstallTrigger(REQUIRE_EVENT_SQL.replace('COALESCE(NEW.id, OLD.id)', expression))
    await owner.query(ENFORCE_SQL)
    const payWithEventFor = (aggregateId: string) =>
      withPg(async (tx) => {
        await tx.execute(payOrder(id))
        await tx.write(buildEvent(aggregateId))
      })

    await expect(payWithEventFor(id)).rejects.toThrow(`order-${id}`)
    await expect(payWithEventFor(`order-${id}`)).resolves.toBeUndefined()
  })

  test("doesn't accept another kind of aggregate's event if its query includes the type", async () => {
    const id = await placeOrder()
    const condition = quoteGuide("AND aggregate_type = 'order'")
    await reinstallTrigger(REQUIRE_EVENT_SQL.replace('>= now()', `>= now() ${condition}`))
    await owner.query(ENFORCE_SQL)
    const payWithEventFor = (aggregateType: string) =>
      withPg(async (tx) => {
        await tx.execute(payOrder(id))
        await tx.write(buildEvent(id, { aggregateType }))
      })

    await expect(payWithEventFor('customer')).rejects.toThrow(id)
    await expect(payWithEventFor('order')).resolves.toBeUndefined()
  })

  test('checks only one transition if its condition names the new value', async () => {
    const id = await placeOrder()
    const condition = quoteGuide("NEW.status = 'paid' AND")
    await reinstallTrigger(
      REQUIRE_EVENT_SQL.replace(quoteGuide('INSERT OR DELETE OR'), '').replace('WHEN (', `WHEN (${condition} `),
    )

    await service.query(`UPDATE orders SET status = 'packed' WHERE id = '${id}'`)
    expect(await readWarnings()).toEqual([])

    await service.query(payOrder(id))
    await service.query(payOrder(id))
    expect(await readWarnings()).toHaveLength(1)
  })

  test.each([
    ['json', '{"gift": true}', '{"gift": false}'],
    ['json[]', '{1}', '{2}'],
    ['xml', '<a/>', '<b/>'],
    ['point', '(1,2)', '(2,1)'],
    // The function's search path doesn't include the operators of an extension.
    ['hstore', 'a=>1', 'a=>2'],
    ['text', '', null],
  ])('reports only a real change to a %s column', async (type, oldValue, newValue) => {
    await api.db.query('CREATE EXTENSION IF NOT EXISTS hstore')
    await owner.query(`CREATE TABLE carts (id integer, status ${type})`)
    onTestFinished(async () => {
      await owner.query('DROP TABLE carts')
    })
    await owner.query('INSERT INTO carts VALUES (1, $1)', [oldValue])
    await runMigration(owner, REQUIRE_EVENT_SQL.replaceAll('orders', 'carts'))

    await owner.query('UPDATE carts SET status = $1', [oldValue])
    expect(await readWarnings()).toEqual([])

    await owner.query('UPDATE carts SET status = $1', [newValue])
    expect(await readWarnings()).toHaveLength(1)
  })

  test.each([
    ['read events', 'SELECT aggregate_id FROM outbox.events'],
    ['change the mode', 'DELETE FROM require_event.mode'],
    ['call the function', 'SELECT require_event.orders()'],
  ])("doesn't let the service %s", async (_, sql) => {
    await expect(service.query(sql)).rejects.toMatchObject({ code: '42501' })
  })

  test('fails writes after the outbox is dropped, until it is removed too', async () => {
    onTestFinished(async () => {
      await owner.query('ROLLBACK')
    })
    await owner.query('BEGIN; DROP SCHEMA outbox CASCADE; SET CONSTRAINTS ALL IMMEDIATE; SAVEPOINT dropped')

    await expect(owner.query(insertOrder('late'))).rejects.toThrow('"outbox.events" does not exist')

    await owner.query('ROLLBACK TO dropped')
    await owner.query(REMOVE_SQL)
    expect(await owner.query(insertOrder('late'))).toMatchObject({ rowCount: 1 })
    expect(await owner.query(insertLine('late'))).toMatchObject({ rowCount: 1 })
  })
})

describe('the migration', () => {
  const countTriggers = async () => (await api.db.query("SELECT FROM pg_trigger WHERE tgname = 'require_event'")).length

  const migrateThroughDataApi = (statements: readonly string[]) =>
    api.databaseAs(users.owner).transaction(async (tx) => {
      for (const statement of statements) {
        await tx.execute(statement)
      }
    })

  test('installs the trigger through the Data API without a warning', async () => {
    await removeTrigger()

    await migrateThroughDataApi(REQUIRE_EVENT_SQL.split('\n\n'))
    expect(await readWarnings()).toEqual([])

    await service.query(insertOrder(randomUUID()))
    expect(await readWarnings()).toHaveLength(1)
  })

  test('can run again to watch another column, which keeps the mode', async () => {
    const id = await placeOrder()
    await owner.query(ENFORCE_SQL)

    await migrateThroughDataApi(REQUIRE_EVENT_SQL.replaceAll('status', 'note').split('\n\n'))

    expect(await service.query(payOrder(id))).toMatchObject({ rowCount: 1 })
    await expect(service.query(`UPDATE orders SET note = 'gift' WHERE id = '${id}'`)).rejects.toThrow(id)
  })

  test('finds a misspelled column in a table that has a NOT NULL domain', async () => {
    const createTable = 'CREATE DOMAIN sku AS text NOT NULL; CREATE TABLE items (id sku, state text);'

    const result = runMigration(owner, createTable + REQUIRE_EVENT_SQL.replaceAll('orders', 'items'))

    await expect(result).rejects.toThrow('no field "status"')
  })

  test('can alter the table after changing its rows only if it opts out first', async () => {
    const sql = `${payOrder(await placeOrder())}; ALTER TABLE orders ALTER note DROP DEFAULT`

    await expect(runMigration(owner, sql)).rejects.toThrow('pending trigger events')
    await expect(runMigration(owner, `SET LOCAL app.require_event = off; ${sql}`)).resolves.toBeUndefined()
  })

  test('rolls back through the Data API if a later statement fails', async () => {
    await removeTrigger()

    const result = migrateThroughDataApi([...REQUIRE_EVENT_SQL.split('\n\n'), 'SELECT * FROM missing'])

    await expect(result).rejects.toThrow('"missing" does not exist')
    expect(await countTriggers()).toBe(0)
    expect(await api.db.query("SELECT FROM pg_namespace WHERE nspname = 'require_event'")).toEqual([])
  })

  test.each([
    ['the ID column', 'COALESCE(NEW.id', 'COALESCE(NEW.idd', 'no field "idd"'],
    ['a compared column', 'OLD.status', 'OLD.state', 'no field "state"'],
    ["the outbox's schema", 'outbox.events', 'outbx.events', '"outbx.events" does not exist'],
  ])('fails on an empty table if %s is misspelled', async (_, text, typo, message) => {
    await owner.query('TRUNCATE orders, order_lines')

    await expect(reinstallTrigger(REQUIRE_EVENT_SQL.replace(text, typo))).rejects.toThrow(message)

    expect(await countTriggers()).toBe(0)
  })

  test("fails if its user can't read events", async () => {
    await removeTrigger()
    await owner.query(`GRANT CREATE ON DATABASE ${api.database} TO ${users.service}`)
    onTestFinished(async () => {
      await owner.query(`REVOKE CREATE ON DATABASE ${api.database} FROM ${users.service}`)
    })

    await expect(runMigration(service, REQUIRE_EVENT_SQL)).rejects.toThrow('permission denied for table events')
  })

  test('fails if it renames a column that the function reads and then runs the check', async () => {
    const result = runMigration(owner, `ALTER TABLE orders RENAME status TO state; ${CHECK_SQL}`)

    await expect(result).rejects.toThrow('no field "status"')
  })

  test('can rename a column by dropping the function and running the edited SQL, which keeps the mode', async () => {
    await owner.query(ENFORCE_SQL)
    onTestFinished(async () => {
      await owner.query('ALTER TABLE orders RENAME state TO status')
    })

    await runMigration(
      owner,
      `${quoteGuide('DROP FUNCTION require_event.orders() CASCADE')};
       ALTER TABLE orders RENAME status TO state;
       ${REQUIRE_EVENT_SQL.replaceAll('status', 'state')}`,
    )

    const id = await placeOrder()
    await expect(service.query(`UPDATE orders SET state = 'paid' WHERE id = '${id}'`)).rejects.toThrow(id)
  })
})
