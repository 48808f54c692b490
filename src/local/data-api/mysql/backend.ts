import type { Connection as Client, FieldPacket, Pool, PoolConnection, ResultSetHeader, TypeCastField } from 'mysql2'
import { endsWithSemicolon } from '../../../db/mysql2/sql-text.js'
import { loadMysql } from '../../mysql/client.js'
import type { Backend, Connection, DatabaseServer, StatementResult } from '../shared/backend.js'
import type { DatabaseLogin } from '../../server/contract.js'
import type { ResultType, TextRow } from '../shared/result.js'
import { bindParameters } from './bind.js'
import { classifyConnectError, classifyStatementError } from './database-error.js'
import { resolveResultType } from './result-types.js'

/** The maximum number of connections per user and database. */
const POOL_SIZE = 100
const CONNECT_TIMEOUT_MS = 10_000
const NOT_NULL_FLAG = 1

/** Creates the MySQL backend. Its first call throws ConfigurationError if `mysql2` isn't installed. */
export function createMysqlBackend(server: DatabaseServer): Backend {
  const pools = new Map<string, Pool>()
  const openConnections = new Set<Connection>()

  const getPool = async (login: DatabaseLogin, database: string): Promise<Pool> => {
    const mysql = await loadMysql()
    const key = JSON.stringify([login.user, login.password, database])
    const existingPool = pools.get(key)
    if (existingPool !== undefined) {
      return existingPool
    }

    const pool = mysql.createPool({
      host: server.host,
      port: server.port,
      user: login.user,
      password: login.password,
      database,
      charset: 'utf8mb4',
      timezone: 'Z',
      allowPublicKeyRetrieval: true,
      connectTimeout: CONNECT_TIMEOUT_MS,
      connectionLimit: POOL_SIZE,
      // Passwords are only checked on connect, so close idle connections quickly to stop accepting a rotated password.
      maxIdle: 0,
      idleTimeout: 1_000,
      // Return raw values without the driver's type conversion.
      rowsAsArray: true,
      resetOnRelease: true,
      typeCast: (field: TypeCastField) => field.buffer(),
    })
    pools.set(key, pool)
    return pool
  }

  return {
    bind: bindParameters,
    endsWithSemicolon,
    open: async (login, database) => {
      const pool = await getPool(login, database)
      const client = await new Promise<PoolConnection>((resolve, reject) =>
        pool.getConnection((error, pooledClient) =>
          error === null ? resolve(pooledClient) : reject(classifyConnectError(error, login.user)),
        ),
      )

      const connection = wrapClient(client, () => openConnections.delete(connection))
      openConnections.add(connection)

      // Set the character set on every use because the pool resets released sessions to the server's default.
      await run(client, 'SET NAMES utf8mb4').catch((error: unknown) => {
        connection.destroy()
        throw error
      })
      return connection
    },
    cancel: async (login, database, id) => {
      const pool = await getPool(login, database)
      await new Promise<void>((resolve) => pool.query(`KILL QUERY ${id}`, () => resolve()))
    },
    close: async () => {
      for (const connection of openConnections) {
        connection.destroy()
      }
      await Promise.all([...pools.values()].map((pool) => pool.promise().end()))
    },
  }
}

function wrapClient(client: PoolConnection, onEnd: () => void): Connection {
  let isBroken = false
  let hasEnded = false
  const onError = () => {
    isBroken = true
  }
  client.on('error', onError)

  const end = (action: () => void) => {
    if (hasEnded) {
      return
    }

    hasEnded = true
    client.off('error', onError)
    onEnd()
    action()
  }

  return {
    id: client.threadId,
    isBroken: () => isBroken,
    run: ({ text }) => run(client, text),
    control: async (sql) => {
      await run(client, sql)
    },
    metadata: ({ columns }) =>
      Promise.resolve(
        columns.map(({ name, type, isNullable }) => ({
          arrayBaseColumnType: 0,
          isAutoIncrement: false,
          isCaseSensitive: false,
          isCurrency: false,
          isSigned: type.kind !== 'string',
          label: name,
          name,
          precision: type.precision,
          scale: 0,
          nullable: Number(isNullable),
          schemaName: '',
          tableName: '',
          type: type.jdbcType,
          typeName: type.name,
        })),
      ),
    release: () => end(() => (isBroken ? client.destroy() : client.release())),
    destroy: () => end(() => client.destroy()),
  }
}

function run(client: Client, sql: string): Promise<StatementResult> {
  return new Promise((resolve, reject) =>
    client.query(sql, (error, result, fields) => {
      if (error === null) {
        resolve(toStatementResult(result as ResultSetHeader | (Buffer | null)[][], fields))
      } else {
        reject(classifyStatementError(error))
      }
    }),
  )
}

function toStatementResult(
  result: ResultSetHeader | (Buffer | null)[][],
  fields: readonly FieldPacket[] | undefined,
): StatementResult {
  if (!Array.isArray(result)) {
    const { affectedRows, insertId } = result
    return {
      updatedRows: affectedRows,
      columns: [],
      rows: [],
      generatedId: insertId === 0 ? undefined : String(insertId),
    }
  }

  // A procedure returns its rows, and then its status.
  if (Array.isArray(fields?.[0])) {
    return toStatementResult(result[0] as unknown as (Buffer | null)[][], fields[0])
  }

  const columns = (fields ?? []).map((field) => ({
    name: field.name,
    type: resolveResultType(field),
    isNullable: (Number(field.flags) & NOT_NULL_FLAG) === 0,
  }))
  const rows = result.map((row): TextRow => row.map((value, index) => asText(value, columns[index]?.type.kind)))
  return { updatedRows: 0, columns, rows }
}

function asText(value: Buffer | null, kind: ResultType['kind']): string | null {
  if (value === null) {
    return null
  }
  if (kind === 'blob') {
    return `\\x${value.toString('hex')}`
  }

  const text = value.toString('utf8')
  if (kind === 'boolean') {
    // A TINYINT(1) arrives as digits and a BIT(1) as a byte. Any nonzero value is true.
    return text === '0' || text === '\u0000' ? 'f' : 't'
  }
  return text
}
