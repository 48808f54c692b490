// Services bundle this file, so it must not import the engines. The routine names used here are stable across releases.
import type { ErasureProgress, ErasureSelector } from '../../core/model/erasure.js'
import { ConfigurationError } from '../../core/model/errors.js'
import type { EngineName } from '../shared/engine-name.js'
import { single, text } from '../shared/row.js'
import { requireSchema } from '../shared/schema-name.js'
import type { ExecuteStatement } from '../shared/writing-port.js'

/** An erasure request. All steps share `request`, a newly generated UUID, and each step is safe to retry. */
export interface Erasure {
  readonly selector: ErasureSelector
  readonly actor: string
  readonly reason: string
  readonly request: string
}

/** MySQL's `LOWER` cuts off the text after U+023A or U+023E, so the search would match unrelated events. */
export function checkSearchText(engine: EngineName, { containing = '' }: ErasureSelector, field = 'containing'): void {
  if (engine === 'mysql' && /[ȺȾ]/.test(containing)) {
    throw new ConfigurationError(
      field,
      `${field} must not include Ⱥ or Ⱦ on MySQL. Select the events by ID, aggregate or ordering key instead`,
    )
  }
}

/** Runs the next erasure step (see erase.sql). `run` must execute each statement in a separate transaction. */
export async function runErasureStep(
  run: ExecuteStatement,
  engine: EngineName,
  schema: string,
  erasure: Erasure,
): Promise<ErasureProgress> {
  const { selector, actor, reason, request } = erasure
  checkSearchText(engine, selector)

  const name = requireSchema(schema)
  const parameters = { selector: JSON.stringify(selector), actor, reason, request }

  if (engine === 'mysql') {
    await run({ sql: `CALL \`${name}\`.erase(:selector, :actor, :reason, :request)`, parameters, repeatable: true })
  }

  const statement =
    engine === 'mysql'
      ? { sql: `SELECT \`${name}\`.erase_progress(:request) AS progress`, parameters: { request } }
      : { sql: `SELECT "${name}".erase(:selector, :actor, :reason, CAST(:request AS uuid)) AS progress`, parameters }
  return JSON.parse(text(single(await run({ ...statement, repeatable: true })), 'progress')) as ErasureProgress
}
