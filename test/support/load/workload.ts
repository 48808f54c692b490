// The events and delays that the benchmarks share.
import type { EngineName } from '../../../src/store/shared/engine-name.js'

export const DESTINATION = 'queue'
/** Every event has this payload of 1 kB. */
export const PAYLOAD = { text: 'x'.repeat(989) } as const

/** These delays approximate AWS, but omit the Data API's extra delay for small responses. */
export const CALL_MS = 15
export const REQUEST_MS = 20

/** Returns a table expression whose column `n` counts from 1. */
export function buildSeriesSql(engine: EngineName, count: number): string {
  return engine === 'mysql'
    ? `JSON_TABLE(CONCAT('[0', REPEAT(',0', ${count - 1}), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) numbers`
    : `generate_series(1, ${count}) AS n`
}
