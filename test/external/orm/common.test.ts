import { PrismaMariaDb } from '@prisma/adapter-mariadb'
import { PrismaPg } from '@prisma/adapter-pg'
import { DataSource, EntitySchema, type EntityManager } from 'typeorm'
import { afterAll, expect, expectTypeOf, test } from 'vitest'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { describeDriver, type DriverUnderTest } from '../../db/contracts/driver-contract.js'
import { buildDriverVariants } from '../../db/contracts/driver-libraries.js'
import { startEngines, type Engine } from './engines.js'
import { PrismaClient as MysqlClient } from './generated/mysql/client.js'
import { PrismaClient, type Prisma } from './generated/postgres/client.js'
import { connectPrisma8, runInPrisma8, type Prisma8Transaction } from './prisma-8.js'

for (const engine of await startEngines()) {
  describePrisma(engine)
  if (engine.engine === 'postgres') {
    describePrisma8(engine)
  }
  await describeTypeorm(engine)
}

function describePrisma({ engine, title, asRoot, connection, driverOptions }: Engine): void {
  const prisma =
    engine === 'postgres'
      ? new PrismaClient({ adapter: new PrismaPg(connection) })
      : (new MysqlClient({
          adapter: new PrismaMariaDb({ ...connection, ...driverOptions }),
        }) as unknown as PrismaClient)
  afterAll(() => prisma.$disconnect())
  const inbox = onPrisma.createInbox({ consumer: 'stock', database: prisma })
  expectTypeOf(inbox).toEqualTypeOf<onPrisma.PrunableInbox<Prisma.TransactionClient>>()

  const createDriver = (database: PrismaClient): DriverUnderTest<Prisma.TransactionClient> => ({
    createOutbox: onPrisma.createOutbox,
    createInbox: (options) => onPrisma.createInbox({ consumer: 'stock', database, ...options }),
    transaction: (work) => database.$transaction(work),
    run: (tx, sql) => tx.$executeRawUnsafe(sql),
    nonTransactions: [database],
  })
  const createExtendedDriver = (intercept: (run: () => Prisma.PrismaPromise<unknown>) => Promise<unknown>) =>
    createDriver(
      prisma.$extends({ query: { $allOperations: ({ args, query }) => intercept(() => query(args)) } }) as never,
    )
  const uppercaseKeys = (row: object) =>
    Object.fromEntries(Object.entries(row).map(([name, value]) => [name.toUpperCase(), value]))

  describeDriver(`Prisma on ${title}`, asRoot, createDriver(prisma), {
    rowOptions: {
      'an extension that renames columns': createExtendedDriver(async (run) =>
        ((await run()) as object[]).map(uppercaseKeys),
      ),
    },
    unreadableRowOptions: {
      'an extension that drops rows': createExtendedDriver((run) => run().then(() => [])),
      'an extension that leaves the transaction': createExtendedDriver(
        async (run) => (await prisma.$transaction([run()]))[0],
      ),
    },
  })

  test(`Prisma on ${title}: a model's row and its event commit or roll back together`, async () => {
    const placeOrder = (id: number, error?: Error) =>
      prisma.$transaction(async (tx) => {
        await tx.order.create({ data: { id } })
        await onPrisma.createOutbox().write(tx, [{ eventType: 'Placed', payload: { id } }])
        if (error !== undefined) {
          throw error
        }
      })

    await placeOrder(41)
    await expect(placeOrder(42, new Error('out of stock'))).rejects.toThrow('out of stock')

    expect(await prisma.order.findMany({ where: { id: { gt: 40 } } })).toEqual([{ id: 41n }])
    expect(await asRoot.query("SELECT payload FROM outbox.events WHERE event_type = 'Placed'")).toEqual([
      { payload: '{"id":41}' },
    ])
  })
}

