import { checkSelector, type ErasureProgress, type ErasureSelector } from '../../core/model/erasure.js'
import { ConfigurationError, SchemaError } from '../../core/model/errors.js'
import type { EngineName } from '../../store/shared/engine-name.js'
import { runErasureStep } from '../../store/erasure/erasure-sql.js'
import type { ExecuteStatement } from '../../store/shared/writing-port.js'

/** Options for `eraseEvents`. Specify exactly one of `ids`, `aggregateId`, `orderingKey` or `containing`. */
export interface EraseOptions extends ErasureSelector {
  /** The person or job to record in the audit log. Must be 1 to 255 characters long. This value is never redacted. */
  readonly actor: string
  /**
   * The reason to record in the audit log, such as a ticket number. Must be 1 to 500 characters long. The value that
   * you select events by is redacted from it.
   */
  readonly reason: string
  /**
   * The schema that contains the outbox.
   *
   * @default 'outbox'
   */
  readonly schema?: string | undefined
  /**
   * A signal that stops the erasure after the current step, such as `AbortSignal.timeout(50_000)`. If the erasure stops
   * early, `done` is `false` in the result.
   *
   * @default - runs until the erasure is complete
   */
  readonly signal?:
    | {
        /** Whether to stop. Checked between steps. */
        readonly aborted: boolean
      }
    | undefined
}

/**
 * Runs erasure steps until the erasure is complete or aborted. `run` must use a separate transaction for each
 * statement.
 */
export async function runErasure(
  run: ExecuteStatement,
  engine: EngineName,
  options: EraseOptions,
): Promise<ErasureProgress> {
  const { actor, reason, schema = 'outbox', signal, ...selector } = options
  checkSelector(selector)
  for (const [name, value] of Object.entries<unknown>({ actor, reason })) {
    if (typeof value !== 'string' || value.trim() === '') {
      throw new ConfigurationError(name, `${name} must be a non-empty string because it is recorded in the audit log`)
    }
  }

  const erasure = { selector, actor, reason, request: crypto.randomUUID() }
  for (;;) {
    const progress = await runErasureStep(run, engine, schema, erasure).catch(explainOldSchema(schema, selector))
    if (progress.done || signal?.aborted === true) {
      return progress
    }
  }
}

/**
 * Error codes for a missing routine or schema. MySQL returns 1370 instead if the user wouldn't be allowed to call the
 * routine.
 */
const missingRoutineCodes: readonly unknown[] = ['42883', '3F000', 1305, 1370]

/**
 * Returns a rejection handler that adds the fix. We can't check up front because `outbox_eraser` can't read the schema
 * version.
 */
function explainOldSchema(schema: string, { partialMatches }: ErasureSelector): (error: unknown) => never {
  return (error) => {
    // Before schema version 32, the routine rejects this field as an unknown selector.
    if (partialMatches !== undefined && String(error).includes('exactly one of')) {
      throw new SchemaError(`schema "${schema}" is too old for partialMatches: run "outbox migrate"`, { cause: error })
    }

    // pg, mysql2 and SqlError each have their own name for the code.
    const { code, errno, errorNumber, sqlState } = (error ?? {}) as Readonly<Record<string, unknown>>
    if (!missingRoutineCodes.includes(errno ?? errorNumber ?? sqlState ?? code)) {
      throw error
    }

    const fix = 'run "outbox migrate" and grant outbox_eraser to the user'
    throw new SchemaError(`the erase routine is missing from schema "${schema}", or this user cannot call it: ${fix}`, {
      cause: error,
    })
  }
}
