// This file runs only in `check:full`. Each pool has one connection unless the library needs a second.
import { RDSData } from '@aws-sdk/client-rds-data'
import { MikroORM as MysqlOrm } from '@mikro-orm/mysql'
import { EntitySchema, MikroORM } from '@mikro-orm/postgresql'
import { PrismaMariaDb } from '@prisma/adapter-mariadb'
import { PrismaPg } from '@prisma/adapter-pg'
import createKnex from 'knex'
import { Kysely, PostgresDialect, sql as kyselySql } from 'kysely'
import { DataApiDialect } from 'kysely-data-api'
import pg from 'pg'
import { Sequelize } from 'sequelize'
import { DataSource } from 'typeorm'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import * as onKysely from '../../../src/client/drivers/kysely.js'
import { findLibraryPool } from '../../../src/client/drivers/connections/pools.js'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import { createInbox } from '../../../src/client/drivers/sql.js'
import {
  createId,
  describeQueryTimeout,
  insertOrder,
  QUERY_TIMEOUT_MS,
  readOrders,
} from '../../db/contracts/query-timeout-contract.js'
import { describeTimeout, invocation, sessionRunning } from '../../db/contracts/timeout-contract.js'
import { startConsumerDatabase } from '../../support/database/consumer-database.js'
import { PrismaClient as MysqlClient } from './generated/mysql/client.js'
import { PrismaClient } from './generated/postgres/client.js'
import { connectPrisma8, runInPrisma8 } from './prisma-8.js'

for (const engine of ['postgres', 'mysql'] as const) {
  const database = await startConsumerDatabase(engine)
  const { login } = database
  const isMysql = engine === 'mysql'
  const extra = isMysql ? { allowPublicKeyRetrieval: true } : {}
  const options = { consumer: 'stock', schema: database.schema }
  const pool = { min: 0, max: 1 }

  const createPrismaInbox = (max: number) => {
    const prisma = isMysql
      ? (new MysqlClient({
          adapter: new PrismaMariaDb({ ...login, ...extra, connectionLimit: max }),
        }) as unknown as PrismaClient)
      : new PrismaClient({ adapter: new PrismaPg({ ...login, max }) })
    afterAll(() => prisma.$disconnect())
    return onPrisma.createInbox({ database: prisma, ...options })
  }
  describeTimeout(`Prisma on ${engine}`, database, {
    inbox: createPrismaInbox(1),
    withSecondConnection: createPrismaInbox(2),
    prepare: (tx, sql) => () => tx.$executeRawUnsafe(sql),
  })

  if (!isMysql) {
    const createPrisma8Inbox = (max: number) =>
      onPrisma.createInbox({ database: connectPrisma8(login, max), ...options })
    const [inbox, withSecondConnection] = [createPrisma8Inbox(1), createPrisma8Inbox(2)]
    describeTimeout('Prisma 8', database, {
      inbox,
      withSecondConnection,
      prepare: (tx, sql) => () => runInPrisma8(tx, sql),
    })

    test('Prisma 8: the deadline cancels a statement in a nested transaction', async () => {
      const { context, expire } = invocation({ graceMs: 10_000 })
      const insert = 'INSERT INTO orders (id) VALUES (8)'
      const release = await database.hold(insert)

      const result = withSecondConnection.handle(
        'nested',
        (tx) => tx.transaction((inner) => runInPrisma8(inner, insert)),
        {
          context,
          redelivered: false,
        },
      )
      const session = await sessionRunning(database, insert)
      expire()

      try {
        await expect(result).rejects.toMatchObject({ code: 'HandlerTimedOut' })
        await expect
          .poll(() => database.query(`SELECT 1 FROM pg_stat_activity WHERE pid = ${String(session)}`))
          .toEqual([])
      } finally {
        await release()
      }
    })
  }

  const typeorm = await new DataSource({
    type: engine,
    ...login,
    username: login.user,
    poolSize: 1,
    extra,
  }).initialize()
  afterAll(() => typeorm.destroy())
  describeTimeout(`TypeORM on ${engine}`, database, {
    inbox: createInbox({ database: typeorm, ...options }),
    prepare: (manager, sql) => () => manager.query(sql),
  })

  const knex = createKnex({ client: isMysql ? 'mysql2' : 'pg', connection: { ...login, ...extra }, pool })
  afterAll(() => knex.destroy())
  describeTimeout(`Knex on ${engine}`, database, {
    inbox: createInbox({ database: knex, ...options }),
    prepare: (trx, sql) => () => trx.raw(sql),
  })

  const sequelize = new Sequelize({
    dialect: engine,
    ...login,
    username: login.user,
    dialectOptions: extra,
    pool,
    logging: false,
  })
  afterAll(() => sequelize.close())
  describeTimeout(`Sequelize on ${engine}`, database, {
    inbox: createInbox({ database: sequelize, ...options }),
    prepare: (transaction, sql) => () => sequelize.query(sql, { transaction }),
  })

  test(`findLibraryPool recognizes TypeORM, Knex and Sequelize pools but not transactions on ${engine}`, async () => {
    expect(findLibraryPool(typeorm)).toBeDefined()
    expect(findLibraryPool(knex)).toBeDefined()
    expect(findLibraryPool(sequelize)).toBeDefined()

    expect(await typeorm.transaction((manager) => Promise.resolve(findLibraryPool(manager)))).toBeUndefined()
    expect(await knex.transaction((trx) => Promise.resolve(findLibraryPool(trx)))).toBeUndefined()
  })

  const Order = new EntitySchema<{ id: number }>({
    name: 'Order',
    tableName: 'orders',
    properties: { id: { type: 'number', primary: true } },
  })
  const createMikroOrmInbox = async (max: number) => {
    const orm = await (isMysql ? (MysqlOrm as unknown as typeof MikroORM) : MikroORM).init({
      ...login,
      dbName: login.database,
      driverOptions: extra,
      pool: { min: 0, max },
      entities: [Order],
      ensureDatabase: false,
      logger: () => undefined,
    })
    afterAll(() => orm.close())
    return createInbox({ database: orm.em, ...options })
  }
  const withSecondConnection = await createMikroOrmInbox(2)
  describeTimeout(`MikroORM on ${engine}`, database, {
    inbox: await createMikroOrmInbox(1),
    withSecondConnection,
    prepare: (em, sql) => () => em.execute(sql),
  })

  test(`MikroORM on ${engine}: the deadline cancels the flush of a handler's changed entities`, async () => {
    const { context, expire } = invocation({ graceMs: 10_000 })
    const release = await database.hold('INSERT INTO orders (id) VALUES (7)')

    const result = withSecondConnection.handle('flushed', (em) => Promise.resolve(em.create(Order, { id: 7 })), {
      context,
    })
    await sessionRunning(
      database,
      isMysql ? 'insert into `orders` (`id`) values (7)' : 'insert into "orders" ("id") values (7)',
    )
    expire()
    await expect(result).rejects.toMatchObject({ code: 'HandlerTimedOut' })

    await release()
    expect(await withSecondConnection.handle('flushed', () => Promise.resolve())).toMatchObject({ handled: true })
  })

  // This version of Kysely does not reject late statements, and its dialect rolls back without a statement.
  const { api } = database
  const client = new RDSData({ ...api.clientConfig, maxAttempts: 1 })
  afterAll(() => client.destroy())
  const driver = { client, resourceArn: api.resourceArn, secretArn: api.secretFor(login.user), database: api.database }
  describeTimeout(`Kysely with the RDS Data API on ${engine}`, database, {
    inbox: onKysely.createInbox({
      database: new Kysely<object>({ dialect: new DataApiDialect({ mode: engine, driver }) }),
      ...options,
    }),
    prepare: (trx, sql) => () => kyselySql.raw(sql).execute(trx),
    keepsSession: true,
  })
}

