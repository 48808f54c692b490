// These libraries run only in `check:full`.
import { RDSData } from '@aws-sdk/client-rds-data'
import { MikroORM as MysqlOrm } from '@mikro-orm/mysql'
import { EntitySchema, MikroORM, type EntityManager } from '@mikro-orm/postgresql'
import createKnex, { type Knex } from 'knex'
import { CamelCasePlugin, Kysely } from 'kysely'
import { DataApiDialect } from 'kysely-data-api'
import { Sequelize, type Options, type Transaction } from 'sequelize'
import { afterAll, expect, expectTypeOf, test } from 'vitest'
import { createInbox, createOutbox, type PrunableInbox } from '../../../src/client/drivers/sql.js'
import { describeDriver, type DriverUnderTest } from '../../db/contracts/driver-contract.js'
import { buildDriverVariants, kyselyDriver } from '../../db/contracts/driver-libraries.js'
import { startEngines, type Engine } from './engines.js'

const engines = await startEngines()
for (const engine of engines) {
  describeKnex(engine)
  describeSequelize(engine)
  await describeMikroOrm(engine)
  const kysely = kyselyOnDataApi(engine, { maxAttempts: 1 })
  describeDriver(`Kysely with the RDS Data API on ${engine.title}`, engine.asRoot, kyselyDriver(kysely), {
    dataApi: engine.api,
    rowOptions: { 'upper case': kyselyDriver(kysely.withPlugin(new CamelCasePlugin({ upperCase: true }))) },
  })
}

function kyselyOnDataApi({ engine, api, connection }: Engine, options: object): Kysely<object> {
  const client = new RDSData({ ...api.clientConfig, ...options })
  const driver = {
    client,
    resourceArn: api.resourceArn,
    secretArn: api.secretFor(connection.user),
    database: api.database,
  }
  return new Kysely({ dialect: new DataApiDialect({ mode: engine, driver }) })
}

test('a Kysely inbox rejects a Data API client that has SDK retries enabled', async () => {
  const inbox = kyselyDriver(kyselyOnDataApi(engines[0]!, {})).createInbox()

  await expect(inbox.handle('e1', () => Promise.resolve())).rejects.toThrow('{ maxAttempts: 1 }')
})

function describeKnex({ engine, title, asRoot, connection, driverOptions, rowOptions }: Engine): void {
  const connect = (options: object = {}, config: Knex.Config = {}) => {
    const client = engine === 'mysql' ? 'mysql2' : 'pg'
    const instance = createKnex({ client, connection: { ...connection, ...driverOptions, ...options }, ...config })
    afterAll(() => instance.destroy())
    return instance
  }

  const createDriver = (database: Knex): DriverUnderTest<Knex.Transaction> => ({
    createOutbox,
    createInbox: (options) => createInbox({ consumer: 'stock', database, ...options }),
    transaction: (work) => database.transaction(work),
    run: async (trx, sql) => (await trx.raw(sql)) as unknown,
    nonTransactions: [database, database('orders')],
  })

  const knex = connect()
  const inbox = createInbox({ consumer: 'stock', database: knex })
  expectTypeOf(inbox).toEqualTypeOf<PrunableInbox<Knex.Transaction>>()

  const rowsOnly = (result: { rows?: unknown; 0?: unknown }) => result.rows ?? result[0]
  describeDriver(`Knex on ${title}`, asRoot, createDriver(knex), {
    rowOptions: {
      ...buildDriverVariants(rowOptions, (options) => createDriver(connect(options))),
      postProcessResponse: createDriver(connect({}, { postProcessResponse: rowsOnly })),
    },
  })

  test(`Knex on ${title}: inbox.handle() throws if the handler calls rollback()`, async () => {
    await expect(inbox.handle('undone', async (trx) => void (await trx.rollback()))).rejects.toBeInstanceOf(Error)
  })
}

