// Opens each library with a pool of two. This file runs in a service's folder, where only that library is installed.
const load = (name) => import(name).then((module) => ({ ...module.default, ...module }))
const pgPool = async ({ url, pgOptions }) =>
  new (await load('pg')).Pool({ connectionString: url, max: 2, ...pgOptions })
const mysqlPool = async ({ url }, name = 'mysql2/promise') =>
  (await load(name)).createPool({ uri: url, connectionLimit: 2 })
const postgresJs = async ({ url }) => (await load('postgres')).default(url, { max: 2, onnotice() {} })

const createManualTransaction = (connect) => async (work) => {
  const tx = await connect()
  try {
    await tx.query('BEGIN')
    await work(tx)
    await tx.query('COMMIT')
  } catch (error) {
    await tx.query('ROLLBACK')
    throw error
  } finally {
    tx.release()
  }
}

/** Runs `work` between a library's own methods for starting and ending a transaction. */
const createManualBegin =
  ({ start, commit = (tx) => tx.commit(), rollBack = (tx) => tx.rollback(), release }) =>
  async (work) => {
    const tx = await start()
    try {
      await work(tx)
      await commit(tx)
    } catch (error) {
      // Some libraries refuse a rollback after a failed commit.
      await Promise.try(rollBack, tx).catch(() => undefined)
      throw error
    } finally {
      await release?.(tx)
    }
  }

const nestByTransaction = (tx, work) => tx.transaction(work)

async function openDrizzle(part, client, version) {
  const [{ drizzle }, { sql }] = [await load(`drizzle-orm/${part}`), await load('drizzle-orm')]
  const database = version.startsWith('0.') ? drizzle(client) : drizzle({ client })
  return {
    entry: 'drizzle',
    database,
    run: (tx, text) => tx.execute(sql.raw(text)),
    nest: nestByTransaction,
    close: () => client.end(),
  }
}

/**
 * `openLibrary` adds the defaults. Only a library with nested transactions has `nest`, and only one with both a callback
 * form and a manual form has `beginManually`.
 */
