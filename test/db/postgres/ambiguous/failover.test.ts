import { randomUUID } from 'node:crypto'
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { startPostgres } from '../../../../src/local/postgres/server.js'
import { createOutbox, createDataApiDatabase } from '../../../../src/client/drivers/data-api.js'
import { createRdsDataClient } from '../../../../src/db/data-api/client.js'
import { systemClock } from '../../../../src/platform/system-clock.js'
import type { FaultRule, InjectedFault } from '../../../support/database/data-api.js'
import { relayRig } from '../../../support/relay/relay.js'
import { ScriptedPublisher } from '../../../support/relay/scripted-publisher.js'

// Use a separate server because the tests kill it.
const postgres = await startPostgres()
afterAll(() => postgres.stop())
const rig = await relayRig({ postgresUrl: postgres.url() })
const { resourceArn, secretArn, database: name, clientConfig } = rig.api
await rig.api.db.query('CREATE TABLE orders (id uuid PRIMARY KEY)')
// Prevent uncommitted changes from being flushed to the WAL, even on a slow machine.
await rig.api.db.query(`ALTER SYSTEM SET wal_writer_delay = '10s'`)
await rig.api.db.query('ALTER SYSTEM SET autovacuum = off')
await rig.api.db.query('SELECT pg_reload_conf()')

let restarted: Promise<void> = Promise.resolve()
const resetDatabase = async () => {
  await restarted
  await rig.reset()
  await rig.api.db.query('TRUNCATE orders')
}
beforeEach(resetDatabase)

/** Kills all server processes and restarts the server in the background. */
const failOver = async () => {
  await postgres.crash()
  restarted = postgres.restart()
}
const moments: readonly (readonly [moment: string, fault: InjectedFault])[] = [
  ['after the call runs but before its response', { kind: 'drop-reply', meanwhile: failOver }],
  ['before the call runs', { kind: 'reset', meanwhile: failOver }],
]

describe.each(['claim', 'settle'])("a PostgreSQL crash during a relay's %s call", (name) => {
  it.each(moments)("doesn't lose, duplicate or reorder events if the crash happens %s", async (_, fault) => {
    const queue = new ScriptedPublisher()
    await rig.write(`SELECT 'Made', '{"i": ' || i || '}', 'key-' || i % 9, NULL FROM generate_series(1, 200) i`)
    rig.api.inject({ match: `.${name}(`, fault })

    const { totals } = await rig.pass({ publishers: { queue }, passMs: 60_000 })

    expect(queue.accepted).toHaveLength(200)
    expect(queue.order.violations).toEqual([])
    expect(totals).toMatchObject({ delivered: 200, leaseLost: 0 })
    expect((await rig.status(`status = 'delivered' AND attempts = 1`)).map(({ id }) => id).sort()).toEqual(
      queue.acceptedIds().sort(),
    )
    expect(await rig.api.db.query('SELECT 1 FROM outbox.queue')).toEqual([])
  })
})

it('a claim interrupted by a PostgreSQL crash is retried without losing or duplicating events', async () => {
  const queue = new ScriptedPublisher()
  await rig.write(`SELECT 'Made', '{}', 'key-' || i % 9, NULL FROM generate_series(1, 200) i`)
  const blocker = await rig.api.db.connect()
  await blocker.query('BEGIN')
  await blocker.query('LOCK TABLE outbox.leases IN ACCESS EXCLUSIVE MODE')

  const pass = rig.pass({ publishers: { queue }, passMs: 60_000 })
  const waiting = `SELECT 1 FROM pg_stat_activity WHERE query LIKE '%.claim(%' AND wait_event_type = 'Lock'`
  await vi.waitFor(async () => expect(await rig.api.db.query(waiting)).toHaveLength(1), { timeout: 60_000 })
  await failOver()

  expect((await pass).totals).toMatchObject({ delivered: 200, leaseLost: 0 })
  expect(queue.accepted).toHaveLength(200)
  expect(queue.order.violations).toEqual([])
})

it("a lease that expires while PostgreSQL is down doesn't increase its events' crash counts", async () => {
  const queue = new ScriptedPublisher()
  await rig.write(`SELECT 'Made', '{}', NULL, NULL FROM generate_series(1, 20)`)
  const lease = { token: randomUUID(), sendBy: { remainingMs: () => 0 } }
  const request = { lease, leaseMs: 1, relay: 'killed', limits: new Map([['queue', {}]]), suspects: 'none' } as const
  await rig.store.claim({ ...request, maxRows: 20, maxBytes: 700_000, waitMs: 0 })

  await failOver()
  await restarted

  await rig.pass({ publishers: { queue } })

  expect(queue.accepted.map(({ crashes }) => crashes)).toEqual(Array.from({ length: 20 }, () => 0))
})

