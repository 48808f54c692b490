import type { RunTools } from '../../../scripts/support/cleanup.js'
import { startMysql, type LocalMysql } from '../../../src/local/mysql/server.js'
import { startPostgres, type LocalPostgres, type PostgresOptions } from '../../../src/local/postgres/server.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { startTcpProxy, type TcpProxy } from '../../support/network/tcp-proxy.js'
import { chaosSql } from '../chaos/engine/sql.js'

export type DatabaseServer = LocalPostgres | LocalMysql

/** A primary behind a stable address, like a cluster endpoint. */
export class Database {
  #primary: DatabaseServer

  private constructor(
    primary: DatabaseServer,
    readonly endpoint: TcpProxy,
  ) {
    this.#primary = primary
  }

  static async create(primary: DatabaseServer, tools: RunTools): Promise<Database> {
    await createDatabases(primary)
    const endpoint = await startTcpProxy(primary.port)
    tools.atEnd(() => endpoint.stop())
    return new Database(primary, endpoint)
  }

  get primary(): DatabaseServer {
    return this.#primary
  }

  /** The owner's connection string for the endpoint. */
  get url(): string {
    return this.endpoint.url(getServiceUrl(this.#primary))
  }

  /** Sends new connections to `server`. Open connections stay where they are, as they do after a DNS change. */
  switchTo(server: DatabaseServer): void {
    this.#primary = server
    this.endpoint.retarget(server.port)
  }
}

/** Starts a single server, for scenarios in which the database doesn't fail. */
export async function startDatabase(engine: EngineName, tools: RunTools): Promise<Database> {
  const server = engine === 'mysql' ? await startMysqlServer(tools) : await startPostgresServer(tools)
  return Database.create(server, tools)
}

export async function startPostgresServer(tools: RunTools, options: PostgresOptions = {}): Promise<LocalPostgres> {
  const server = await startPostgres({
    ...options,
    binDirectory: process.env['OUTBOX_POSTGRES_BIN'],
    // The checker reads the commit order from the commit timestamps.
    settings: ['track_commit_timestamp=on', 'fsync=off', ...(options.settings ?? [])],
  })
  killAtEnd(server, tools)
  return server
}

export async function startMysqlServer(tools: RunTools, settings: readonly string[] = []): Promise<LocalMysql> {
  const server = await startMysql({ settings })
  killAtEnd(server, tools)
  return server
}

/** A graceful shutdown would never finish on a server that's frozen or waiting for its replica. */
function killAtEnd(server: DatabaseServer, tools: RunTools): void {
  tools.atEnd(() => server.crash().finally(() => server.stop()))
}

export async function createDatabases(server: DatabaseServer): Promise<void> {
  for (const name of Object.values(server.databases('outbox'))) {
    const connections = await server.open(name)
    await connections.close()
  }
}

/** Returns the owner's connection string for the service's database, bypassing the endpoint. */
export function getServiceUrl(server: DatabaseServer): string {
  return server.url(server.databases('outbox').service)
}

/** Runs one statement as the owner, on a new connection. */
export async function queryServer<Row extends object>(server: DatabaseServer, sql: string): Promise<readonly Row[]> {
  const connection = await chaosSql[server.engine].connect(getServiceUrl(server))
  try {
    return await connection.query<Row>(sql)
  } finally {
    await connection.end()
  }
}