const adapters = {
  async pg(options) {
    const database = await pgPool(options)
    const begin = createManualTransaction(() => database.connect())
    return { entry: 'pg', database, begin, close: () => database.end() }
  },
  async mysql2(options) {
    const database = await mysqlPool(options)
    const begin = createManualTransaction(() => database.getConnection())
    return { entry: 'mysql2', database, begin, close: () => database.end() }
  },
  async postgres(options) {
    const database = await postgresJs(options)
    return {
      database,
      begin: (work) => database.begin(work),
      run: (tx, sql) => tx.unsafe(sql),
      nest: (tx, work) => tx.savepoint(work),
      close: () => database.end({ timeout: 0 }),
    }
  },
  drizzle: async (options) =>
    options.isMysql
      ? openDrizzle('mysql2', await mysqlPool(options), options.version)
      : openDrizzle('node-postgres', await pgPool(options), options.version),
  'drizzle-on-postgres-js': async (options) => openDrizzle('postgres-js', await postgresJs(options), options.version),
  async kysely(options) {
    const { Kysely, MysqlDialect, PostgresDialect, sql } = await load('kysely')
    const dialect = options.isMysql
      ? new MysqlDialect({ pool: await mysqlPool(options, 'mysql2') })
      : new PostgresDialect({ pool: await pgPool(options) })
    const database = new Kysely({ dialect })
    const begin = (work) => database.transaction().execute(work)
    const beginManually =
      database.startTransaction &&
      createManualBegin({
        start: () => database.startTransaction().execute(),
        commit: (tx) => tx.commit().execute(),
        rollBack: (tx) => tx.rollback().execute(),
      })
    return { entry: 'kysely', database, begin, beginManually, run: (tx, text) => sql.raw(text).execute(tx) }
  },
  async knex({ url, isMysql, pgOptions }) {
    const database = (await load('knex')).default({
      client: isMysql ? 'mysql2' : 'pg',
      connection: pgOptions === undefined ? url : { connectionString: url, ...pgOptions },
      pool: { min: 0, max: 2 },
      log: { warn() {} },
    })
    const beginManually = createManualBegin({ start: () => database.transaction() })
    return { database, beginManually, run: (tx, sql) => tx.raw(sql), nest: nestByTransaction }
  },
  async sequelize({ url, pgOptions }) {
    const options = { logging: false, pool: { min: 0, max: 2 }, dialectOptions: { ...pgOptions } }
    const database = new (await load('sequelize')).Sequelize(url, options)
    return {
      database,
      beginManually: createManualBegin({ start: () => database.transaction() }),
      run: (transaction, sql) => database.query(sql, { transaction }),
      nest: (transaction, work) => database.transaction({ transaction }, work),
      close: () => database.close(),
    }
  },
  async typeorm({ url, isMysql, pgOptions }) {
    const { DataSource } = await load('typeorm')
    const source = new DataSource({ type: isMysql ? 'mysql' : 'postgres', url, poolSize: 2, extra: pgOptions })
    const beginManually = createManualBegin({
      start: async () => {
        const runner = source.createQueryRunner()
        await runner.startTransaction()
        return runner.manager
      },
      commit: ({ queryRunner }) => queryRunner.commitTransaction(),
      rollBack: ({ queryRunner }) => queryRunner.rollbackTransaction(),
      release: ({ queryRunner }) => queryRunner.release(),
    })
    return { database: await source.initialize(), beginManually, nest: nestByTransaction }
  },
  async 'mikro-orm'({ url, isMysql, pgOptions }) {
    const { MikroORM } = await load(isMysql ? '@mikro-orm/mysql' : '@mikro-orm/postgresql')
    const { EntitySchema } = await load('@mikro-orm/core')
    const entities = [new EntitySchema({ name: 'Effect', properties: { id: { type: 'string', primary: true } } })]
    const pool = { min: 0, max: 2 }
    const orm = await MikroORM.init({ clientUrl: url, entities, pool, driverOptions: { ...pgOptions }, logger() {} })
    return {
      database: orm.em,
      begin: (work) => orm.em.fork().transactional(work),
      beginManually: createManualBegin({
        start: async () => {
          const em = orm.em.fork()
          await em.begin()
          return em
        },
      }),
      run: (em, sql) => em.execute(sql),
      nest: (em, work) => em.transactional(work),
      close: () => orm.close(true),
    }
  },
  async prisma({ url, version, isMysql, pgOptions }) {
    const { hostname: host, port, username: user, password, pathname } = new URL(url)
    const connectionOptions = { host, port: Number(port), user, password, database: pathname.slice(1) }
    const adapter = isMysql
      ? new (await load('@prisma/adapter-mariadb')).PrismaMariaDb({ ...connectionOptions, connectionLimit: 2 })
      : new (await load('@prisma/adapter-pg')).PrismaPg({ ...connectionOptions, max: 2, ...pgOptions })
    const { PrismaClient } = await load(`./${isMysql ? 'mysql' : 'postgresql'}/index.js`)
    // Prisma's own limit of five seconds would hide a connection that the inbox does not get back.
    const database = new PrismaClient({ adapter, transactionOptions: { maxWait: 60_000, timeout: 60_000 } })
    return {
      entry: 'prisma',
      database,
      begin: (work) => database.$transaction(work),
      run: (tx, sql) => tx.$executeRawUnsafe(sql),
      nest: version.startsWith('6.') ? undefined : (tx, work) => tx.$transaction(work),
      close: () => database.$disconnect(),
    }
  },
  async 'prisma-8'({ url }) {
    const { defineContract, postgres18, postgresDriver } = await load('@prisma/orm-postgres/contract-builder')
    const contract = defineContract({ requiredCapabilities: [...postgres18, ...postgresDriver] }, () => ({
      models: {},
    }))
    const database = (await load('@prisma/orm-postgres/runtime')).default({ contract, url, poolOptions: { max: 2 } })
    const buildPlan = (tx, sql) => tx.raw.sql(Object.assign([sql], { raw: [sql] })).affectedCount()
    return {
      entry: 'prisma',
      database,
      run: (tx, sql) => tx.execute(buildPlan(tx, sql).build()),
      nest: nestByTransaction,
      close: () => database.close(),
    }
  },
}

/** `queryTimeoutMs` sets `query_timeout` if the library connects using `pg`. */
export async function openLibrary(adapter, { url, version, queryTimeoutMs }) {
  const isMysql = url.startsWith('mysql')
  const pgOptions = isMysql || queryTimeoutMs === undefined ? undefined : { query_timeout: queryTimeoutMs }
  const library = await adapters[adapter]({ url, version, isMysql, pgOptions })

  const { database } = library
  return {
    entry: 'sql',
    begin: (work) => database.transaction(work),
    run: (tx, sql) => tx.query(sql),
    close: () => database.destroy(),
    ...library,
  }
}