describe("a PostgreSQL crash during a writer's transaction", () => {
  const database = createDataApiDatabase({
    resourceArn,
    secretArn,
    database: name,
    client: createRdsDataClient(clientConfig),
  })
  const outbox = createOutbox()
  const points: readonly (readonly [what: string, rule: Omit<FaultRule, 'fault'>])[] = [
    ['the start of the transaction', { operation: 'BeginTransaction' }],
    ["the service's own statement", { match: 'INSERT INTO orders' }],
    ['the event insert', { match: '.events (id' }],
    ['the commit', { operation: 'CommitTransaction' }],
  ]
  describe.each(points)('at %s', (_, rule) => {
    it.each(moments)(
      'the business row is stored once and its event is delivered if the crash happens %s',
      async (__, fault) => {
        const id = randomUUID()
        rig.api.inject({ ...rule, fault })

        const ids = await database.transaction(
          async (tx) => {
            await tx.execute('INSERT INTO orders (id) VALUES (CAST(:id AS uuid))', { id })
            return outbox.write(tx, [{ eventType: 'OrderCreated', orderingKey: id, payload: { id } }])
          },
          { maxAttempts: 3 },
        )
        expect(await rig.api.db.query('SELECT id FROM orders')).toEqual([{ id }])
        expect(await rig.api.db.query('SELECT id FROM outbox.events')).toEqual(ids.map((event) => ({ id: event })))

        const queue = new ScriptedPublisher()
        await rig.pass({ publishers: { queue } })
        expect(queue.acceptedIds()).toEqual(ids)
      },
    )
  })

  it('the commit is reported as ambiguous if cleanup deletes the event before the writer can look it up', async () => {
    let lateMs = 0
    const clock = { ...systemClock, nowMs: () => systemClock.nowMs() + lateMs }
    const client = createRdsDataClient(clientConfig)
    const delayedDatabase = createDataApiDatabase({ resourceArn, secretArn, database: name, client, clock })
    const meanwhile = async () => {
      await postgres.crash()
      await postgres.restart()
      await vi.waitFor(() => rig.api.db.query('DELETE FROM outbox.queue'), { timeout: 60_000 })
      await rig.api.db.query('DELETE FROM outbox.events')
      // Advance the clock by the minimum retention.
      lateMs = 60_000
    }

    rig.api.inject({ operation: 'CommitTransaction', fault: { kind: 'drop-reply', meanwhile } })
    const placed = delayedDatabase.transaction(
      async (tx) => {
        await tx.execute('INSERT INTO orders (id) VALUES (CAST(:id AS uuid))', { id: randomUUID() })
        return outbox.write(tx, [{ eventType: 'OrderCreated', payload: {} }])
      },
      { maxAttempts: 3 },
    )

    await expect(placed).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await rig.api.db.query('SELECT 1 AS n FROM orders')).toEqual([{ n: 1 }])
  })

  const crashes: readonly (readonly [
    what: string,
    crash: () => Promise<void>,
    outcome: 'tried again' | 'ambiguous',
  ])[] = [
    [
      'and the server is restarted',
      async () => {
        await postgres.crash()
        await postgres.restart()
      },
      'tried again',
    ],
    [
      'and the server recovers by itself',
      async () => {
        const victim = await rig.api.db.connect()
        const { rows } = await victim.query<{ pid: number }>('SELECT pg_backend_pid() AS pid')

        // Wait for the other backends to exit. Until then, the server could flush the data that must be lost.
        const witness = await rig.api.db.connect()
        const ended = new Promise((resolve) => witness.once('error', resolve).once('end', resolve))
        process.kill(rows[0]!.pid, 'SIGKILL')
        await ended
        await vi.waitFor(() => rig.api.db.query('SELECT 1'), { timeout: 60_000 })
      },
      // The two transactions are indistinguishable, so the writer must not report a commit.
      'ambiguous',
    ],
  ]
  /** Crashes the server before the commit and reports whether another transaction reused the transaction ID. */
  const placeOrderDuringCrash = async (crash: () => Promise<void>) => {
    const id = randomUUID()
    const allocateXid = async () =>
      Number((await rig.api.db.query<{ xid: string }>(`SELECT pg_current_xact_id()::text AS xid`))[0]?.xid)
    let writerXid = 0
    const laterXids: number[] = []
    const meanwhile = async () => {
      await crash()
      while (laterXids.length < 20) {
        laterXids.push(await allocateXid())
      }
    }

    rig.api.inject({ operation: 'CommitTransaction', fault: { kind: 'reset', meanwhile } })
    const placed = database.transaction(
      async (tx) => {
        await tx.execute('INSERT INTO orders (id) VALUES (CAST(:id AS uuid))', { id })
        if (writerXid === 0) {
          writerXid = Number((await tx.execute('SELECT CAST(pg_current_xact_id() AS text) AS xid')).rows[0]?.['xid'])
        }
        return outbox.write(tx, [{ eventType: 'OrderCreated', payload: {} }])
      },
      { maxAttempts: 3 },
    )
    const ids = await placed.catch((error: unknown) => error)
    return { id, ids, isReused: laterXids.includes(writerXid) }
  }
  it.each(crashes)(
    "a commit isn't mistaken for successful if its transaction ID is reused after PostgreSQL crashes %s",
    async (_, crash, outcome) => {
      let order = await placeOrderDuringCrash(crash)
      // The ID is reused only if none of the transaction reached the WAL, which depends on timing.
      for (let attemptsLeft = 5; !order.isReused && attemptsLeft > 0; attemptsLeft--) {
        await resetDatabase()
        order = await placeOrderDuringCrash(crash)
      }
      expect(order.isReused).toBe(true)

      const [orders, events] = [
        await rig.api.db.query('SELECT id FROM orders'),
        await rig.api.db.query<{ id: string }>('SELECT id FROM outbox.events'),
      ]
      if (outcome === 'ambiguous') {
        expect([order.ids, orders, events]).toMatchObject([{ kind: 'ambiguous' }, [], []])
      } else {
        expect([order.ids, orders]).toEqual([events.map((event) => event.id), [{ id: order.id }]])
      }
    },
  )
})
