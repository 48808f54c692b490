import { execFile, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest'
import { installOnMysql } from '../../support/database/mysql-connection.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const hasPhp = spawnSync('php', ['--version']).status === 0
const examples = { pdo: 'examples/php/place-order.php', laravel: 'examples/laravel/PlaceOrder.php' } as const
const slowPolling = { interval: 200 }
type Kind = keyof typeof examples

if (!hasPhp) {
  it.skip(
    "the PHP examples are skipped because PHP isn't installed: apt-get install php-cli php-mysql php-illuminate-database",
  )
} else {
  describe('the PHP examples', async () => {
    const schema = `php_${randomUUID().slice(0, 8)}`
    const api = await startMysqlDataApi([schema])
    const shop = `shop_${randomUUID().slice(0, 8)}`
    const { hostname: host, port } = new URL(inject('mysqlUrl'))
    const connection = JSON.stringify({ host, port, database: api.database, username: shop, password: 'any' })
    const folder = await mkdtemp(path.join(tmpdir(), 'outbox-php-'))

    beforeAll(async () => {
      const { database } = api
      await installOnMysql(inject('mysqlUrl'), schema)
      await api.query(`CREATE TABLE ${database}.orders
      (id BIGINT AUTO_INCREMENT PRIMARY KEY, customer VARCHAR(255) NOT NULL UNIQUE, total DECIMAL(10, 2) NOT NULL) CHARACTER SET utf8mb4`)
      await api.query(`CREATE USER ${shop} IDENTIFIED BY 'any'`)
      await api.query(`GRANT ALL ON ${database}.* TO ${shop}`)

      // Use the grants from the guide.
      await api.query(`GRANT outbox_writer TO ${shop}`)
      await api.query(`SET DEFAULT ROLE ALL TO ${shop}`)
      for (const [kind, file] of Object.entries(examples)) {
        await writeFile(path.join(folder, kind), (await readFile(file, 'utf8')).replaceAll('outbox.', `${schema}.`))
      }
    })
    afterAll(async () => {
      await rm(folder, { recursive: true })
      await api.query(`DROP USER ${shop}`)
    })

    const placeOrder = (kind: Kind, customer: string, ...extraArgs: readonly string[]) =>
      promisify(execFile)('php', [
        'test/db/mysql/php/service.php',
        kind,
        path.join(folder, kind),
        connection,
        customer,
        ...extraArgs,
      ])
    const readOrders = (customer: string) =>
      api.query<{ id: number; total: string }>(`SELECT id, total FROM ${api.database}.orders WHERE customer = ?`, [
        customer,
      ])
    const readEvents = (customer: string) =>
      api.query(
        `SELECT event_type, ordering_key, payload, ROUND(TIMESTAMPDIFF(SECOND, created_at, available_at) / 3600) AS hours
        FROM ${schema}.events WHERE payload ->> '$.customer' = ? ORDER BY event_type`,
        [customer],
      )
    /**
     * Lists the service's transactions waiting for a lock. MySQL returns stale results if it's polled ten times per
     * second.
     */
    const listWaitingTransactions = async () => {
      const rows = await api.query<{ id: string }>(
        `SELECT t.trx_id AS id FROM information_schema.innodb_trx t JOIN information_schema.processlist p ON p.id = t.trx_mysql_thread_id
          WHERE p.db IN (?, ?) AND t.trx_state = 'LOCK WAIT'`, // A trigger uses its owner's user and database.
        [schema, api.database],
      )
      return rows.map(({ id }) => id)
    }
    /**
     * Opens a transaction that locks every ordering key. It writes more than an order does so that it wins any
     * deadlock.
     */
    const holdKeys = async () => {
      const other = await api.connect()
      await other.beginTransaction()
      const events = Array.from({ length: 100 }, () => `('Other', '{}')`)
      await other.query(`INSERT INTO ${schema}.events (event_type, payload) VALUES ${events.join()}`)
      await other.query(`SELECT 1 FROM ${schema}.writer_locks FOR UPDATE`) // The scan also locks the gaps, where new keys go.
      return other
    }

    it.each(['pdo', 'laravel'] as const)(
      'the %s example commits an order with an immediate and a scheduled event, preserving UTF-8 text',
      async (kind) => {
        const customer = `Zoë Ключ 🔑 ${kind}`
        await placeOrder(kind, customer)
        const [order] = await readOrders(customer)
        expect(order).toMatchObject({ total: '19.90' })

        const payload = JSON.stringify({ orderId: order?.id, customer })
        expect(await readEvents(customer)).toEqual([
          {
            event_type: 'OrderCreated',
            ordering_key: `order-${order?.id}`,
            payload,
            hours: null,
          },
          {
            event_type: 'ReviewWanted',
            ordering_key: null,
            payload,
            hours: '72',
          },
        ])
      },
    )

    it.each(['pdo', 'laravel'] as const)(
      'the %s example discards the order and its events on rollback',
      async (kind) => {
        const customer = `refused ${kind}`
        await expect(placeOrder(kind, customer, 'fail')).rejects.toThrow('the card was refused')
        expect([await readOrders(customer), await readEvents(customer)]).toEqual([[], []])
      },
    )

    it.each(['pdo', 'laravel'] as const)(
      'the %s example retries the whole transaction after a deadlock',
      async (kind) => {
        const customer = `deadlock ${kind}`
        const other = await holdKeys()

        const placed = placeOrder(kind, customer)
        await expect.poll(listWaitingTransactions, slowPolling).toHaveLength(1)

        // This waits for the service's order while the service waits for a key. It succeeds only if MySQL rolls back
        // the order.
        await other.query(`INSERT INTO ${api.database}.orders (customer, total) VALUES (?, 0)`, [customer])
        await other.rollback()
        await placed

        expect(await readOrders(customer)).toMatchObject([{ total: '19.90' }])
        expect(await readEvents(customer)).toHaveLength(2)
      },
    )

    it("both examples retry a transaction that times out waiting for an ordering key's lock", async ({
      onTestFinished,
    }) => {
      await api.query('SET GLOBAL innodb_lock_wait_timeout = 5')
      onTestFinished(async () => {
        await api.query('SET GLOBAL innodb_lock_wait_timeout = DEFAULT')
      })
      const other = await holdKeys()

      const placed = [placeOrder('pdo', 'patient pdo'), placeOrder('laravel', 'patient laravel')]
      await expect.poll(listWaitingTransactions, slowPolling).toHaveLength(2)
      const first = await listWaitingTransactions()
      await expect
        .poll(async () => (await listWaitingTransactions()).filter((id) => !first.includes(id)), slowPolling)
        .toHaveLength(2)

      await other.rollback()
      await Promise.all(placed)

      for (const kind of ['pdo', 'laravel']) {
        expect(await readOrders(`patient ${kind}`)).toHaveLength(1)
        expect(await readEvents(`patient ${kind}`)).toHaveLength(2)
      }
    })
  })
}
