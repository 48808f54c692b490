import { isMysql } from './engine.js'
import type { TestConnection } from './connection.js'

/** Calls `record_failure`, by default for a first `TypeError` at the `stock` consumer. */
export async function recordFailure(
  { query }: Pick<TestConnection, 'query'>,
  eventId: string | undefined,
  fields: object = {},
  schema = 'outbox',
): Promise<void> {
  const failure = { eventId, consumer: 'stock', code: 'TypeError', message: 'no stock for Ada', ...fields }
  await query(`${isMysql ? 'CALL' : 'SELECT'} ${schema}.record_failure($1)`, [JSON.stringify(failure)])
}
