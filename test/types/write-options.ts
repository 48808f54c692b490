// Checked by `npm run lint` but never run.
import { vi } from 'vitest'
import * as onDataApi from '../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../src/client/drivers/drizzle.js'
import * as onKysely from '../../src/client/drivers/kysely.js'
import * as onMysql2 from '../../src/client/drivers/mysql2.js'
import * as onPg from '../../src/client/drivers/pg.js'
import * as onPrisma from '../../src/client/drivers/prisma.js'
import * as onSql from '../../src/client/drivers/sql.js'

type Ids = Promise<readonly string[]>

// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- each call specifies the expected type
declare function accept<Value>(value: Value): void
declare const tx: never
declare const batches: onPg.NewEvent[][]

// Every entry point accepts the option and exports its type and its error.
accept<Ids>(onDataApi.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onDataApi.WriteOptions))
accept<onDataApi.OutboxError & { eventId: string }>(new onDataApi.DuplicateEventError('id'))
accept<Ids>(onDrizzle.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onDrizzle.WriteOptions))
accept<onDrizzle.OutboxError & { eventId: string }>(new onDrizzle.DuplicateEventError('id'))
accept<Ids>(onKysely.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onKysely.WriteOptions))
accept<onKysely.OutboxError & { eventId: string }>(new onKysely.DuplicateEventError('id'))
accept<Ids>(onMysql2.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onMysql2.WriteOptions))
accept<onMysql2.OutboxError & { eventId: string }>(new onMysql2.DuplicateEventError('id'))
accept<Ids>(onPg.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onPg.WriteOptions))
accept<onPg.OutboxError & { eventId: string }>(new onPg.DuplicateEventError('id'))
accept<Ids>(onPrisma.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onPrisma.WriteOptions))
accept<onPrisma.OutboxError & { eventId: string }>(new onPrisma.DuplicateEventError('id'))
accept<Ids>(onSql.createOutbox().write(tx, [], { onDuplicate: 'throw' } satisfies onSql.WriteOptions))
accept<onSql.OutboxError & { eventId: string }>(new onSql.DuplicateEventError('id'))

// Calls, wrappers and mocks compile with and without the option.
const outbox = onPg.createOutbox()
accept<Ids[]>(batches.map(outbox.write.bind(outbox, tx)))
accept<Ids>(outbox.write.call(outbox, tx, []))
accept<Parameters<typeof outbox.write>>([tx, []])
accept<typeof outbox>({ write: (client, events, options) => outbox.write(client, events, options) })
accept<typeof outbox>({ write: (client, events) => outbox.write(client, events) })
accept<typeof outbox>({ write: (client, events, options?: onPg.WriteOptions) => outbox.write(client, events, options) })
accept<typeof outbox>({ write: (...args) => outbox.write(...args) })
accept<typeof outbox>({ write: vi.fn<typeof outbox.write>() })
vi.spyOn(outbox, 'write').mockImplementation((_, events) => Promise.resolve(events.map((event) => event.eventType)))
// @ts-expect-error only 'skip' and 'throw' are allowed
accept(outbox.write(tx, [], { onDuplicate: 'ignore' }))

// Prisma declares its own signatures.
const prismaOutbox = onPrisma.createOutbox()
accept<Ids[]>(batches.map(prismaOutbox.write.bind(prismaOutbox, tx)))
accept<Ids>(prismaOutbox.write.call(prismaOutbox, tx, []))
accept<Parameters<typeof prismaOutbox.write>>([tx, []])
accept<typeof prismaOutbox>({ write: (client, events, options) => prismaOutbox.write(client, events, options) })
accept<typeof prismaOutbox>({ write: (client, events) => prismaOutbox.write(client, events) })
accept<typeof prismaOutbox>({
  write: (client, events, options?: onPrisma.WriteOptions) => prismaOutbox.write(client, events, options),
})
accept<typeof prismaOutbox>({ write: (...args) => prismaOutbox.write(...args) })
accept<typeof prismaOutbox>({ write: vi.fn<typeof prismaOutbox.write>() })
vi.spyOn(prismaOutbox, 'write').mockImplementation((_, events) =>
  Promise.resolve(events.map((event) => event.eventType)),
)
// @ts-expect-error only 'skip' and 'throw' are allowed
accept(prismaOutbox.write(tx, [], { onDuplicate: 'ignore' }))
