import { ConfigurationError } from '../../core/model/errors.js'
import { UrlParameters } from './url-parameters.js'
import { parseSecurity, type UrlSecurity } from './url-security.js'

type Engine = 'postgres' | 'mysql'

/** A parsed database URL. It is safe to print because only a function returns the password. */
export interface DatabaseUrl extends UrlSecurity {
  readonly engine: Engine
  readonly host: string
  readonly port: number
  /** The path of a Unix socket, which replaces the host and port. */
  readonly socketPath: string | undefined
  /** Empty if a MySQL URL doesn't specify a database. */
  readonly database: string
  /** Empty if the URL doesn't specify a user. */
  readonly user: string
  readonly password: () => string | undefined
  /** PostgreSQL's `options` startup parameter. */
  readonly options: string | undefined
  /** The URL without its password and parameters. */
  readonly redacted: string
  /** The URL without its password, but with the other parameters that it needs to connect. */
  readonly withoutPassword: string
  /** A warning about ignored parameters, if there are any. */
  readonly warning: string | undefined
}

/**
 * Rejects "#" anywhere and "@" after the host. Either could be part of a password, which would leak into other fields.
 */
const URL_PATTERN = new RegExp(
  [
    /^(?:jdbc:)?(?<scheme>postgres|postgresql|postgis|pgsql|mysql|mysql2|trilogy)(?:\+\w+)?:\/\//,
    /(?:(?<user>[^:/?#]*)(?::(?<password>[^/?#]*))?@)?/,
    /(?<host>\[[\da-f:.]+\]|[\w.%-]*)(?::(?<port>\d+))?/,
    /(?:\/(?<database>[^/?#@=\s]*))?/,
    /(?:\?(?<query>[^?#@;\s]*))?$/,
  ]
    .map(({ source }) => source)
    .join(''),
  'i',
)

const INVALID_URL =
  'is not a valid URL (not shown because it may contain a password). Use the format ' +
  'postgres://user:password@host:5432/database?name=value or mysql://user:password@host:3306/database, with one host, ' +
  'and percent-encode special characters in the password and parameters (@ as %40, / as %2F, ? as %3F, # as %23, % as %25)'

/** The parameters that replace a part of the URL before the query. */
const AUTHORITY_PARAMETERS = ['host', 'socket', 'socketpath', 'unixsocket', 'port', 'dbname', 'user', 'password']

const DEFAULT_PORTS = { postgres: 5432, mysql: 3306 }

/**
 * Parses a database URL without loading a driver. Parameters that are meant for other clients are named in `warning`.
 *
 * @param setting - the flag, variable or property that holds the URL
 * @throws ConfigurationError, which never quotes the URL
 */
export function parseDatabaseUrl(url: string, setting = 'the database URL'): DatabaseUrl {
  const fail: (problem: string) => never = (problem) => {
    throw new ConfigurationError(setting, `${setting} ${problem}`)
  }
  if (typeof url !== 'string') {
    fail(`is ${describeType(url)}; allowed: a string that starts with postgres:// or mysql://`)
  }

  // Strip surrounding quotes because `docker run --env-file` and Compose `environment` lists include them in the value.
  const text = url.trim().replace(/^(["'])(.*)\1$/s, '$2')
  const decode = (part = ''): string => percentDecode(part) ?? fail(INVALID_URL)
  const parts = URL_PATTERN.exec(text)?.groups ?? fail(INVALID_URL)
  const parameters = new UrlParameters(parts['query'] ?? '', decode)

  const engine = /^(mysql|trilogy)/i.test(parts['scheme'] ?? '') ? 'mysql' : 'postgres'
  const address = parameters.take('host', 'socket', 'socketpath', 'unixsocket') ?? decode(parts['host'])
  if (address === '') {
    fail('has no host; allowed: a host name, an IP address, or ?host=/path for a Unix socket')
  }

  const isSocket = address.startsWith('/')
  if (!isSocket && address.includes(',')) {
    fail(INVALID_URL)
  }

  const port = Number(parameters.take('port') ?? parts['port'] ?? DEFAULT_PORTS[engine])
  // Don't show the port in the error. If the URL omits the host, the password is parsed as the port.
  if (!Number.isInteger(port) || port < 1 || port > 65_535) {
    fail('has an invalid port; allowed: 1 to 65535')
  }

  const database = decode(parts['database']) || (engine === 'postgres' ? (parameters.take('dbname') ?? '') : '')
  if (database === '' && engine === 'postgres') {
    fail('has no database; add its name, as in postgres://user@host/orders')
  }

  const socketPath = engine === 'postgres' ? `${address}/.s.PGSQL.${port}` : address
  const host = isSocket ? 'localhost' : address.replace(/^\[(.*)\]$/, '$1')
  const user = parameters.take('user') ?? decode(parts['user'])
  const password = parameters.take('password') ?? decode(parts['password'])
  const authority = `${user === '' ? '' : `${encodeURIComponent(user)}@`}${isSocket ? encodeURIComponent(address) : address}`

  const security = parseSecurity(parameters, host, fail)
  // Don't warn about this JDBC parameter because our MySQL driver always allows public key retrieval.
  if (parameters.find('allowpublickeyretrieval')?.value === 'true') {
    parameters.take('allowpublickeyretrieval')
  }
  const options = engine === 'postgres' ? parameters.take('options') : undefined

  const redacted = `${engine}://${authority}:${port}/${encodeURIComponent(database)}`
  const query = parameters
    .used()
    .filter(({ key }) => !AUTHORITY_PARAMETERS.includes(key))
    .map(({ key, value }) => `${key}=${encodeURIComponent(value)}`)

  return {
    engine,
    host,
    port,
    socketPath: isSocket ? socketPath : undefined,
    database,
    user,
    password: () => (password === '' ? undefined : password),
    ...security,
    // Libraries that use form encoding write spaces as "+".
    options: options?.startsWith('-c+') === true ? options.replaceAll('+', ' ') : options,
    redacted,
    withoutPassword: query.length === 0 ? redacted : `${redacted}?${query.join('&')}`,
    warning: describeIgnored(parameters.unused(), setting, security),
  }
}

function describeIgnored(labels: readonly string[], setting: string, { sslMode }: UrlSecurity): string | undefined {
  if (labels.length === 0) {
    return undefined
  }

  const hints = [
    ...(labels.some((label) => /ssl|tls|cert|encrypt|binding/i.test(label))
      ? [`The connection uses sslmode=${sslMode}`]
      : []),
    ...(labels.some((label) => /schema|search_?path/i.test(label))
      ? ['The outbox schema is configured separately']
      : []),
  ]

  const subject = labels.length === 1 ? 'a parameter' : 'parameters'
  return [`${setting} has ${subject} that the outbox ignores: ${labels.join(', ')}`, ...hints].join('. ')
}

/** Describes only the value's type because any part of the value could be a password. */
function describeType(value: unknown): string {
  if (value === null || value === undefined) {
    return String(value)
  }
  if (value instanceof URL) {
    return 'a URL object'
  }
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}

/**
 * Returns undefined for an invalid escape or a NUL character, which the PostgreSQL and MySQL protocols use as a
 * delimiter.
 */
function percentDecode(text: string): string | undefined {
  try {
    const decoded = decodeURIComponent(text)
    return decoded.includes('\0') ? undefined : decoded
  } catch {
    return undefined
  }
}
