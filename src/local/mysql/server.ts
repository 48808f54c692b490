import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { RowDataPacket } from 'mysql2'
import { showInvalidUrl } from '../../config/problem.js'
import { ConfigurationError, OutboxError } from '../../core/model/errors.js'
import { loadMysql, openMysql } from './client.js'
import type { LocalDatabaseServer } from '../server/contract.js'
import type { ServerProgram } from '../server/program.js'
import { startServer, type ServerOptions, type StartedServer } from '../server/start.js'
import { findMysqld } from './mysqld.js'

/** A running MySQL server on 127.0.0.1. */
export interface LocalMysql extends StartedServer, LocalDatabaseServer {
  readonly host: '127.0.0.1'
}

/**
 * MySQL has no equivalent of PostgreSQL's trust authentication, so use a fixed password. It doesn't need to be secret
 * because anyone who can reach the port can also reach the local Data API.
 */
export const superuser = { user: 'root', password: 'any' }

/**
 * Starts the `mysqld` on the PATH for local development, using utf8mb4, UTC and no binary log. The superuser is `root`
 * with the password `any`. The server stops when this process exits, even after a crash.
 *
 * @throws OutboxError `MysqlMissing` or `DatabaseFailed`.
 * @example
 * const mysql = await startMysql()
 * const connection = await createConnection(mysql.url('shop'))
 */
export async function startMysql({
  settings = [],
  ...options
}: ServerOptions & {
  /** Additional `mysqld` options, such as `--log-bin`. */
  readonly settings?: readonly string[]
} = {}): Promise<LocalMysql> {
  await loadMysql() // Fail fast if the driver is missing.
  const server = await startServer(createProgram(settings), options)
  return Object.assign(server, describeConnection(server.port))
}

/**
 * Uses a server that's already running. Stopping the stack doesn't stop the server or remove its data.
 *
 * @throws ConfigurationError if the URL is invalid.
 */
export function useExistingMysql(address: string): LocalDatabaseServer {
  const url = URL.canParse(address) ? new URL(address) : undefined
  if (url?.protocol !== 'mysql:' || url.hostname === '' || url.username === '') {
    throw new ConfigurationError(
      'mysqlUrl',
      `--mysql-url is ${showInvalidUrl(address)}, but must have the format mysql://user:password@host:port`,
    )
  }

  const rejectUnsupported = () =>
    Promise.reject(
      new OutboxError('DatabaseFailed', `the server at ${url.host} is external, so the local stack cannot stop it`),
    )
  return {
    ...describeConnection(Number(url.port || 3306), url.hostname, {
      user: decodeURIComponent(url.username),
      password: decodeURIComponent(url.password),
    }),
    stop: () => Promise.resolve(),
    crash: rejectUnsupported,
    restart: rejectUnsupported,
  }
}

const PID_FILE = 'mysqld.pid'

const createProgram = (extraSettings: readonly string[]): ServerProgram => ({
  name: 'MySQL',
  pidFile: PID_FILE,
  mark: 'mysql.ibd',
  signals: ['SIGTERM', 'SIGKILL'],

  async prepare({ dataDirectory, temporary, isTemporary, identity }) {
    const mysqld = await findMysqld(identity)
    const initFile = join(temporary, 'first.sql')
    await writeFile(initFile, INIT_SQL)

    const pidFile = join(dataDirectory, PID_FILE)
    const settings = [
      ...['--no-defaults', `--datadir=${dataDirectory}`, '--skip-log-bin', '--secure-file-priv=NULL'],
      // Set the character set explicitly because the default depends on how the server was compiled.
      ...['--character-set-server=utf8mb4', '--collation-server=utf8mb4_0900_ai_ci'],
      // Skip fsync for temporary data. Commits still survive a server crash, just not an operating system crash.
      ...(isTemporary ? ['--innodb-flush-method=nosync'] : []),
      '--performance-schema=OFF',
      // Spin waits and dedicated log writer threads only help on machines with many idle cores.
      ...['--innodb-log-writer-threads=OFF', '--innodb-sync-spin-loops=0', '--innodb-log-wait-for-flush-spin-hwm=0'],
    ]

    return {
      initialize: [mysqld, ...settings, '--initialize-insecure'],
      serve: (port) => [
        // Write the PID file up front. MySQL only writes it when it's ready, but we may need to stop it earlier.
        ...['/bin/sh', '-c', 'echo $$ > "$0" && exec "$@"', pidFile],
        ...[mysqld, ...settings, `--pid-file=${pidFile}`, `--tmpdir=${temporary}`, `--init-file=${initFile}`],
        ...['--bind-address=127.0.0.1', `--port=${port}`, '--socket=', '--mysqlx=OFF', '--skip-name-resolve'],
        ...['--default-time-zone=+00:00', '--max-connections=300', ...extraSettings],
      ],
    }
  },

  async dataDirectoryAt(port) {
    const { createConnection } = await loadMysql()
    const connection = createConnection({ host: '127.0.0.1', port, ...superuser, allowPublicKeyRetrieval: true })
    connection.on('error', () => undefined)

    try {
      const [rows] = await connection.promise().query<RowDataPacket[]>('SELECT @@datadir AS at')
      return String(rows[0]?.['at']).replace(/\/$/, '')
    } finally {
      connection.destroy()
    }
  },
})

/** The init file that the server runs on every start, with one statement per line. */
const INIT_SQL = `CREATE USER IF NOT EXISTS root@'127.0.0.1' IDENTIFIED BY '${superuser.password}';
GRANT ALL ON *.* TO root@'127.0.0.1' WITH GRANT OPTION;
`

function describeConnection(port: number, host = '127.0.0.1', login = superuser) {
  const url = (database: string) =>
    `mysql://${encodeURIComponent(login.user)}:${encodeURIComponent(login.password)}@${host}:${port}/${encodeURIComponent(database)}?allowPublicKeyRetrieval=true`
  return {
    ...({ engine: 'mysql', host, port, superuser: login, url } as const),
    // Keep the service's tables out of the outbox database because some tools drop tables that they don't recognize.
    databases: (schema: string) => ({ service: 'service', functions: schema }),
    open: (database: string) => openMysql(url, database),
  }
}
