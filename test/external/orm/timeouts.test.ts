// This file runs only in `check:full`. Each pool has one connection.
import { MikroORM as MysqlOrm } from '@mikro-orm/mysql'
import { MikroORM } from '@mikro-orm/postgresql'
import { PrismaMariaDb } from '@prisma/adapter-mariadb'
import { PrismaPg } from '@prisma/adapter-pg'
import createKnex from 'knex'
import { Sequelize } from 'sequelize'
import { DataSource } from 'typeorm'
import { afterAll } from 'vitest'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import { createInbox } from '../../../src/client/drivers/sql.js'
import { describeTimeout } from '../../db/contracts/timeout-contract.js'
import { startConsumerDatabase } from '../../support/database/consumer-database.js'
import { PrismaClient as MysqlClient } from './generated/mysql/client.js'
import { PrismaClient } from './generated/postgres/client.js'

for (const engine of ['postgres', 'mysql'] as const) {
  const database = await startConsumerDatabase(engine)
  const { login } = database
  const isMysql = engine === 'mysql'
  const extra = isMysql ? { allowPublicKeyRetrieval: true } : {}
  const options = { consumer: 'stock', schema: database.schema }
  const pool = { min: 0, max: 1 }

  const prisma = isMysql
    ? (new MysqlClient({ adapter: new PrismaMariaDb({ ...login, ...extra, connectionLimit: 1 }) }) as unknown as PrismaClient)
    : new PrismaClient({ adapter: new PrismaPg({ ...login, ...pool }) })
  afterAll(() => prisma.$disconnect())
  describeTimeout(`Prisma on ${engine}`, database, {
    inbox: onPrisma.createInbox({ database: prisma, ...options }),
    prepare: (tx, sql) => () => tx.$executeRawUnsafe(sql),
  })

  const typeorm = await new DataSource({ type: engine, ...login, username: login.user, poolSize: 1, extra }).initialize()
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

  const orm = await (isMysql ? (MysqlOrm as unknown as typeof MikroORM) : MikroORM).init({
    ...{ ...login, dbName: login.database, driverOptions: extra, pool },
    ...{ entities: [], discovery: { warnWhenNoEntities: false }, ensureDatabase: false },
  })
  afterAll(() => orm.close())
  describeTimeout(`MikroORM on ${engine}`, database, {
    inbox: createInbox({ database: orm.em, ...options }),
    prepare: (em, sql) => () => em.execute(sql),
    keepsConnection: true,
  })
}