function describePrisma8({ asRoot, connection }: Engine): void {
  const db = connectPrisma8(connection, 10)
  expectTypeOf(onPrisma.createInbox({ consumer: 'stock', database: db })).toEqualTypeOf<
    onPrisma.PrunableInbox<Prisma8Transaction>
  >()
  const outbox = onPrisma.createOutbox()
  // @ts-expect-error The client isn't a transaction.
  expectTypeOf(() => outbox.write(db, [])).toBeFunction()

  // The contract fails if the rows of a plan without declared columns no longer arrive.
  describeDriver<Prisma8Transaction>('Prisma 8', asRoot, {
    createOutbox: onPrisma.createOutbox,
    createInbox: (options) => onPrisma.createInbox({ consumer: 'stock', database: db, ...options }),
    transaction: (work) => db.transaction(work),
    run: runInPrisma8,
    nonTransactions: [db, db.orm],
  })

  test('Prisma 8: a row and its event commit or roll back together, including in a nested transaction', async () => {
    const placeOrder = async (tx: Prisma8Transaction, id: number, error?: Error) => {
      await tx.orm.public.Order.create({ id })
      await outbox.write(tx, [{ eventType: 'PlacedIn8', payload: { id } }])
      if (error !== undefined) {
        throw error
      }
    }

    await db.transaction(async (tx) => {
      await expect(tx.transaction((nested) => placeOrder(nested, 82, new Error('out of stock')))).rejects.toThrow(
        'out of stock',
      )
      await placeOrder(tx, 81)
    })

    expect((await asRoot.query('SELECT id FROM orders WHERE id > 80')).map(({ id }) => Number(id))).toEqual([81])
    expect(await asRoot.query("SELECT payload FROM outbox.events WHERE event_type = 'PlacedIn8'")).toEqual([
      { payload: '{"id":81}' },
    ])
  })
}

async function describeTypeorm({
  engine,
  title,
  asRoot,
  connection,
  driverOptions,
  rowOptions,
}: Engine): Promise<void> {
  const Order = new EntitySchema<{ id: string }>({ name: 'orders', columns: { id: { type: 'bigint', primary: true } } })
  const connect = async (options: object = {}) => {
    const extra = { ...driverOptions, ...options }
    const dataSource = new DataSource({
      type: engine,
      ...connection,
      username: connection.user,
      entities: [Order],
      extra,
    })
    afterAll(() => dataSource.destroy())
    return dataSource.initialize()
  }

  const createDriver = (database: DataSource): DriverUnderTest<EntityManager> => ({
    createOutbox: onSql.createOutbox,
    createInbox: (options) => onSql.createInbox({ consumer: 'stock', database, ...options }),
    transaction: (work) => database.transaction(work),
    run: (manager, sql) => manager.query(sql),
    nonTransactions: [
      database,
      database.manager,
      database.getRepository(Order),
      database.createQueryRunner(),
      database.createQueryRunner().manager,
    ],
  })

  const typeorm = await connect()
  const inbox = onSql.createInbox({ consumer: 'stock', database: typeorm })
  expectTypeOf(inbox).toEqualTypeOf<onSql.PrunableInbox<EntityManager>>()

  // TypeORM itself cannot start with the options that change the names or the text of its own results.
  const supportedOptions = [
    'no type parsers',
    'integers as bigint',
    'binary results',
    'a typeCast that returns text',
    'bigNumberStrings',
    'namedPlaceholders',
  ]
  const dataSources: Record<string, DataSource> = {}
  for (const [name, options] of Object.entries(rowOptions)) {
    if (supportedOptions.includes(name)) {
      dataSources[name] = await connect(options)
    }
  }
  describeDriver(`TypeORM on ${title}`, asRoot, createDriver(typeorm), {
    rowOptions: buildDriverVariants(dataSources, createDriver),
  })

  const withOneConnection = await connect(engine === 'postgres' ? { max: 1 } : { connectionLimit: 1 })
  test.for([
    ['throws', () => Promise.reject(new Error('out of stock')), 'out of stock'],
    ['returns', () => Promise.resolve(), 'a nested transaction was open'],
  ] as const)(
    `TypeORM on ${title}: a handler that %s with an open nested transaction fails only its own request`,
    async ([, end, message]) => {
      await asRoot.query('DELETE FROM orders')
      let bystander: Promise<unknown> | undefined

      const result = onSql
        .createInbox({ consumer: 'stock', database: withOneConnection })
        .handle('nested', async (manager) => {
          await new Promise<void>((resolve) => {
            void manager.transaction(async (nested) => {
              await nested.query('INSERT INTO orders (id) VALUES (1)')
              bystander = withOneConnection.transaction((other) => other.query('INSERT INTO orders (id) VALUES (2)'))
              await new Promise(() => setTimeout(resolve, 50))
            })
          })
          await end()
        })

      await expect(result).rejects.toThrow(message)
      await bystander
      expect((await asRoot.query('SELECT id FROM orders')).map(({ id }) => Number(id))).toEqual([2])
    },
  )

  test(`TypeORM on ${title}: writes through a transaction's repository or query runner roll back with it`, async () => {
    const transaction = typeorm.transaction(async (manager) => {
      for (const tx of [manager.getRepository(Order), manager.queryRunner!]) {
        await onSql.createOutbox().write(tx, [{ eventType: 'Undone', payload: {} }])
      }
      throw new Error('out of stock')
    })

    await expect(transaction).rejects.toThrow('out of stock')
    expect(await asRoot.query("SELECT id FROM outbox.events WHERE event_type = 'Undone'")).toEqual([])
  })
}