const server = await startConsumerDatabase('postgres')
const consumer = 'stock'
const timeout = { query_timeout: QUERY_TIMEOUT_MS }
const settings = { ...server.login, ...timeout, max: 1 }
const transactionOptions = { timeout: 60_000, maxWait: 60_000 }

const createPrisma = (poolOrSettings: pg.Pool | pg.PoolConfig) =>
  new PrismaClient({ adapter: new PrismaPg(poolOrSettings, { disposeExternalPool: true }), transactionOptions })

const prismaSetups: Record<string, (connect: typeof createPrisma) => Promise<PrismaClient>> = {
  Prisma: (connect) => Promise.resolve(connect(settings)),
  'An extended Prisma client': (connect) => Promise.resolve(connect(settings).$extends({}) as unknown as PrismaClient),
  'Prisma on a pool that is already connected': async (connect) => {
    const prisma = connect(new pg.Pool(settings))
    await prisma.$queryRaw`SELECT 1`
    return prisma
  },
}
for (const [name, setUp] of Object.entries(prismaSetups)) {
  describeQueryTimeout(name, server, async () => {
    const prisma = await setUp(createPrisma)
    const inbox = onPrisma.createInbox({ consumer, database: prisma })
    await prisma.$queryRaw`SELECT 1`
    return {
      inbox,
      run: (tx, sql) => tx.$executeRawUnsafe(sql),
      nest: (tx, step) => tx.$transaction(step),
      end: () => prisma.$disconnect(),
    }
  })
}

