// Recognizes connection pools by their members to avoid importing the libraries.
import { toFields } from '../../../platform/value-types.js'
import { POOL_OF_UNKNOWN_SIZE, type ConnectionSource } from '../../inbox/kept-connections.js'

/** Describes a pg, mysql2 or postgres.js pool. Returns undefined for anything else. */
export function findDriverPool(client: unknown): ConnectionSource | undefined {
  const isPostgresJs = typeof client === 'function' && 'begin' in client && 'reserve' in client
  if (isPostgresJs) {
    return POOL_OF_UNKNOWN_SIZE
  }

  const { totalCount, options, getConnection, pool = client } = toFields(client)
  const isPg = totalCount !== undefined
  if (isPg) {
    return { maxTransactions: Number(toFields(options)['max'] ?? 1) }
  }

  const { connectionLimit } = toFields(toFields(pool)['config'])
  const isMysql2 = getConnection !== undefined && typeof connectionLimit === 'number'
  if (isMysql2) {
    return { maxTransactions: connectionLimit === 0 ? Infinity : connectionLimit }
  }

  return undefined
}

/** Describes the pool of a library that /sql supports. Returns undefined for a transaction or a custom wrapper. */
export function findLibraryPool(database: unknown): ConnectionSource | undefined {
  // Don't use `toFields` here. It ignores functions, such as a Knex instance.
  const members = Object(database) as Readonly<Record<string, unknown>>

  const isKnex = members['queryBuilder'] !== undefined && members['isTransaction'] !== true
  const isSequelize = members['getQueryInterface'] !== undefined
  const isTypeOrmDataSource = members['createQueryRunner'] !== undefined
  const isMikroOrm = members['fork'] !== undefined && members['getUnitOfWork'] !== undefined

  return isKnex || isSequelize || isTypeOrmDataSource || isMikroOrm ? POOL_OF_UNKNOWN_SIZE : findDriverPool(database)
}
