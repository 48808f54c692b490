import { PrismaMariaDb } from '@prisma/adapter-mariadb'
import { DataSource, type EntityManager } from 'typeorm'
import { afterAll, expect, test } from 'vitest'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { describeDriver } from '../../db/contracts/driver-contract.js'
import { startMysqlServiceDatabase } from '../../support/mysql.js'
import { PrismaClient, type Prisma } from './generated/mysql/client.js'

const { asRoot, connection } = await startMysqlServiceDatabase()

const prisma = new PrismaClient({ adapter: new PrismaMariaDb({ ...connection, allowPublicKeyRetrieval: true }) })
afterAll(() => prisma.$disconnect())

describeDriver<Prisma.TransactionClient>('Prisma on MySQL', asRoot, () => ({
  createOutbox: onPrisma.createOutbox,
  createInbox: (options) => onPrisma.createInbox({ database: prisma, ...options }),
  transaction: (work) => prisma.$transaction(work),
  run: (tx, sql) => tx.$executeRawUnsafe(sql),
  nonTransactions: [prisma],
  endsBySql: true,
}))

test("Prisma on MySQL: a model's row and its event commit or roll back together", async () => {
  const place = (id: number, error?: Error) =>
    prisma.$transaction(async (tx) => {
      await tx.order.create({ data: { id } })
      await onPrisma.createOutbox().write(tx, [{ eventType: 'Placed', payload: { id } }])
      if (error !== undefined) throw error
    })
  await place(41)
  await expect(place(42, new Error('out of stock'))).rejects.toThrow('out of stock')
  expect(await prisma.order.findMany({ where: { id: { gt: 40 } } })).toEqual([{ id: 41n }])
  expect(await asRoot.query("SELECT payload FROM outbox.events WHERE event_type = 'Placed'")).toEqual([{ payload: '{"id":41}' }])
})

const { user: username, ...server } = connection
const extra = { allowPublicKeyRetrieval: true }
const typeorm = await new DataSource({ type: 'mysql', username, ...server, extra }).initialize()
afterAll(() => typeorm.destroy())

describeDriver<EntityManager>('TypeORM on MySQL', asRoot, () => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ database: typeorm, ...options }),
  transaction: (work) => typeorm.transaction(work),
  run: (manager, sql) => manager.query(sql),
  nonTransactions: [typeorm, typeorm.manager],
  endsBySql: true,
}))
