// Services bundle this file, so it must not import the engines. The routine names used here are stable across releases.
import {
  describeAmbiguity,
  type ErasureProgress,
  type ErasureSelector,
  fieldNames,
  type SelectorNames,
} from '../../core/model/erasure.js'
import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlStatement } from '../../core/ports/index.js'
import { pluralize } from '../../platform/text.js'
import type { EngineName } from '../shared/engine-name.js'
import { single, text, textOrNull } from '../shared/row.js'
import { requireSchema } from '../shared/schema-name.js'
import type { ExecuteStatement } from '../shared/writing-port.js'

/** An erasure request. All steps share `request`, a newly generated UUID, and each step is safe to retry. */
export interface Erasure {
  readonly selector: ErasureSelector
  readonly actor: string
  readonly reason: string
  readonly request: string
}

// Phrases in the errors that erase.sql and erase_step.sql raise. Released libraries look for them, so never reword them.
const PARTIAL_MATCHES = 'inside a longer word or address'
const MULTIPLE_TYPES = 'has multiple aggregate types'

/** MySQL's `LOWER` cuts off the text after U+023A or U+023E, so the search would match unrelated events. */
export function checkSearchText(engine: EngineName, { containing = '' }: ErasureSelector, field = 'containing'): void {
  if (engine === 'mysql' && /[ȺȾ]/.test(containing)) {
    throw new ConfigurationError(
      field,
      `${field} must not include Ⱥ or Ⱦ on MySQL. Select the events by ID, aggregate or ordering key instead`,
    )
  }
}

/**
 * Runs the next erasure step (see erase.sql). `run` must execute each statement in a separate transaction.
 *
 * @throws ConfigurationError if the selector could match someone else and needs another field
 */
export async function runErasureStep(
  run: ExecuteStatement,
  engine: EngineName,
  schema: string,
  erasure: Erasure,
  names: SelectorNames = fieldNames,
): Promise<ErasureProgress> {
  const { selector, actor, reason, request } = erasure
  checkSearchText(engine, selector)

  const name = requireSchema(schema)
  const parameters = { selector: JSON.stringify(selector), actor, reason, request }
  const sql =
    engine === 'mysql'
      ? `CALL \`${name}\`.erase(:selector, :actor, :reason, :request)`
      : `SELECT "${name}".erase(:selector, :actor, :reason, CAST(:request AS uuid)) AS progress`
  const readProgress = (): ReturnType<ExecuteStatement> => run(buildProgressStatement(engine, schema, request))

  const rows = await run({ sql, parameters, repeatable: true }).catch(async (error: unknown) => {
    const refusal = [PARTIAL_MATCHES, MULTIPLE_TYPES].find((phrase) => String(error).includes(phrase))
    if (refusal === undefined) {
      throw error
    }

    const progress = textOrNull(single(await readProgress()), 'progress') ?? '{}'
    throw explainRefusal(refusal, JSON.parse(progress) as Partial<ErasureProgress>, names)
  })
  return JSON.parse(text(single(engine === 'mysql' ? await readProgress() : rows), 'progress')) as ErasureProgress
}

/** Selects `progress`, which is null until a step of the erasure has committed. */
export function buildProgressStatement(engine: EngineName, schema: string, request: string): SqlStatement {
  const name = requireSchema(schema)
  const call =
    engine === 'mysql' ? `\`${name}\`.erase_progress(:request)` : `"${name}".erase_progress(CAST(:request AS uuid))`
  return { sql: `SELECT ${call} AS progress`, parameters: { request }, repeatable: true }
}

function explainRefusal(
  refusal: string,
  { erased = 0, aggregateTypes = [] }: Partial<ErasureProgress>,
  names: SelectorNames,
): ConfigurationError {
  const outcome =
    erased === 0 ? 'nothing was erased' : `the erasure stopped after erasing ${pluralize(erased, 'event')}`
  if (refusal === MULTIPLE_TYPES) {
    return new ConfigurationError(names.aggregateType, `${outcome} because ${describeAmbiguity(aggregateTypes, names)}`)
  }

  const problem = "the text also appears inside a longer word or address, which could be another person's"
  const fix = `Review these matches, which "outbox erase --dry-run" lists, and set ${names.partialMatches} to "erase" or "keep"`
  return new ConfigurationError(names.partialMatches, `${outcome} because ${problem}. ${fix}`)
}
