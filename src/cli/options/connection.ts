import { Option, type Command } from 'commander'
import { parseSettings } from '../../config/parse.js'
import { type Setting, databaseSettings } from '../../config/settings.js'
import { ConfigurationError } from '../../core/model/errors.js'
import { parseDatabaseUrl } from '../../db/direct/url.js'
import type { DatabaseOptions } from '../../db/open-database.js'
import type { ConnectionFlags } from '../../operations/format/command-line.js'
import type { Terminal } from '../output/terminal.js'
import { integerBetween } from './option.js'

/** Holds the connection settings from the flags and the environment. */
export interface Connection {
  /** The argument of `openDatabase()`. It may contain a password, so it must never be printed. */
  readonly databaseOptions: DatabaseOptions
  /** The cluster's ARN, or the URL without its password. */
  readonly address: string
  readonly database: string
  readonly schema: string
  /** The timeout for database calls, including the wait for a resuming cluster. */
  readonly timeoutSeconds: number
}

/** Holds the parsed values of the flags that `addConnectionOptions` adds. */
export interface ConnectionOptions {
  readonly databaseUrl?: string
  readonly clusterArn?: string
  readonly secretArn?: string
  readonly database?: string
  readonly schema?: string
  readonly timeout: number
}

const URL_VARIABLE = 'OUTBOX_DATABASE_URL'

const flags = {
  resourceArn: { name: 'clusterArn', flag: '--cluster-arn' },
  secretArn: { name: 'secretArn', flag: '--secret-arn' },
  database: { name: 'database', flag: '--database' },
  schema: { name: 'schema', flag: '--schema' },
} as const satisfies Record<string, { name: keyof ConnectionOptions; flag: string }>

/** Adds the flags shared by all database commands. `timeoutSeconds` is the default for `--timeout`. */
export function addConnectionOptions(command: Command, timeoutSeconds: number): Command {
  return command
    .addOption(
      new Option(
        '--database-url <url>',
        `postgres:// or mysql:// URL for a direct connection (${URL_VARIABLE})`,
      ).conflicts('clusterArn'),
    )
    .option('--cluster-arn <arn>', `Aurora cluster with the Data API enabled (${databaseSettings.resourceArn.env})`)
    .option(
      '--secret-arn <arn>',
      `secret with the database user's name and password (${databaseSettings.secretArn.env})`,
    )
    .option('--database <name>', `database that holds the outbox (${databaseSettings.database.env})`)
    .option('--schema <name>', `schema of the outbox (${databaseSettings.schema.env}; default: outbox)`)
    .addOption(
      new Option('--timeout <seconds>', 'timeout for database calls, including the wait for a resuming cluster')
        .argParser(integerBetween(1, 3600))
        .default(timeoutSeconds),
    )
}

/**
 * Reads the connection settings. A flag takes precedence over its environment variable.
 *
 * @throws ConfigurationError naming the flag or variable that is missing or wrong
 */
export function readConnection(options: ConnectionOptions, terminal: Terminal): Connection {
  const url = readDatabaseUrl(options, terminal)
  return url === undefined ? readDataApiConnection(options, terminal) : readDirectConnection(url, options, terminal)
}

/** Names a connection's database and its server. */
export function describeDatabase({ databaseOptions, address, database }: Connection): string {
  return databaseOptions.kind === 'direct' ? address : `database ${database} on ${address}`
}

/** Returns the flags with which another command can make the same connection, except for its password. */
export function toConnectionFlags({ databaseOptions, address, database }: Connection): ConnectionFlags {
  const { secretArn } = databaseOptions
  return databaseOptions.kind === 'direct'
    ? { url: removePassword(databaseOptions.url), secretArn }
    : { resourceArn: address, secretArn, database }
}

interface DatabaseUrlSetting {
  readonly url: string
  /** The flag or variable that supplied the URL. */
  readonly source: string
}

/**
 * Returns the direct connection URL, or undefined for the Data API. Flags take precedence over environment variables.
 * If both variables are set, the URL wins over the ARN.
 */
export function readDatabaseUrl(
  { databaseUrl, clusterArn }: Pick<ConnectionOptions, 'databaseUrl' | 'clusterArn'>,
  terminal: Terminal,
): DatabaseUrlSetting | undefined {
  const url = terminal.environment[URL_VARIABLE]
  if (databaseUrl !== undefined) {
    // The console prints commands without the password. They work wherever the variable names the same database.
    return url && removePassword(url) === databaseUrl
      ? { url, source: URL_VARIABLE }
      : { url: databaseUrl, source: '--database-url' }
  }
  return url && clusterArn === undefined ? { url, source: URL_VARIABLE } : undefined
}

/** Returns undefined for an invalid URL. */
function removePassword(url: string): string | undefined {
  try {
    return parseDatabaseUrl(url).withoutPassword
  } catch (error) {
    if (error instanceof ConfigurationError) {
      return undefined
    }
    throw error
  }
}