function describeSequelize({ engine, title, asRoot, connection, driverOptions, rowOptions }: Engine): void {
  const connect = (options: Options = {}) => {
    const dialectOptions = { ...driverOptions, ...options.dialectOptions }
    const instance = new Sequelize({
      dialect: engine,
      ...connection,
      username: connection.user,
      logging: false,
      ...options,
      dialectOptions,
    })
    afterAll(() => instance.close())
    return instance
  }

  const createDriver = (database: Sequelize): DriverUnderTest<Transaction> => ({
    createOutbox,
    createInbox: (options) => createInbox({ consumer: 'stock', database, ...options }),
    transaction: (work) => database.transaction(work),
    run: (transaction, sql) => database.query(sql, { transaction }),
    nonTransactions: [database, database.define('order', {})],
  })

  const sequelize = connect()
  const inbox = createInbox({ consumer: 'stock', database: sequelize })
  expectTypeOf(inbox).toEqualTypeOf<PrunableInbox<Transaction>>()

  // Sequelize parses all pg results as text.
  const { 'binary results': _, ...supportedOptions } = rowOptions
  const options: Record<string, Options> = {
    ...buildDriverVariants(supportedOptions, (dialectOptions) => ({
      dialectOptions,
      databaseVersion: engine === 'mysql' ? '8.0.0' : '13.0.0',
    })),
    'raw and nested results': { query: { raw: true, nest: true } },
    'plain results': { query: { plain: true } },
    minifyAliases: { minifyAliases: true },
  }
  const drivers = Object.entries(buildDriverVariants(options, (variant) => createDriver(connect(variant))))
  // Sequelize doesn't expose column names, and its prepared statements return numbers that only mysql2's default cast
  // can decode.
  const isUnreadable = ([name]: (typeof drivers)[number]) => /rowsAsArray|typeCast/.test(name)
  describeDriver(`Sequelize on ${title}`, asRoot, createDriver(sequelize), {
    rowOptions: Object.fromEntries(drivers.filter((entry) => !isUnreadable(entry))),
    unreadableRowOptions: Object.fromEntries(drivers.filter(isUnreadable)),
  })
}

async function describeMikroOrm({
  engine,
  title,
  asRoot,
  connection,
  driverOptions,
  rowOptions,
}: Engine): Promise<void> {
  const Order = new EntitySchema<{ id: number }>({
    name: 'Order',
    tableName: 'orders',
    properties: { id: { type: 'number', primary: true } },
  })
  const connect = async (options: object = {}): Promise<EntityManager> => {
    const { database: dbName, ...server } = connection
    const Orm = engine === 'mysql' ? (MysqlOrm as unknown as typeof MikroORM) : MikroORM
    const orm = await Orm.init({
      ...server,
      dbName,
      entities: [Order],
      driverOptions: { ...driverOptions, ...options },
      ensureDatabase: false,
    })
    afterAll(() => orm.close())
    return orm.em
  }

  const createDriver = (database: EntityManager): DriverUnderTest<EntityManager> => ({
    createOutbox,
    createInbox: (options) => createInbox({ consumer: 'stock', database, ...options }),
    transaction: (work) => database.fork().transactional(work),
    run: (em, sql) => em.execute(sql),
    nonTransactions: [database, database.fork(), database.fork().getRepository(Order)],
    runsLateStatements: true,
  })

  const em = await connect()
  const inbox = createInbox({ consumer: 'stock', database: em })
  expectTypeOf(inbox).toEqualTypeOf<PrunableInbox<EntityManager>>()

  const drivers: Record<string, DriverUnderTest<EntityManager>> = {}
  for (const [name, options] of Object.entries(rowOptions)) {
    drivers[name] = createDriver(await connect(options))
  }
  // MikroORM doesn't expose column names.
  const { rowsAsArray, ...readableDrivers } = drivers
  describeDriver(`MikroORM on ${title}`, asRoot, createDriver(em), {
    rowOptions: readableDrivers,
    unreadableRowOptions: rowsAsArray ? { rowsAsArray } : {},
  })

  test(`MikroORM on ${title}: an entity that the handler persists commits with the inbox's record`, async () => {
    const deliver = () => inbox.handle('persisted', (tx) => Promise.resolve(tx.persist(tx.create(Order, { id: 77 }))))
    expect([(await deliver()).handled, (await deliver()).handled]).toEqual([true, false])
    expect(await asRoot.query('SELECT id FROM orders WHERE id = 77')).toHaveLength(1)
  })
}
