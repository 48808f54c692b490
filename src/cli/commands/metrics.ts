import { once } from 'node:events'
import { Command, Option } from 'commander'
import type { SqlDatabase } from '../../core/ports/index.js'
import { findDeclarationProblem } from '../../operations/diagnostics/consumers.js'
import { readMetrics } from '../../operations/diagnostics/metrics.js'
import { type HttpReply, metricsReply, serveHttp } from '../../runtime/process/http-server.js'
import { readMeta } from '../../store/meta/meta.js'
import { schemaVersion } from '../../store/shared/check-schema.js'
import { addConnectionOptions, readConnection, type ConnectionOptions } from '../options/connection.js'
import { integerBetween } from '../options/option.js'
import { describeFailure } from '../output/failure.js'
import { formatExamples, type CommandContext, withDatabase } from './command.js'

interface MetricsOptions extends ConnectionOptions {
  readonly port: number
  readonly host: string
  readonly once?: true
}

/** Creates `outbox metrics`. */
export function createMetricsCommand({ terminal }: CommandContext): Command {
  const command = new Command('metrics')
    .description('Serve backlog metrics for Prometheus. Runs until Ctrl-C.')
    .addOption(
      new Option('--port <number>', 'port to listen on; 0 picks a free one')
        .argParser(integerBetween(0, 65_535))
        .default(9464),
    )
    .option('--host <address>', 'address to bind; 0.0.0.0 accepts remote connections', '127.0.0.1')
    .addOption(new Option('--once', 'print the metrics once and exit').conflicts(['port', 'host']))

  return addConnectionOptions(command, 60)
    .addHelpText(
      'after',
      formatExamples([
        ['outbox metrics', 'serve metrics at http://127.0.0.1:9464/metrics'],
        ['outbox metrics --once', 'print the metrics and exit'],
      ]),
    )
    .action(async (options: MetricsOptions) => {
      const connection = readConnection(options, terminal)
      const { schema } = connection
      const stop = terminal.stopSignal()

      await withDatabase(connection, async (database: SqlDatabase) => {
        const { installation, schemaVersion: installedVersion } = await readMeta(database, schema)
        const notice = await findOmittedMetrics(database, schema, installedVersion)
        if (notice !== null) {
          terminal.err(`outbox: ${notice}\n`)
        }

        const read = () => readMetrics(database, schema, installation ?? '')
        if (options.once === true) {
          terminal.out(await read())
          return
        }

        const server = await serveMetrics(read, options)
        try {
          terminal.out(`${server.address}\n`)
          if (!stop.aborted) {
            await once(stop, 'abort')
          }
        } finally {
          await server.stop()
        }
      })
    })
}

/** Returns which metrics will be omitted and why, or null. */
async function findOmittedMetrics(
  database: SqlDatabase,
  schema: string,
  installedVersion: number,
): Promise<string | null> {
  if (installedVersion >= schemaVersion) {
    return findDeclarationProblem(database, schema)
  }

  const cause = `the schema is at version ${installedVersion} and this release requires ${schemaVersion}`
  return `missed events, lost events and refused rows are not measured because ${cause}: run "outbox migrate"`
}

/** How long to cache results so that multiple scrapers can share one database query. */
const CACHE_TTL_MS = 15_000

export interface MetricsServer {
  readonly address: string
  stop(): Promise<void>
}

/**
 * Serves the result of `read` at `/metrics`. If it fails, the status is 503, so that Prometheus sets `up` to 0.
 *
 * @throws ConfigurationError if the address cannot be bound
 */
export async function serveMetrics(
  read: () => Promise<string>,
  { host, port, nowMs = Date.now }: { readonly host: string; readonly port: number; readonly nowMs?: () => number },
): Promise<MetricsServer> {
  let cacheEntry: { readonly atMs: number; readonly reply: Promise<HttpReply> } | undefined
  const getCachedReply = (): Promise<HttpReply> => {
    if (cacheEntry === undefined || nowMs() - cacheEntry.atMs >= CACHE_TTL_MS) {
      const reply = read().then(metricsReply, (error: unknown) => ({
        status: 503,
        body: `${describeFailure(error).line}\n`,
      }))
      cacheEntry = { atMs: nowMs(), reply }
    }
    return cacheEntry.reply
  }

  const server = await serveHttp({ '/metrics': getCachedReply }, { host, port })
  return { address: `${server.url}/metrics`, stop: () => server.stop() }
}
