import { PrismaMariaDb } from '@prisma/adapter-mariadb'
import { DataSource, type EntityManager } from 'typeorm'
import { afterAll } from 'vitest'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { describeDriver } from '../../db/contracts/driver-contract.js'
import { startMysqlServiceDatabase } from '../../support/mysql-service-database.js'
import { PrismaClient, type Prisma } from './generated/mysql/client.js'

const { asRoot, connection } = await startMysqlServiceDatabase()

const prisma = new PrismaClient({ adapter: new PrismaMariaDb({ ...connection, allowPublicKeyRetrieval: true }) })
afterAll(() => prisma.$disconnect())

describeDriver<Prisma.TransactionClient>('Prisma on MySQL', asRoot, () => ({
  createOutbox: onPrisma.createOutbox,
  createInbox: (options) => onPrisma.createInbox({ database: prisma, ...options }),
  transaction: (work) => prisma.$transaction(work),
  run: (tx, sql) => tx.$executeRawUnsafe(sql),
  mistaken: [prisma],
  endsBySql: true,
}))

const { user: username, ...server } = connection
const extra = { allowPublicKeyRetrieval: true }
const typeorm = await new DataSource({ type: 'mysql', username, ...server, extra }).initialize()
afterAll(() => typeorm.destroy())

describeDriver<EntityManager>('TypeORM on MySQL', asRoot, () => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ database: typeorm, ...options }),
  transaction: (work) => typeorm.transaction(work),
  run: (manager, sql) => manager.query(sql),
  mistaken: [typeorm, typeorm.manager],
  endsBySql: true,
}))
