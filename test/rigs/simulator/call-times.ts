// How long Data API calls take on AWS. docs/reference/performance.md has the source of the measurements.
import type { SqlResult, SqlStatement } from '../../../src/core/ports/index.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'

/** The measured medians. `small` and `large` are for statements, by the size of their response. */
export const CALL_MS = { begin: 8, commit: 11, small: 52, large: 9 } as const

/** Responses with 1,200 bytes of data were slow, and those with 1,500 bytes were fast. */
export const SMALL_RESPONSE_BYTES = 1400
/** The approximate size of a response's JSON, apart from its values. */
const JSON_BYTES = { response: 60, columnMetadata: 265, value: 17 }
/** An empty claim has metadata for these columns too. */
const CLAIM_COLUMNS = 3

/** The CPU times after a session reset on the Intel Xeon in performance.md, rounded to whole milliseconds. */
const DATABASE_MS = {
  postgres: { claim: 12, emptyClaim: 4, settle: 6, other: 1 },
  mysql: { claim: 22, emptyClaim: 16, settle: 10, other: 1 },
} as const

const isClaim = ({ sql }: SqlStatement): boolean => /\.claim\w*\(/.test(sql)
export const isSettlement = ({ sql }: SqlStatement): boolean => /\.settle\w*\(/.test(sql)

/** Returns the time for one of the relay's calls, excluding any time that a claim waits for events. */
export function estimateCallMs(
  engine: EngineName,
  statement: SqlStatement,
  result: SqlResult,
  payloadBytes: number,
): number {
  const isSmall = estimateResponseBytes(statement, result, payloadBytes) < SMALL_RESPONSE_BYTES
  return (isSmall ? CALL_MS.small : CALL_MS.large) + DATABASE_MS[engine][classify(statement, result)]
}

function classify(statement: SqlStatement, { rows }: SqlResult): keyof (typeof DATABASE_MS)[EngineName] {
  if (isClaim(statement)) {
    return rows.length > 0 ? 'claim' : 'emptyClaim'
  }
  return isSettlement(statement) ? 'settle' : 'other'
}

/** Adds `payloadBytes` for each claimed event because the simulator stores empty payloads. */
function estimateResponseBytes(statement: SqlStatement, { rows }: SqlResult, payloadBytes: number): number {
  const columnCount = isClaim(statement) ? CLAIM_COLUMNS : Object.keys(rows[0] ?? {}).length
  let bytes = JSON_BYTES.response + JSON_BYTES.columnMetadata * columnCount

  for (const value of rows.flatMap((row) => Object.values(row))) {
    bytes += JSON_BYTES.value + JSON.stringify(String(value)).length
  }
  return isClaim(statement) ? bytes + rows.length * payloadBytes : bytes
}
