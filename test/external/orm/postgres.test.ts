import { PrismaPg } from '@prisma/adapter-pg'
import { DataSource, type EntityManager } from 'typeorm'
import { afterAll, expect, expectTypeOf, test } from 'vitest'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { describeDriver } from '../../db/contracts/driver-contract.js'
import { startServiceDatabase } from '../../support/service-database.js'
import { PrismaClient, type Prisma } from './generated/postgres/client.js'

const { server } = await startServiceDatabase()
await server.db.query(inboxSql({ schema: 'outbox' }))
await server.db.query(`GRANT SELECT, INSERT ON outbox.inbox TO service_${server.database}`)
await server.db.query(`GRANT SELECT, INSERT, DELETE ON outbox.inbox_events TO service_${server.database}`)
const url = server.db.url(`service_${server.database}`)

const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) })
afterAll(() => prisma.$disconnect())
const prismaInbox = onPrisma.createInbox({ database: prisma })
expectTypeOf(prismaInbox).toEqualTypeOf<onPrisma.PrunableInbox<Prisma.TransactionClient>>()

describeDriver<Prisma.TransactionClient>('Prisma on PostgreSQL', server.db, () => ({
  createOutbox: onPrisma.createOutbox,
  createInbox: (options) => onPrisma.createInbox({ database: prisma, ...options }),
  transaction: (work) => prisma.$transaction(work),
  run: (tx, sql) => tx.$executeRawUnsafe(sql),
  nonTransactions: [prisma],
  endsBySql: true,
}))

test("Prisma on PostgreSQL: a model's row and its event commit or roll back together", async () => {
  const place = (id: number, error?: Error) =>
    prisma.$transaction(async (tx) => {
      await tx.order.create({ data: { id } })
      await onPrisma.createOutbox().write(tx, [{ eventType: 'Placed', payload: { id } }])
      if (error !== undefined) throw error
    })
  await place(41)
  await expect(place(42, new Error('out of stock'))).rejects.toThrow('out of stock')
  expect(await prisma.order.findMany({ where: { id: { gt: 40 } } })).toEqual([{ id: 41n }])
  expect(await server.db.query("SELECT payload FROM outbox.events WHERE event_type = 'Placed'")).toEqual([
    { payload: '{"id":41}' },
  ])
})

const typeorm = await new DataSource({ type: 'postgres', url }).initialize()
afterAll(() => typeorm.destroy())
const typeormInbox = onSql.createInbox({ database: typeorm })
expectTypeOf(typeormInbox).toEqualTypeOf<onSql.PrunableInbox<EntityManager>>()

describeDriver<EntityManager>('TypeORM on PostgreSQL', server.db, () => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ database: typeorm, ...options }),
  transaction: (work) => typeorm.transaction(work),
  run: (manager, sql) => manager.query(sql),
  nonTransactions: [typeorm, typeorm.manager],
  endsBySql: true,
}))