test('Prisma warns about a query_timeout if it created its pool before the inbox', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  Reflect.deleteProperty(globalThis, Symbol.for('aurora-outbox-relay.query-timeout-warning'))
  const prisma = createPrisma(settings)
  onTestFinished(() => prisma.$disconnect())
  await prisma.$connect()
  const statement = insertOrder(createId())
  const release = await server.hold(statement)

  await onPrisma
    .createInbox({ consumer, database: prisma })
    .handle('hidden', (tx) => tx.$executeRawUnsafe(statement).catch(release))

  expect(warn).toHaveBeenCalledWith(expect.stringContaining('statement_timeout'), 'QueryTimeoutWarning')
})

const createKnexWith = (connection: object) => createKnex({ client: 'pg', connection, pool: { min: 0, max: 1 } })

describeQueryTimeout('Knex', server, () => {
  const knex = createKnexWith({ ...server.login, ...timeout })
  return {
    inbox: createInbox({ consumer, database: knex }),
    run: (trx, sql) => trx.raw(sql),
    nest: (trx, step) => trx.transaction(step),
    end: () => knex.destroy(),
  }
})

test('Knex replaces a connection if it stops waiting for the rollback before the query_timeout', async () => {
  const knex = createKnexWith({ ...server.login, query_timeout: 600_000 })
  const statement = insertOrder(createId())
  const release = await server.hold(statement)
  onTestFinished(() => release().then(() => knex.destroy()))
  const inbox = createInbox({ consumer, database: knex })

  const failed = inbox.handle('slow', async (trx) => trx.raw(statement).options({ query_timeout: 100 }))

  await expect(failed).rejects.toThrow('Query read timeout')
  expect(await inbox.handle('next', () => Promise.resolve())).toMatchObject({ handled: true })
})

describeQueryTimeout('TypeORM', server, async () => {
  const { login } = server
  const source = new DataSource({ type: 'postgres', ...login, username: login.user, poolSize: 1, extra: timeout })
  return {
    inbox: createInbox({ consumer, database: await source.initialize() }),
    run: (manager, sql) => manager.query(sql),
    nest: (manager, step) => manager.transaction(step),
    end: () => source.destroy(),
  }
})

test("TypeORM runs the redelivery after a nested transaction couldn't start", async () => {
  const { login } = server
  const source = await new DataSource({ type: 'postgres', ...login, username: login.user, poolSize: 1 }).initialize()
  onTestFinished(() => source.destroy())
  const inbox = createInbox({ consumer, database: source })

  const failed = inbox.handle('nested-start', async (manager) => {
    await Promise.allSettled([manager.query('SELECT 1 / 0')])
    await manager.transaction(() => Promise.resolve())
  })

  await expect(failed).rejects.toThrow('current transaction is aborted')
  expect(await inbox.handle('nested-start', () => Promise.resolve())).toMatchObject({ handled: true })
})

describeQueryTimeout('Sequelize', server, () => {
  const { login } = server
  const sequelize = new Sequelize({
    dialect: 'postgres',
    ...login,
    username: login.user,
    dialectOptions: timeout,
    pool: { max: 1 },
    logging: false,
  })
  return {
    inbox: createInbox({ consumer, database: sequelize }),
    run: (transaction, sql) => sequelize.query(sql, { transaction }),
    end: () => sequelize.close(),
  }
})

describeQueryTimeout('Kysely 0.27', server, () => {
  const kysely = new Kysely<object>({ dialect: new PostgresDialect({ pool: new pg.Pool(settings) }) })
  return {
    inbox: onKysely.createInbox({ consumer, database: kysely }),
    run: (trx, sql) => kyselySql.raw(sql).execute(trx),
    end: () => kysely.destroy(),
  }
})

test('MikroORM never commits a step and its fallback if the query_timeout drops the rollback to a savepoint', async () => {
  const orm = await MikroORM.init({
    ...server.login,
    dbName: server.login.database,
    driverOptions: timeout,
    entities: [
      new EntitySchema<{ id: number }>({ name: 'Unused', properties: { id: { type: 'number', primary: true } } }),
    ],
    ensureDatabase: false,
    logger: () => undefined,
  })
  onTestFinished(() => orm.close())
  const stepId = createId()
  const fallbackId = createId()
  const release = await server.hold(insertOrder(stepId))

  const handled = createInbox({ consumer, database: orm.em }).handle('savepoint', async (em) => {
    await em.transactional((step) => step.execute(insertOrder(stepId))).catch(release)
    await em.execute(insertOrder(fallbackId))
  })

  await expect(handled).rejects.toThrow('Query read timeout')
  expect(await readOrders(server, [stepId, fallbackId])).toEqual([])
})
