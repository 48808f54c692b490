// Rejects a `database` that can't start transactions. Check it when a transaction starts instead of in `createInbox`.
// The object might be a proxy that connects on first use, and `inbox.once` doesn't use it.
import { ConfigurationError } from '../../core/model/errors.js'

type Members = Readonly<Record<string, unknown>>

interface Requirement {
  readonly expected: string
  readonly isMet: (database: Members) => boolean
}

const hasMethod = (database: Members, name: string): boolean => typeof database[name] === 'function'

const REQUIREMENTS = {
  'data-api': {
    expected: 'the result of createDataApiDatabase()',
    isMet: (database) => hasMethod(database, 'transaction'),
  },
  pg: {
    expected: 'a pg.Pool, not a Client',
    // A client has `connect` too, but it doesn't have a size, and a pool can't escape values.
    isMet: (pool) => hasMethod(pool, 'connect') && ('totalCount' in pool || !hasMethod(pool, 'escapeLiteral')),
  },
  mysql2: {
    expected: 'a pool from mysql2/promise, not a connection. For a callback pool, pass pool.promise()',
    isMet: (pool) => hasMethod(pool, 'getConnection') && ('pool' in pool || !hasMethod(pool, 'promise')),
  },
  drizzle: {
    expected: 'the database that drizzle() returns',
    isMet: (database) => hasMethod(database, 'transaction'),
  },
  kysely: {
    expected: 'a Kysely instance. If you already have a transaction, pass it to inbox.once',
    // A test harness can give a transaction its own `transaction` method.
    isMet: (database) =>
      hasMethod(database, 'transaction') &&
      (database['isTransaction'] !== true || Object.hasOwn(database, 'transaction')),
  },
  prisma: {
    expected: 'a Prisma client. If you already have a transaction, pass it to inbox.once',
    isMet: (database) => hasMethod(database, '$transaction') || hasMethod(database, 'transaction'),
  },
} satisfies Record<string, Requirement>

export function checkDatabase(entryPoint: keyof typeof REQUIREMENTS, database: unknown): void {
  const { expected, isMet }: Requirement = REQUIREMENTS[entryPoint]
  if (!isMet(Object(database) as Members)) {
    throw new ConfigurationError(
      'database',
      `database cannot begin a transaction: the /${entryPoint} entry point requires ${expected}`,
    )
  }
}
