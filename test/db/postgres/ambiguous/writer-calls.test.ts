import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import { createDataApiDatabase, createOutbox, type DataApiDatabase } from '../../../../src/client/drivers/data-api.js'
import { DATA_API_LIMITS } from '../../../../src/local/data-api/shared/limits.js'
import type { ServiceResponse } from '../../../../src/local/shared/service.js'
import { callFailures, type FaultRule } from '../../../support/database/data-api.js'
import { holdTimers } from '../../../support/relay/held-timers.js'
import { startServiceDatabase, type ServiceDatabase } from '../../../support/database/service-database.js'
import { sleepingSessions } from '../../../support/database/postgres.js'
import { TestClock } from '../../../support/relay/test-clock.js'

const idleTimers = holdTimers(DATA_API_LIMITS.transactionIdleMs)
const statementTimers = holdTimers(DATA_API_LIMITS.statementTimeoutMs)
let service: ServiceDatabase
const outbox = createOutbox()

beforeAll(async () => {
  service = await startServiceDatabase()
})
afterEach(async () => {
  service.server.clearFaults()
  idleTimers.expire()
  await expect.poll(() => service.server.dataApi.openTransactions().length).toBe(0)
  await service.server.db.query('TRUNCATE outbox.events, outbox.queue, orders')
  service.server.requests.length = 0
})

const placeOrder = (database: DataApiDatabase = service.database, pause: () => unknown = () => undefined) =>
  database.transaction(
    async (tx) => {
      await tx.execute('INSERT INTO orders (id) VALUES (:id)', { id: 1 })
      await pause()
      return outbox.write(tx, [
        { eventType: 'OrderCreated', orderingKey: 'order-1', payload: { orderId: 1 } },
        { eventType: 'OrderPaid', orderingKey: 'order-1', payload: { orderId: 1 } },
      ])
    },
    { maxAttempts: 3 },
  )
/** Returns a database that gives up after 500 ms of backoff, excluding server time. */
function openWithShortDeadline(): DataApiDatabase {
  const { client, resourceArn, secretArn, server } = service
  return createDataApiDatabase({
    client,
    resourceArn,
    secretArn,
    database: server.database,
    defaultDeadlineMs: 500,
    clock: new TestClock(),
  })
}
const countTransactions = () =>
  service.server.requests.filter(({ operation }) => operation === 'BeginTransaction').length
/** Checks that the order, its events and their ordered queue rows were each stored once. */
const expectStoredOnce = async (ids: readonly string[]) => {
  expect(await service.server.db.query('SELECT id::int FROM orders')).toEqual([{ id: 1 }])
  expect(await service.server.db.query('SELECT id FROM outbox.events ORDER BY id')).toEqual(
    [...ids].sort().map((id) => ({ id })),
  )
  expect(await service.server.db.query('SELECT event_id FROM outbox.queue ORDER BY seq')).toEqual(
    ids.map((id) => ({ event_id: id })),
  )
}

const points: readonly (readonly [name: string, rule: Omit<FaultRule, 'fault'>])[] = [
  ['the start of the transaction', { operation: 'BeginTransaction' }],
  ["the service's own statement", { operation: 'Execute', match: 'INSERT INTO orders' }],
  ['the event insert', { operation: 'Execute', match: '.events (id' }],
  ['the commit', { operation: 'CommitTransaction' }],
]

describe.each(points)('transaction() with a fault at %s', (_, point) => {
  test.each(callFailures.filter(([, { kind }]) => kind !== 'twice'))(
    'stores the business row and its events once if the call %s',
    async (__, fault) => {
      service.server.inject({ ...point, fault })
      const requests = service.server.requests

      await expectStoredOnce(await placeOrder())
      expect(
        requests.filter(
          ({ operation, sql = '' }) => operation === point.operation && sql.includes(String(point.match ?? '')),
        ).length,
      ).toBeGreaterThan(1)
    },
  )
})

test('a commit that is silently sent twice succeeds without repeating the transaction', async () => {
  service.server.inject({ operation: 'CommitTransaction', fault: { kind: 'twice' } })
  const ids = await placeOrder()

  expect(countTransactions()).toBe(1)
  await expectStoredOnce(ids)
})

test('each event is stored once if both the insert and the commit are silently sent twice', async () => {
  service.server.inject({ match: 'INSERT INTO "outbox".events', fault: { kind: 'twice' } })
  service.server.inject({ operation: 'CommitTransaction', fault: { kind: 'twice' } })

  const ids = await placeOrder()

  expect(countTransactions()).toBe(1)
  await expectStoredOnce(ids)
})

test('a commit that is sent twice is reported as ambiguous if the transaction wrote no events', async () => {
  service.server.inject({ operation: 'CommitTransaction', fault: { kind: 'twice' } })
  const placed = service.database.transaction((tx) => tx.execute('INSERT INTO orders (id) VALUES (:id)', { id: 1 }), {
    maxAttempts: 3,
  })

  await expect(placed).rejects.toMatchObject({ kind: 'ambiguous' })
  expect(countTransactions()).toBe(1)
})