/** Warns about URL parameters that have no effect. Invalid URLs are ignored here because each command reports them. */
export function warnAboutIgnoredParameters(options: ConnectionOptions, terminal: Terminal): void {
  const urlSetting = readDatabaseUrl(options, terminal)
  try {
    const warning = urlSetting && parseDatabaseUrl(urlSetting.url, urlSetting.source).warning
    if (warning !== undefined) {
      terminal.err(`outbox: ${warning}\n`)
    }
  } catch (error) {
    if (!(error instanceof ConfigurationError)) {
      throw error
    }
  }
}

function readDirectConnection(
  { url, source }: DatabaseUrlSetting,
  options: ConnectionOptions,
  terminal: Terminal,
): Connection {
  const values = collectValues(options, terminal)
  const { database, redacted, password, auth } = parseDatabaseUrl(url, source)
  if (options.database !== undefined && options.database !== database) {
    throw new ConfigurationError(
      '--database',
      `--database is "${options.database}", but ${source} specifies the database "${database}". Change the URL and omit --database`,
    )
  }

  // A secret exported along with a cluster ARN belongs to that cluster, so don't send it to a different server.
  const { [databaseSettings.resourceArn.env]: clusterVariable, [databaseSettings.secretArn.env]: secretVariable } =
    terminal.environment
  const inheritsSecret = Boolean(secretVariable) && !clusterVariable && password() === undefined && auth !== 'iam'
  const secretArn =
    options.secretArn !== undefined || inheritsSecret
      ? parseSettings({ secretArn: withSourceName(databaseSettings.secretArn, flags.secretArn, options) }, values)
          .secretArn
      : undefined

  return {
    databaseOptions: { kind: 'direct', url, secretArn, defaultDeadlineMs: options.timeout * 1000 },
    address: redacted,
    database,
    schema: readSchema(options, terminal),
    timeoutSeconds: options.timeout,
  }
}

function readDataApiConnection(options: ConnectionOptions, terminal: Terminal): Connection {
  const values = collectValues(options, terminal)
  if (Object.values(values).every((value) => value === undefined)) {
    throw new ConfigurationError(
      databaseSettings.resourceArn.env,
      'no database connection is configured. Set OUTBOX_CLUSTER_ARN, OUTBOX_SECRET_ARN and OUTBOX_DATABASE, or specify --cluster-arn, --secret-arn and --database. For a direct connection, set OUTBOX_DATABASE_URL or specify --database-url. For a local stack, paste the lines that "outbox local" prints',
    )
  }

  const settings = {
    resourceArn: withSourceName(databaseSettings.resourceArn, flags.resourceArn, options),
    secretArn: withSourceName(databaseSettings.secretArn, flags.secretArn, options),
    database: withSourceName(databaseSettings.database, flags.database, options),
    schema: withSourceName(databaseSettings.schema, flags.schema, options),
  }

  const { schema, ...target } = parseSettings(settings, values)
  const clientOptions = { region: parseRegion(target.resourceArn) }
  return {
    databaseOptions: { kind: 'data-api', ...target, clientOptions, defaultDeadlineMs: options.timeout * 1000 },
    address: target.resourceArn,
    database: target.database,
    schema,
    timeoutSeconds: options.timeout,
  }
}

export function parseRegion(arn: string): string {
  return arn.split(':')[3] ?? ''
}

/** Reads only the schema, for commands that don't connect. */
export function readSchema(options: ConnectionOptions, terminal: Terminal): string {
  return parseSettings(
    { schema: withSourceName(databaseSettings.schema, flags.schema, options) },
    collectValues(options, terminal),
  ).schema
}

/** Collects the connection values, keyed by flag name and by environment variable. */
function collectValues(options: ConnectionOptions, terminal: Terminal): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.entries(flags).flatMap(([key, { name, flag }]) => {
      const { env } = databaseSettings[key as keyof typeof flags]
      checkNotUrl(options[name] === undefined ? env : flag, options[name] ?? terminal.environment[env])
      return [
        [flag, options[name]],
        [formatSourceLabel(env, flag), terminal.environment[env]],
      ]
    }),
  )
}

/** Rejects a URL passed to the wrong setting before another error can echo its password. */
function checkNotUrl(source: string, value: string | undefined): void {
  if (value?.includes('://') !== true) {
    return
  }
  throw new ConfigurationError(
    source,
    `${source} is a URL. To connect with a URL, use --database-url or ${URL_VARIABLE}`,
  )
}

/** Names a setting after the flag or variable that supplied it, so that an error points to the right one. */
function withSourceName<Value>(
  setting: Setting<Value>,
  { name, flag }: { readonly name: keyof ConnectionOptions; readonly flag: string },
  options: ConnectionOptions,
): Setting<Value> {
  return { ...setting, env: options[name] === undefined ? formatSourceLabel(setting.env, flag) : flag }
}

const formatSourceLabel = (env: string, flag: string): string => `${env} (or ${flag})`
