import type { Context } from 'aws-lambda'
import { parseSettings } from '../src/config/parse.js'
import { databaseSettings, type Settings, directSettings, type SettingValues } from '../src/config/settings.js'
import { deadlineAfter } from '../src/core/model/deadline.js'
import { OutboxError } from '../src/core/model/errors.js'
import { isRing } from '../src/core/model/invocation.js'
import type { SqlDatabase } from '../src/core/ports/index.js'
import type { DatabaseOptions } from '../src/db/open-database.js'
import { systemClock } from '../src/db/shared/system-clock.js'
import { type JobContext, type JobRun, createStallLogger, logFailure, type JobName } from '../src/runtime/job.js'
import { openOutbox, type OutboxHandle } from '../src/runtime/outbox.js'
import { createPowertoolsTelemetry } from '../src/telemetry/powertools-telemetry.js'
import { explainFailedLogin } from './failed-login.js'
import { createEnvironmentLoader, type Environment } from './stored-settings.js'

/** This much of the invocation's time is reserved for flushing metrics and returning. */
const MARGIN_MS = 2_000

/** A ring relies on a check of the schema that is this recent. A continuous pass relies on its own for longer. */
const SCHEMA_CHECK_LASTS_MS = 30_000

/** Most invocations read no secret, and never load this client. */
const readSecret = async (arn: string): Promise<string> => (await import('../src/secrets/client.js')).readSecret(arn)

export interface HandlerContext<S extends Settings> extends JobContext<JobSettings<S>> {
  readonly database: SqlDatabase
}

/** An invocation is a run whose id is Lambda's request id. */
export interface Invocation extends JobRun {
  readonly functionArn: string
  readonly event: unknown
  readonly startedAtMs: number
}

export interface HandlerDefinition<S extends Settings, Result> {
  readonly name: JobName
  readonly settings: S
  /** If true, an invocation fails when the schema is missing, incompatible or owned by another installation. */
  readonly requiresSchema: boolean
  /** Creates the job. It is called at the first invocation, and again when a setting changes. */
  create(context: HandlerContext<S>): (invocation: Invocation) => Promise<Result>
}

interface Wiring<Result> {
  readonly environment: Environment
  readonly outbox: OutboxHandle
  readonly run: (invocation: Invocation) => Promise<Result>
}

/**
 * Adapts a job to Lambda: the settings come from the environment, and the deadline from the invocation.
 *
 * Any error fails the invocation. An `OutboxError` is logged in one line and loses its stack trace, which says nothing about an
 * invalid setting or a database that is down.
 */
export function createHandler<S extends Settings & typeof databaseSettings, Result>(
  definition: HandlerDefinition<S, Result>,
): (event: unknown, context: Context) => Promise<Result> {
  const { name: handler } = definition
  // The logger comes before the settings are read, so that an invalid setting is logged too.
  const telemetry = createPowertoolsTelemetry({ installation: process.env.OUTBOX_INSTALLATION ?? 'unknown', handler })
  const loadEnvironment = createEnvironmentLoader({
    environment: process.env,
    revision: handler === 'migrate' ? 'deployed' : 'latest',
    readSecret,
    clock: systemClock,
    onStale: ({ setting, message }) => {
      telemetry.log('configuration-error', { setting, reason: `${message}. The previous settings stay in use` })
    },
  })
  const wire = (environment: Environment): Wiring<Result> => {
    const connection = readDatabaseOptions(environment)
    const settings = readJobSettings(definition.settings, environment)
    const onStall = handler === 'relay' ? createStallLogger(telemetry, systemClock) : undefined
    const outbox = openOutbox({ ...connection, onStall }, readJobSettings(databaseSettings, environment), telemetry)
    const { database, store } = outbox
    return { environment, outbox, run: definition.create({ settings, database, store, telemetry }) }
  }
  let wiring: Wiring<Result> | undefined
  let checkedAtMs = -Infinity

  return async (event, context) => {
    const startedAtMs = systemClock.epochMs()
    const deadline = deadlineAfter(systemClock, context.getRemainingTimeInMillis() - MARGIN_MS)
    try {
      const environment = await loadEnvironment(deadline)
      if (wiring?.environment !== environment) {
        const replaced = wiring
        wiring = wire(environment)
        checkedAtMs = -Infinity
        await replaced?.outbox.database.close()
      }
      const { outbox, run } = wiring
      const isChecked = isRing(event) && startedAtMs - checkedAtMs < SCHEMA_CHECK_LASTS_MS
      if (definition.requiresSchema && !isChecked) {
        await outbox.requireSchema(deadline)
        checkedAtMs = startedAtMs
      }
      return await run({ id: context.awsRequestId, functionArn: context.invokedFunctionArn, event, deadline, startedAtMs })
    } catch (error) {
      checkedAtMs = -Infinity
      if (!(error instanceof OutboxError)) throw error
      if (handler !== 'migrate' && wiring !== undefined) {
        const { secretArn, schema } = readJobSettings(databaseSettings, wiring.environment)
        await explainFailedLogin(error, { role: handler, secretArn, schema, readSecret })
      }
      logFailure(telemetry, handler, error)
      error.stack = `${error.name}: ${error.message}`
      throw error
    } finally {
      telemetry.flush()
      // The sessions of a frozen function would hold connection slots, and keep Aurora from pausing.
      await wiring?.outbox.database.disconnect?.()
    }
  }
}

/** The settings of a job, without those that only the Data API needs. */
export type JobSettings<S extends Settings> = SettingValues<Omit<S, 'resourceArn' | 'database'>>

/** @throws ConfigurationError naming the first variable that is missing or wrong. */
function readJobSettings<S extends Settings & typeof databaseSettings>(settings: S, environment: Environment): JobSettings<S> {
  const { resourceArn: _cluster, database: _database, ...others } = settings
  return parseSettings(others as Settings, environment) as JobSettings<S>
}

/**
 * Reads how a function reaches its database: directly if it has a URL, and otherwise through the Data API.
 *
 * @throws ConfigurationError naming the first variable that is missing or wrong.
 */
function readDatabaseOptions(environment: Environment): DatabaseOptions {
  const { resourceArn, secretArn, database } = databaseSettings
  const { databaseUrl: url } = parseSettings(directSettings, environment)
  return url === null
    ? { kind: 'data-api', ...parseSettings({ resourceArn, secretArn, database }, environment) }
    : { kind: 'direct', url, ...parseSettings({ secretArn }, environment) }
}
