import { once } from 'node:events'
import type { ProcessSettings } from '../../config/file/process-config.js'
import { ConfigurationError, OutboxError, SchemaError, SqlError } from '../../core/model/errors.js'
import { relayVersion } from '../../core/model/version.js'
import { CredentialsRefusedError } from '../../db/direct/credentials.js'
import { parseDatabaseUrl } from '../../db/direct/url.js'
import type { DatabaseOptions } from '../../db/open-database.js'
import { systemClock } from '../../platform/system-clock.js'
import { withinTimeout } from '../../platform/timeout.js'
import { withoutInstrumentation } from '../../telemetry/tracing/api.js'
import { createStallLogger } from '../job.js'
import { DEFAULT_GRACE_SECONDS, type ProcessOptions, type RunRelayResult } from './contract.js'
import { type HttpReply, type HttpServer, metricsReply, serveHttp } from './http-server.js'
import { ProcessJobs } from './jobs.js'
import { ProcessTelemetry } from './telemetry.js'

const MONITOR_INTERVAL_MS = 30_000
const CLEANUP_INTERVAL_MS = 300_000
/** The delay after a failed relay run. Database calls have their own backoff. */
const RETRY_MS = 2000
const CLOSE_TIMEOUT_MS = 1000

/** Runs an outbox's jobs until they finish or are stopped, then releases all resources. */
export function runProcess(
  connection: DatabaseOptions,
  settings: ProcessSettings,
  options: ProcessOptions,
): Promise<RunRelayResult> {
  return withoutInstrumentation(() => runJobs(connection, settings, options))
}

async function runJobs(
  connection: DatabaseOptions,
  settings: ProcessSettings,
  options: ProcessOptions,
): Promise<RunRelayResult> {
  const { signal, graceSeconds = DEFAULT_GRACE_SECONDS } = options
  const closed = new AbortController()
  const stop = signal === undefined ? closed.signal : AbortSignal.any([signal, closed.signal])

  const telemetry = new ProcessTelemetry(settings, options.log)
  const onStall = createStallLogger(telemetry, systemClock)
  // Only limit the duration of database calls with `once`. In a long-running relay, abandoning a settlement early would
  // cause duplicate deliveries.
  const maxCallMs = options.once === true ? connection.defaultDeadlineMs : undefined
  const databaseOptions = { ...connection, onStall, maxCallMs, waitsWhileReadOnly: true }
  const jobs = new ProcessJobs(databaseOptions, settings, telemetry, {
    stop,
    closed: closed.signal,
  })

  let server: HttpServer | undefined
  try {
    await jobs.preflight()
    server = await serveEndpoints(jobs, telemetry, options)
    telemetry.log('process-started', { version: relayVersion, schema: settings.schema, url: server?.url ?? null })
    logIgnoredSettings(connection, settings, telemetry)

    if (!stop.aborted) {
      await Promise.race([
        once(stop, 'abort'),
        options.once === true ? runOnce(jobs) : runForever(jobs, telemetry, stop),
      ])
    }

    // Wait only for the relay because cleanup and the monitor don't hold events.
    if (!(await endsWithin(jobs.passInFlight, graceSeconds * 1000))) {
      const problem = `the relay did not settle its events within the grace period of ${graceSeconds} s`
      throw new OutboxError('ShutdownTimedOut', `${problem}. They will be claimed again when their lease expires`)
    }

    const result = { ...telemetry.totals(), waiting: jobs.waiting }
    telemetry.log('process-stopped', result)
    return options.once === true && jobs.obstacles.length > 0 ? { ...result, obstacles: jobs.obstacles } : result
  } finally {
    closed.abort()
    await Promise.all([server?.stop(), jobs.closeTracing(), endsWithin(jobs.close(), CLOSE_TIMEOUT_MS)])
  }
}

function logIgnoredSettings(
  connection: DatabaseOptions,
  { stackProperties }: ProcessSettings,
  telemetry: ProcessTelemetry,
): void {
  const warning = connection.kind === 'direct' ? parseDatabaseUrl(connection.url).warning : undefined
  if (warning !== undefined) {
    telemetry.log('setting-ignored', { setting: 'databaseUrl', reason: warning })
  }

  const names = stackProperties.filter((name) => name !== 'cluster' || connection.kind === 'direct')
  if (names.length === 0) {
    return
  }

  const reason = `this process ignores the following configuration properties: ${names.join(', ')}`
  telemetry.log('setting-ignored', { setting: 'config', reason })
}

async function runOnce(jobs: ProcessJobs): Promise<void> {
  try {
    await jobs.drain()
    await jobs.monitor()
    await jobs.cleanup()
  } catch (error) {
    await jobs.explain(error)
  }
}

/** Throws on configuration errors at startup so that the deployment fails. Later failures are logged and retried. */
async function runForever(jobs: ProcessJobs, telemetry: ProcessTelemetry, stop: AbortSignal): Promise<void> {
  const isRunning = (): boolean => !stop.aborted
  const repeat = async (job: 'relay' | 'monitor' | 'cleanup', intervalMs: number): Promise<void> => {
    while (isRunning()) {
      try {
        await jobs[job]().catch((error: unknown) => jobs.explain(error))
        await systemClock.sleep(intervalMs, stop)
      } catch (error) {
        if (!isRunning()) {
          return
        }
        if (job === 'relay' && !jobs.health.hasBeenReady && isPermanentError(error)) {
          throw error
        }

        telemetry.recordFailure(job, error)
        await systemClock.sleep(job === 'relay' ? RETRY_MS : MONITOR_INTERVAL_MS, stop)
      }
    }
  }

  await Promise.all([
    repeat('relay', 0),
    repeat('monitor', MONITOR_INTERVAL_MS),
    repeat('cleanup', CLEANUP_INTERVAL_MS),
  ])
}

function isPermanentError(error: unknown): boolean {
  if (!(error instanceof SqlError)) {
    return error instanceof ConfigurationError || error instanceof SchemaError
  }
  // Check the message because the Data API uses the same error name for a missing secret and a Secrets Manager timeout.
  if (error.errorName === 'SecretsErrorException') {
    return !/timed? ?out/i.test(error.message)
  }
  return error.kind === 'permanent' || error instanceof CredentialsRefusedError
}

/** The endpoints respond from memory so that probes and scrapes never wait for the database or add load to it. */
async function serveEndpoints(
  { health }: ProcessJobs,
  telemetry: ProcessTelemetry,
  { port, host = '127.0.0.1' }: ProcessOptions,
): Promise<HttpServer | undefined> {
  if (port === undefined) {
    return undefined
  }

  const probe = (problem: string | undefined): HttpReply => ({
    status: problem === undefined ? 200 : 503,
    body: `${problem ?? 'ok'}\n`,
  })
  const routes = {
    '/healthz': () => probe(health.livenessProblem()),
    '/readyz': () => probe(health.readinessProblem()),
    '/metrics': () => metricsReply(telemetry.prometheusText(health.readinessProblem() === undefined)),
  }
  return serveHttp(routes, { host, port })
}

async function endsWithin(work: Promise<unknown> | undefined, ms: number): Promise<boolean> {
  return (await withinTimeout(ms, () => Promise.resolve(work).then(() => true))) ?? false
}
