// The parameters that the Data API client accepts and rejects. `npm run lint` compiles this file, but it never runs.
/* oxlint-disable typescript/no-unnecessary-type-parameters, typescript/unbound-method -- only the types matter here */
import { expectTypeOf } from 'vitest'
import type {
  DataApiDatabase,
  DataApiTransaction,
  SqlParameter,
  SqlResult,
  SqlRow,
  SqlStatement,
  SqlValue,
} from '../../src/client/drivers/data-api.js'

interface Address {
  readonly city: string
}
interface Order {
  readonly price: number
  readonly placedAt: Date
  readonly address: Address
  readonly tags: readonly string[]
  readonly receipt: Uint8Array
  readonly note?: string
}

declare const database: DataApiDatabase
declare const tx: DataApiTransaction
declare const optionalTx: DataApiTransaction | undefined
declare const order: Order
declare const sql: string
declare const accept: <Type>(value: Type) => void
declare const respondTo: <Type>(value: Type) => Promise<SqlResult>

// Ordinary values are accepted in a literal, an object typed by an interface, and a statement.
await tx.execute(sql, { at: order.placedAt, address: order.address, tags: order.tags, receipt: Buffer.of(1) })
await tx.execute(sql, { ...order, details: { sizes: [1], note: undefined } })
await tx.execute({ sql, parameters: order, repeatable: true })
await (optionalTx ?? database).execute({ sql, parameters: order, repeatable: true })
expectTypeOf(await tx.execute(sql, order)).toEqualTypeOf<SqlResult>()
expectTypeOf(await tx.execute<{ receipt: Buffer }>(sql, order)).toEqualTypeOf<SqlResult<{ receipt: Buffer }>>()

// Mistakes in a literal are compile errors.
// @ts-expect-error the note might be undefined
await tx.execute(sql, { note: order.note })
// @ts-expect-error a row type doesn't disable the check
await tx.execute<Address>(sql, { note: order.note })
// @ts-expect-error the value isn't awaited
await tx.execute(sql, { price: Promise.resolve(1) })
// @ts-expect-error the function isn't called
await tx.execute(sql, { at: Date.now })
// @ts-expect-error JSON can't represent a set
await tx.execute(sql, { tags: new Set(order.tags) })
// @ts-expect-error parameters are named
await tx.execute(sql, [1])
// @ts-expect-error the parameters aren't awaited
await tx.execute(sql, Promise.resolve(order))

// The released types aren't widened because programs also read them.
type Scalar = string | number | bigint | boolean | null
expectTypeOf<SqlParameter>().toEqualTypeOf<Scalar>()
expectTypeOf<SqlValue>().toEqualTypeOf<Scalar>()
expectTypeOf<SqlStatement['parameters']>().toEqualTypeOf<Readonly<Record<string, Scalar>> | undefined>()
expectTypeOf<Parameters<DataApiDatabase['execute']>[0]>().toEqualTypeOf<SqlStatement>()
expectTypeOf<Parameters<DataApiTransaction['execute']>[0]>().toEqualTypeOf<SqlStatement>()

// Stubs and helpers that only know scalars still compile.
type CallOptions = Parameters<DataApiDatabase['execute']>[1]
accept<DataApiDatabase['execute']>((statement) => respondTo<SqlStatement>(statement))
accept<DataApiTransaction['execute']>((_, values) => respondTo<SqlRow | CallOptions>(values))
accept<DataApiTransaction['execute']>((_, options) => respondTo(options?.deadline))
accept<DataApiTransaction['execute']>((_: string | SqlStatement, values?: SqlRow | CallOptions) => respondTo(values))
accept<(text: string, values?: SqlRow) => Promise<SqlResult>>(tx.execute)
accept<Pick<DataApiDatabase, 'execute'>>(tx)
accept(<Values extends SqlRow>(values: Values) => tx.execute(sql, values))

// A value whose type is inferred from its context still compiles.
declare const readSetting: <Value>(name: string) => Value
await tx.execute(sql, { id: readSetting('id') })
await tx.execute(sql, { id: await new Promise((resolve) => resolve(1)) })
