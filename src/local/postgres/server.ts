import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { loadPg, LOCAL_CONNECTION, openPostgres } from './client.js'
import type { LocalDatabaseServer } from '../server/contract.js'
import type { ServerProgram } from '../server/program.js'
import { startServer, type ServerOptions, type StartedServer } from '../server/start.js'
import { installedBinaries, prepareBinaries } from './binaries.js'

export interface PostgresOptions extends ServerOptions {
  /** Users, or `+role` for all members of a role, who must give their password. Default: nobody. */
  readonly passwordsOf?: readonly string[] | undefined
  /** The directory that has `initdb` and `postgres` of another version. Default: those of the npm package. */
  readonly binDirectory?: string | undefined
  /** More settings of the server, e.g. `wal_level=replica`. They override the defaults. */
  readonly settings?: readonly string[] | undefined
}

/** A running PostgreSQL server on 127.0.0.1, superuser `postgres`, no password. */
export interface LocalPostgres extends StartedServer, LocalDatabaseServer {
  readonly host: '127.0.0.1'
  /** The database and the user both default to `postgres`. */
  url(database?: string, user?: string): string
}

/** The functions' users, also those of an installation elsewhere. A service's own user, a member of outbox_writer, needs none. */
export const FUNCTION_USERS = ['+outbox_relay', '+outbox_cleanup', '+outbox_monitor', '"/_canary(_2)?$"']

/**
 * Starts a PostgreSQL server from the npm package, for tests, demos and laptops: UTF-8, C locale, UTC. Anyone on this
 * machine may log in without a password, but for those in `passwordsOf`: whoever reaches its port also reaches the local Data API, which asks for none.
 * It ends with this process, however that ends.
 *
 * @throws OutboxError `PostgresMissing` or `DatabaseFailed`; the message says what to do.
 * @example
 * const postgres = await startPostgres()
 * const client = new pg.Client(postgres.url())
 */
export async function startPostgres({
  passwordsOf = [],
  binDirectory,
  settings = [],
  ...options
}: PostgresOptions = {}): Promise<LocalPostgres> {
  const server = await startServer(program(passwordsOf, binDirectory, settings), options)
  const url = (database = 'postgres', user = 'postgres') =>
    `postgres://${encodeURIComponent(user)}@127.0.0.1:${server.port}/${encodeURIComponent(database)}`
  const more = {
    engine: 'postgres',
    superuser: { user: 'postgres', password: 'none' },
    url,
    databases: () => ({ service: 'outbox', functions: 'outbox' }),
    open: (database: string) => openPostgres(url, database),
  } as const
  return Object.assign(server, more)
}

const program = (passwordsOf: readonly string[], binDirectory: string | undefined, more: readonly string[]): ServerProgram => ({
  name: 'PostgreSQL',
  pidFile: 'postmaster.pid',
  mark: 'PG_VERSION',
  signals: ['SIGINT', 'SIGQUIT'],

  async prepare({ dataDirectory, temporary, identity, isTemporary }) {
    const runsAs = identity === undefined ? 'this-user' : 'other-user'
    const { initdb, postgres } =
      binDirectory === undefined
        ? await prepareBinaries(await installedBinaries(), temporary, runsAs)
        : { initdb: join(binDirectory, 'initdb'), postgres: join(binDirectory, 'postgres') }
    // This is a separate file, because the one in the data directory may come from another release.
    const hbaFile = join(temporary, 'pg_hba.conf')
    await writeFile(hbaFile, loginRules(passwordsOf))
    const settings = [
      ...['listen_addresses=127.0.0.1', 'unix_socket_directories=', 'max_connections=300', `hba_file=${hbaFile}`],
      // files in the data directory instead of /dev/shm, so that a killed server leaves nothing outside of it
      ...['dynamic_shared_memory_type=mmap', 'timezone=UTC', 'log_timezone=UTC'],
      // Debezium needs this level, and a server that has a logical slot does not start without it.
      'wal_level=logical',
      // a crash of the server alone loses no commit
      ...(isTemporary ? ['fsync=off', 'full_page_writes=off'] : []),
      ...more,
    ]
    const encoding = ['--encoding=UTF8', '--no-locale']
    return {
      initialize: [
        ...[initdb, `--pgdata=${dataDirectory}`, ...encoding],
        ...['--username=postgres', '--auth=trust', '--no-sync'],
      ],
      serve: (port) => [
        ...[postgres, '-D', dataDirectory],
        ...[`port=${port}`, ...settings].flatMap((setting) => ['-c', setting]),
      ],
    }
  },

  async dataDirectoryAt(port) {
    const { Client } = await loadPg()
    const client = new Client({ ...LOCAL_CONNECTION, host: '127.0.0.1', port, user: 'postgres', database: 'postgres' })
    client.on('error', () => undefined)
    await client.connect()
    try {
      const { rows } = await client.query<{ at: string }>(`SELECT current_setting('data_directory') AS at`)
      return rows[0]?.at ?? ''
    } finally {
      await client.end()
    }
  },
})

/** The first rule that fits decides. A role that is not there yet has no members. */
function loginRules(passwordsOf: readonly string[]): string {
  const asked = passwordsOf.map((who) => `host all ${who} 127.0.0.1/32 scram-sha-256\n`)
  return `${asked.join('')}host all all 127.0.0.1/32 trust\n`
}
