import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { RowDataPacket } from 'mysql2'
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

/** MySQL has no users who may give any password. This one is no secret: whoever reaches the port also reaches the local Data API. */
const superuser = { user: 'root', password: 'any' }

/**
 * Starts the `mysqld` on the PATH, for tests, demos and laptops: utf8mb4, UTC, no binary log. Superuser `root`, password `any`.
 * It ends with this process, however that ends.
 *
 * @throws OutboxError `MysqlMissing` or `DatabaseFailed`; the message says what to do.
 * @example
 * const mysql = await startMysql()
 * const connection = await createConnection(mysql.url('shop'))
 */
export async function startMysql({
  settings = [],
  ...options
}: ServerOptions & {
  /** More options of `mysqld`, e.g. `--log-bin`. */
  readonly settings?: readonly string[]
} = {}): Promise<LocalMysql> {
  await loadMysql() // says at once if it is missing
  const server = await startServer(program(settings), options)
  return Object.assign(server, connectionsTo(server.port))
}

/**
 * A server that runs already. It is not ended, and what the stack writes stays there.
 *
 * @throws ConfigurationError
 */
export function existingMysql(address: string): LocalDatabaseServer {
  const url = URL.canParse(address) ? new URL(address) : undefined
  if (url?.protocol !== 'mysql:' || url.hostname === '' || url.username === '')
    throw new ConfigurationError('mysqlUrl', `--mysql-url is "${address}"; allowed: mysql://user:password@host:port`)
  const cannot = () =>
    Promise.reject(new OutboxError('DatabaseFailed', `the server at ${url.host} is external, so the local stack cannot stop it`))
  return {
    ...connectionsTo(Number(url.port || 3306), url.hostname, {
      user: decodeURIComponent(url.username),
      password: decodeURIComponent(url.password),
    }),
    stop: () => Promise.resolve(),
    crash: cannot,
    restart: cannot,
  }
}

const PID_FILE = 'mysqld.pid'

const program = (more: readonly string[]): ServerProgram => ({
  name: 'MySQL',
  pidFile: PID_FILE,
  mark: 'mysql.ibd',
  signals: ['SIGTERM', 'SIGKILL'],

  async prepare({ dataDirectory, temporary, isTemporary, identity }) {
    const mysqld = await findMysqld(identity)
    const firstSql = join(temporary, 'first.sql')
    await writeFile(firstSql, OWNER)
    const pidFile = join(dataDirectory, PID_FILE)
    const settings = [
      ...['--no-defaults', `--datadir=${dataDirectory}`, '--skip-log-bin', '--secure-file-priv=NULL'],
      // The default depends on how the server was compiled.
      ...['--character-set-server=utf8mb4', '--collation-server=utf8mb4_0900_ai_ci'],
      // a crash of the server alone loses no commit
      ...(isTemporary ? ['--innodb-flush-method=nosync'] : []),
      '--performance-schema=OFF',
      // Spinning and threads of its own for the log pay off only on a machine with many idle cores.
      ...['--innodb-log-writer-threads=OFF', '--innodb-sync-spin-loops=0', '--innodb-log-wait-for-flush-spin-hwm=0'],
    ]
    return {
      initialize: [mysqld, ...settings, '--initialize-insecure'],
      serve: (port) => [
        // The server writes the file only when it is ready, but it may have to be stopped before that.
        ...['/bin/sh', '-c', 'echo $$ > "$0" && exec "$@"', pidFile],
        ...[mysqld, ...settings, `--pid-file=${pidFile}`, `--tmpdir=${temporary}`, `--init-file=${firstSql}`],
        ...['--bind-address=127.0.0.1', `--port=${port}`, '--socket=', '--mysqlx=OFF', '--skip-name-resolve'],
        ...['--default-time-zone=+00:00', '--max-connections=300', ...more],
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

/** The server reads this at each start, with one statement on each line. */
const OWNER = `CREATE USER IF NOT EXISTS root@'127.0.0.1' IDENTIFIED BY '${superuser.password}';
GRANT ALL ON *.* TO root@'127.0.0.1' WITH GRANT OPTION;
`

function connectionsTo(port: number, host = '127.0.0.1', login = superuser) {
  const url = (database: string) =>
    `mysql://${encodeURIComponent(login.user)}:${encodeURIComponent(login.password)}@${host}:${port}/${encodeURIComponent(database)}?allowPublicKeyRetrieval=true`
  return {
    ...({ engine: 'mysql', host, port, superuser: login, url } as const),
    // not the outbox's own: some tools drop the tables that they do not know
    databases: (schema: string) => ({ service: 'service', functions: schema }),
    open: (database: string) => openMysql(url, database),
  }
}
