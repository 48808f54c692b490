// Driver contract adapters for libraries that run on both engines, or in both CI and `check:full`.
import { sql as drizzleSql } from 'drizzle-orm'
import { sql as kyselySql, type Kysely, type KyselyPlugin, type Transaction } from 'kysely'
import * as onDataApi from '../../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../../src/client/drivers/drizzle.js'
import * as onKysely from '../../../src/client/drivers/kysely.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import type { DriverUnderTest } from './driver-contract.js'

export const dataApiDriver = (database: onDataApi.DataApiDatabase): DriverUnderTest<onDataApi.DataApiTransaction> => ({
  createOutbox: onDataApi.createOutbox,
  createInbox: (options) => onDataApi.createInbox({ consumer: 'stock', database, ...options }),
  transaction: (work) => database.transaction(work, { maxAttempts: 1 }),
  run: (tx, sql) => tx.execute(sql),
  eraseEvents: (options) => onDataApi.eraseEvents(database, options),
  nonTransactions: [database],
})

export const drizzleDriver = (
  database: onDrizzle.DrizzleDatabase<onDrizzle.DrizzleTransaction>,
): DriverUnderTest<onDrizzle.DrizzleTransaction> => ({
  createOutbox: onDrizzle.createOutbox,
  createInbox: (options) => onDrizzle.createInbox({ consumer: 'stock', database, ...options }),
  transaction: (work) => database.transaction(work),
  run: async (tx, sql) => await tx.execute(drizzleSql.raw(sql)),
  nonTransactions: [database],
})

export const kyselyDriver = (database: Kysely<object>): DriverUnderTest<Transaction<object>> => ({
  createOutbox: onKysely.createOutbox,
  createInbox: (options) => onKysely.createInbox({ consumer: 'stock', database, ...options }),
  transaction: (work) => database.transaction().execute(work),
  run: (tx, sql) => kyselySql.raw(sql).execute(tx),
  nonTransactions: [database],
})

/** The worst case for a plugin: it discards all rows. */
export const withoutRows: KyselyPlugin = {
  transformQuery: ({ node }) => node,
  transformResult: ({ result }) => Promise.resolve({ ...result, rows: [] }),
}

/** `wrap` converts a connection from `database` to the object passed to `/sql`. */
export function queryDriver(
  database: onSql.AnyDatabase<onSql.AnyTransaction>,
  nonTransactions: readonly unknown[],
  wrap = (tx: onSql.AnyTransaction): onSql.AnyTransaction => tx,
): DriverUnderTest<onSql.AnyTransaction> {
  const transaction: DriverUnderTest<onSql.AnyTransaction>['transaction'] = (work) =>
    database.transaction((tx) => work(wrap(tx)))
  return {
    createOutbox: onSql.createOutbox,
    createInbox: (options) => onSql.createInbox({ consumer: 'stock', database: { transaction }, ...options }),
    transaction,
    run: async (tx, sql) => await tx.query(sql, []),
    nonTransactions: [...nonTransactions, { query: () => Promise.resolve([]), transaction }],
    runsLateStatements: true,
  }
}

/** Builds a driver for each named set of options. */
export const buildDriverVariants = <Options, Driver>(
  options: Readonly<Record<string, Options>>,
  createDriver: (options: Options) => Driver,
): Record<string, Driver> =>
  Object.fromEntries(Object.entries(options).map(([name, variant]) => [name, createDriver(variant)]))

/** The pg options that change row formats. Other libraries pass them through. */
export const pgRowOptions: Readonly<Record<string, object>> = {
  'no type parsers': { types: { getTypeParser: () => (text: string) => text } },
  'type parsers that return bytes': { types: { getTypeParser: () => (text: string) => Buffer.from(text) } },
  'integers as bigint': { types: { getTypeParser: (oid: number) => ([20, 23].includes(oid) ? BigInt : String) } },
  'binary results': { binary: true },
}

/** The mysql2 options that change row formats. Other libraries pass them through. */
export const mysql2RowOptions: Readonly<Record<string, object>> = {
  rowsAsArray: { rowsAsArray: true },
  nestTables: { nestTables: true },
  'nestTables with a separator': { nestTables: '_' },
  'typeCast disabled': { typeCast: false },
  'a typeCast that returns text': { typeCast: (field: { string(encoding: string): unknown }) => field.string('utf8') },
  bigNumberStrings: { supportBigNumbers: true, bigNumberStrings: true },
  namedPlaceholders: { namedPlaceholders: true },
}
