import type { SqlDatabase } from '../../core/ports/index.js'
import type { Clock } from '../../platform/clock.js'
import { deadlineAfter, earlierDeadline, type Deadline } from '../../platform/deadline.js'
import { parseEngineName } from '../../store/shared/engine-name.js'
import { errorLine } from '../format/error-line.js'
import { prepareRemoval, scratchSchemaName, type RemoveScratchSchema } from './scratch-schema.js'
import { buildVerificationSteps, type Step } from './steps.js'

export interface VerifyOptions {
  readonly clock: Clock
  /** The total timeout for the checks. Removing the scratch schema has a separate timeout. */
  readonly timeoutMs: number
  /** Stops the checks after the current statement. The scratch schema is still removed. */
  readonly stop: AbortSignal
  /** Runs before connecting and throws if there's no point in waiting for the database. */
  readonly probe?: () => Promise<void>
}

export interface StepResult {
  readonly name: string
  readonly status: 'ok' | 'failed' | 'skipped'
  readonly durationMs: number
  readonly text: string
}

export interface Verification {
  readonly ok: boolean
  readonly schema: string
  readonly checks: readonly StepResult[]
}

/** The connection timeout lets a paused Aurora cluster resume but still reports an unreachable host within a minute. */
const CONNECTION_TIMEOUT_MS = 50_000
const MIN_REMOVAL_TIMEOUT_MS = 60_000

/** Tests the outbox in a scratch schema and always tries to remove it. Failures are returned instead of thrown. */
export async function verifyDatabase(
  database: SqlDatabase,
  { clock, timeoutMs, stop, probe }: VerifyOptions,
): Promise<Verification> {
  const schema = scratchSchemaName()
  const timeout = deadlineAfter(clock, timeoutMs)
  // Let the current statement finish. If abandoned, it could create objects after the schema is removed.
  const deadline: Deadline = { remainingMs: () => (stop.aborted ? 0 : timeout.remainingMs()) }
  const context = { database, schema, clock, deadline }
  let remove: RemoveScratchSchema | undefined

  const connection: Step = {
    name: 'connection',
    async run() {
      await probe?.()
      const version = await database.serverVersion({
        deadline: earlierDeadline(deadline, deadlineAfter(clock, CONNECTION_TIMEOUT_MS)),
      })
      remove = await prepareRemoval(context)
      return parseEngineName(version) === 'postgres' ? version.replace(/ on .*/, '') : `MySQL ${version}`
    },
  }

  const removal: Step = {
    name: 'removal',
    async run() {
      if (remove === undefined) {
        return 'nothing was created'
      }
      await remove(deadlineAfter(clock, Math.max(timeoutMs, MIN_REMOVAL_TIMEOUT_MS)))
      return 'the scratch schema and its roles were removed'
    },
  }

  const checks: StepResult[] = []
  let canContinue = true
  for (const step of [connection, ...buildVerificationSteps(context)]) {
    const skipped: StepResult = { name: step.name, status: 'skipped', durationMs: 0, text: '' }
    const result: StepResult = canContinue && !stop.aborted ? await runStep(step, clock) : skipped
    checks.push(result.status === 'failed' && stop.aborted ? skipped : result)
    canContinue &&= result.status === 'ok' || step.independent === true
  }

  checks.push(await runStep(removal, clock))
  return { ok: checks.every(({ status }) => status === 'ok'), schema, checks }
}

async function runStep(step: Step, clock: Clock): Promise<StepResult> {
  const startedAtMs = clock.nowMs()
  const buildResult = (status: StepResult['status'], text: string): StepResult => ({
    name: step.name,
    status,
    durationMs: Math.round(clock.nowMs() - startedAtMs),
    text,
  })

  try {
    return buildResult('ok', await step.run())
  } catch (error) {
    return buildResult('failed', errorLine(error))
  }
}
