// Explains why the database refuses a payload as JSON. The explanation never quotes the payload.
import { printParseErrorCode, visit } from '../../config/file/bundled-packages.js'
import { PAYLOAD_NOT_JSON } from '../../core/model/stored-texts.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { tryParseJson } from '../../platform/json.js'
import { readRefusedText, type RefusedRow } from '../../store/adoption/refused-rows.js'
import { findJsonProblem } from '../../store/mysql/writing.js'
import { detectEngineName } from '../../store/shared/engine-name.js'
import type { Correction } from './refused-rows.js'

export interface PayloadProblem {
  /** Completes a sentence about the payload, such as `has a syntax error on line 3, column 1 (value expected)`. */
  readonly text: string
  /** True if the payload is valid JSON that exceeds a limit of the database. */
  readonly isValidJson: boolean
}

/** Finds the problem with a row's payload after a correction. Returns null if the row has another problem. */
export async function findPayloadProblem(
  executor: SqlExecutor,
  schema: string,
  { row, reason }: RefusedRow,
  { values, unquote, wrap }: Correction,
): Promise<PayloadProblem | null> {
  if (reason !== PAYLOAD_NOT_JSON) {
    return null
  }

  const payload = values.payload ?? (await readRefusedText(executor, schema, row, 'payload')) ?? ''
  const value = tryParseJson(payload)
  const json = unquote === true && typeof value === 'string' ? value : payload
  if (tryParseJson(json) === undefined) {
    return { text: describeSyntaxError(json), isValidJson: false }
  }

  const storedJson = wrap === undefined ? json : `[${json}]`
  const limit = (await detectEngineName(executor)) === 'mysql' ? findJsonProblem(storedJson) : undefined
  return { text: limit ?? 'is nested too deeply or has a number that is too large for the database', isValidJson: true }
}

/** Avoids the message of `JSON.parse`, which can quote the payload and doesn't always have a position. */
function describeSyntaxError(json: string): string {
  if (json.trim() === '') {
    return 'is empty'
  }

  let description: string | undefined
  const onError = (code: number, _offset: number, _length: number, line: number, column: number): void => {
    const problem = printParseErrorCode(code).replaceAll(/\B[A-Z]/g, ' $&')
    description ??= `has a syntax error on line ${line + 1}, column ${column + 1} (${problem.toLowerCase()})`
  }

  try {
    visit(json, { onError }, { disallowComments: true })
  } catch {
    // The parser is recursive, so thousands of nesting levels overflow the stack.
  }
  return description ?? 'has a syntax error'
}
