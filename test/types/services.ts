// Code that services have written against released types. `npm run lint` compiles it, but it never runs.
/* oxlint-disable typescript/no-unnecessary-type-parameters, typescript/unbound-method -- only the types matter here */
import type postgres from 'postgres'
import { expectTypeOf, vi } from 'vitest'
import type { DataApiDatabase, DataApiTransaction, SqlResult, SqlRow } from '../../src/client/drivers/data-api.js'
import * as onPrisma from '../../src/client/drivers/prisma.js'
import * as onSql from '../../src/client/drivers/sql.js'

declare const database: DataApiDatabase
declare const tx: DataApiTransaction
declare const sql: postgres.Sql
declare const log: (value: unknown) => void

const statement = { sql: 'SELECT id FROM orders', repeatable: true }
const result = { rows: [{ id: 1n }], updatedRows: 0, repeated: false }
const accept = <Type>(_value: Type): void => undefined

// Wrappers and stubs infer their parameter types from ours.
accept<DataApiDatabase>({ ...database, execute: (query, options) => database.execute(query, options) })
accept<DataApiDatabase>({ ...database, execute: (query) => Promise.resolve({ ...result, rows: [{ sql: query.sql }] }) })
accept<DataApiDatabase>({ ...database, execute: (...call) => database.execute(...call) })
accept<DataApiDatabase['execute']>(async (query, options) => {
  const response = await database.execute(query, options)
  log(response.rows[0]?.['id'])
  return response
})
accept<DataApiTransaction>({
  ...tx,
  execute: (query, parameters) => {
    log([typeof query === 'string' ? query : query.sql, parameters])
    return Promise.resolve(result)
  },
})

// Mocks and derived types are inferred in the same way.
accept<DataApiDatabase>({ ...database, execute: vi.fn<DataApiDatabase['execute']>().mockResolvedValue(result) })
vi.spyOn(database, 'execute').mockImplementation((query) =>
  Promise.resolve({ ...result, updatedRows: query.sql.length }),
)
vi.spyOn(tx, 'execute').mockResolvedValue(result)
expectTypeOf<ReturnType<DataApiDatabase['execute']>>().toEqualTypeOf<Promise<SqlResult>>()
expectTypeOf<ReturnType<DataApiTransaction['execute']>>().toEqualTypeOf<Promise<SqlResult>>()

// A row is a SqlRow unless the call specifies a type.
expectTypeOf((await database.execute(statement)).rows).toEqualTypeOf<readonly SqlRow[]>()
expectTypeOf((await tx.execute(statement)).rows).toEqualTypeOf<readonly SqlRow[]>()
expectTypeOf((await tx.execute(statement.sql)).rows).toEqualTypeOf<readonly SqlRow[]>()

interface Order {
  readonly id: bigint
}
expectTypeOf((await database.execute<Order>(statement)).rows).toEqualTypeOf<readonly Order[]>()
expectTypeOf((await tx.execute<Order>(statement)).rows).toEqualTypeOf<readonly Order[]>()
expectTypeOf((await tx.execute<Order>(statement.sql, { id: 1 })).rows).toEqualTypeOf<readonly Order[]>()
accept<DataApiDatabase>({
  ...database,
  execute: <Row>(...call: Parameters<DataApiDatabase['execute']>) => database.execute<Row>(...call),
})
const selectOrders = database.execute<Order>
expectTypeOf((await selectOrders(statement)).rows).toEqualTypeOf<readonly Order[]>()
expectTypeOf<ReturnType<typeof database.execute<Order>>>().toEqualTypeOf<Promise<SqlResult<Order>>>()
expectTypeOf<ReturnType<typeof tx.execute<Order>>>().toEqualTypeOf<Promise<SqlResult<Order>>>()

// Inbox handlers receive the library's transaction type.
expectTypeOf(onSql.createInbox({ consumer: 'stock', database: sql })).toEqualTypeOf<
  onSql.PrunableInbox<postgres.TransactionSql>
>()

// A service derives the type of its transaction from the writer, with either version of Prisma.
const prismaOutbox = onPrisma.createOutbox()
type DerivedTransaction = Parameters<typeof prismaOutbox.write>[0]
declare const prisma8: onPrisma.Prisma8Transaction
accept<DerivedTransaction['$queryRaw']>(() => Promise.resolve([]))
accept<DerivedTransaction>(prisma8)
accept<onPrisma.Outbox<onPrisma.PrismaTransaction>>(prismaOutbox)
accept<typeof prismaOutbox>({ write: (_, events) => Promise.resolve(events.map(({ eventType }) => eventType)) })
accept<typeof prismaOutbox>({ write: (transaction, events) => prismaOutbox.write(transaction, events) })
log((plain: onPrisma.Outbox<onPrisma.PrismaTransaction>) => accept<typeof prismaOutbox>(plain))
vi.spyOn(prismaOutbox, 'write').mockResolvedValue([])
log(<Tx extends onPrisma.PrismaTransaction>(transaction: Tx) => prismaOutbox.write(transaction, []))
log(prismaOutbox.write.bind(prismaOutbox)(prisma8, []))
// @ts-expect-error this isn't a Prisma transaction
log(prismaOutbox.write(tx, []))

// A failure callback spreads its argument into log fields, extends its type or is called by a test.
declare const inbox: onSql.Inbox<unknown>
const sqsOptions: onSql.SqsHandlerOptions = {
  onFailure: (_, message) => {
    /* oxlint-disable typescript/no-misused-spread -- services spread the message */
    accept<Record<string, string | undefined>>({ ...message })
    accept<{ event: string }>({ event: 'failed', ...message })
    /* oxlint-enable typescript/no-misused-spread */
    expectTypeOf(message.attempt).toEqualTypeOf<number | undefined>()
    expectTypeOf(message.event).toEqualTypeOf<onSql.ReceivedEvent | undefined>()
  },
}
interface LogLine extends onSql.FailedMessage {
  readonly event: 'failed'
}
log((line: LogLine) => line.event)
log((message: onSql.FailedMessage) => sqsOptions.onFailure?.(new Error('down'), message))

const record = { messageId: 'a', body: '{}', attributes: { MessageGroupId: 'a', ApproximateFirstReceiveTimestamp: 1 } }
log(onSql.sqsHandler(inbox, {}, sqsOptions)({ Records: [record] }))