test('transaction() fails with transaction-lost if BeginTransaction never gets a response', async () => {
  service.server.inject({ operation: 'BeginTransaction', times: 1000, fault: { kind: 'reset' } })
  await expect(placeOrder(openWithShortDeadline())).rejects.toMatchObject({ kind: 'transaction-lost' })
})

test('a commit that is sent twice is reported as ambiguous if looking up its outcome fails', async () => {
  service.server.inject({ operation: 'CommitTransaction', fault: { kind: 'twice' } })
  const fault = { kind: 'error', name: 'AccessDeniedException', status: 403 } as const
  service.server.inject({ operation: 'Execute', match: 'AS outcome', times: 100, fault })

  await expect(placeOrder()).rejects.toMatchObject({ kind: 'ambiguous' })
  expect(countTransactions()).toBe(1)
})

describe('when a Data API call reaches the database late', () => {
  const holdBack = (rule: Omit<FaultRule, 'fault'>) => {
    let arrive = (): void => undefined
    let onResponse: (lateResponse: ServiceResponse) => void = () => undefined
    const until = new Promise<void>((resolve) => (arrive = resolve))
    const response = new Promise<ServiceResponse>((resolve) => (onResponse = resolve))
    service.server.inject({ ...rule, fault: { kind: 'late', until, arrived: onResponse } })
    return () => {
      arrive()
      return response
    }
  }

  test.each(points.slice(1))(
    '%s changes nothing after its transaction was abandoned and its retry has committed',
    async (_, point) => {
      const releaseCall = holdBack(point)
      const ids = await placeOrder()
      const { status, headers } = await releaseCall()

      expect([status, headers['x-amzn-errortype']?.split(':')[0]]).toEqual([404, 'TransactionNotFoundException'])
      await expectStoredOnce(ids)
    },
  )

  test('a commit changes nothing after all its attempts timed out and the transaction was rolled back', async () => {
    const releaseCall = holdBack({ operation: 'CommitTransaction' })
    service.server.inject({ operation: 'CommitTransaction', times: 1000, fault: { kind: 'reset' } })

    const ids = await placeOrder(openWithShortDeadline(), () => {
      if (countTransactions() === 2) {
        service.server.clearFaults()
      }
    })

    expect(countTransactions()).toBe(2)
    expect((await releaseCall()).status).toBe(404)
    await expectStoredOnce(ids)
  })
})

describe('a transaction that the database has ended', () => {
  test('is retried from the start after an idle timeout', async () => {
    let waits = 0
    const ids = await placeOrder(service.database, () => {
      if (++waits === 1) {
        idleTimers.expire()
      }
    })

    expect(waits).toBe(2)
    await expectStoredOnce(ids)
  })

  test('is retried from the start after a statement timeout', async () => {
    let tries = 0
    const placed = service.database.transaction(
      async (tx) => {
        await tx.execute('INSERT INTO orders (id) VALUES (:id)', { id: 1 })
        if (++tries === 1) {
          await tx.execute('SELECT CAST(pg_sleep(60) AS text)')
        }
        return outbox.write(tx, [{ eventType: 'OrderCreated', payload: {} }])
      },
      { maxAttempts: 3 },
    )
    await expect.poll(() => sleepingSessions(service.server.db)).toHaveLength(1)
    statementTimers.expire()
    const ids = await placed

    expect(tries).toBe(2)
    await expectStoredOnce(ids)
  })

  test('is rolled back without a retry after an oversized response', async () => {
    // Aurora MySQL returns this error for every rollback of such a transaction.
    const fault = { kind: 'error-after', name: 'InternalServerErrorException', status: 500 } as const
    service.server.inject({ operation: 'RollbackTransaction', fault })

    const placed = service.database.transaction(
      async (tx) => {
        await outbox.write(tx, [{ eventType: 'OrderCreated', payload: {}, idempotencyKey: 'a' }])
        await tx.execute(`SELECT repeat('x', 70000)`)
      },
      { maxAttempts: 3 },
    )

    await expect(placed).rejects.toMatchObject({ code: 'Sql', kind: 'oversize' })
    expect(service.server.requests.filter(({ operation }) => operation === 'RollbackTransaction')).toHaveLength(1)
    expect(await service.server.db.query('SELECT id FROM outbox.events')).toEqual([])
    expect(countTransactions()).toBe(1)
  })

  test('is retried from the start after its connection was cut', async () => {
    let tries = 0
    const ids = await placeOrder(service.database, async () => {
      if (++tries > 1) {
        return
      }
      await service.server.db.query(
        `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'`,
      )
    })

    expect(tries).toBe(2)
    await expectStoredOnce(ids)
  })
})
