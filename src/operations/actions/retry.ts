import type { SqlDatabase } from '../../core/ports/index.js'
import { addPreviews } from '../../store/actions/actions.js'
import type { EventFilter } from '../../store/shared/engine-port.js'
import { type ActionReport, type Execution, executeOrPreview } from './execute.js'

type Result = ActionReport['result']

/**
 * Retries the matching events that failed, and those that wait for their next attempt. The database has one action for each
 * kind, so there may be two entries in the audit log. If `execution` is null, it is a dry run.
 */
export async function runRetry(
  database: SqlDatabase,
  schema: string,
  filter: EventFilter,
  execution: Execution | null,
): Promise<ActionReport> {
  const retryFailed = (given: Execution | null): Promise<ActionReport> =>
    executeOrPreview(database, schema, { action: 'redrive', filter }, given)
  if (filter.status === 'failed') return retryFailed(execution)

  // Pending events come first, because a failed event is pending after its retry and would be counted twice.
  const pending = await executeOrPreview(
    database,
    schema,
    { action: 'send', filter: { ...filter, status: 'pending' } },
    execution,
  )
  const rest = execution && { ...execution, maxRows: execution.maxRows - pending.result.events }
  if (filter.status === 'pending' || rest?.maxRows === 0) return pending

  const failed = await retryFailed(rest)
  // An event in flight needs no retry, like any other that is due.
  const queues = { ...failed.queues, skipped: pending.queues.skipped + pending.queues.held }
  return { ...failed, queues, result: combine(pending.result, failed.result) }
}

function combine(pending: Result, failed: Result): Result {
  if (pending.events === 0) return failed
  if (failed.events === 0) return pending
  const events = pending.events + failed.events
  if (pending.destinations === undefined || failed.destinations === undefined) return { ...failed, events }
  return addPreviews(
    { sample: [], ...pending, destinations: pending.destinations },
    { sample: [], ...failed, destinations: failed.destinations },
  )
}
