// This file is only type-checked. In a monorepo, a service and this package may use different copies of a library.
import { expectTypeOf } from 'vitest'
import type { Kysely, Transaction } from '../../../node_modules/kysely/dist/index.js'
import * as onDrizzle from '../../../src/client/drivers/drizzle.js'
import * as onKysely from '../../../src/client/drivers/kysely.js'

interface Tables {
  readonly orders: { readonly id: number }
}
declare const database: Kysely<Tables>
expectTypeOf(onKysely.createInbox({ consumer: 'stock', database })).toEqualTypeOf<
  onKysely.PrunableInbox<Transaction<Tables>>
>()
await database.transaction().execute((trx) => onKysely.createOutbox().write(trx, []))
// @ts-expect-error -- a database isn't a transaction
await onKysely.createOutbox().write(database, [])

declare class OtherSql {
  private readonly chunks: unknown
}
declare const tx: { execute(query: OtherSql | string): Promise<unknown>; rollback(): never }
await onDrizzle.createOutbox().write(tx, [])
