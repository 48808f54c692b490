import type { SqlExecutor } from '../../core/ports/index.js'
import { readOperatorPauses } from '../../store/actions/pause.js'
import { readDestinations } from '../../store/meta/destinations.js'
import type { ActionName } from '../../store/shared/engine-port.js'

/** Explains why an action's events aren't delivered yet. A field is omitted if it doesn't apply. */
export interface Waiting {
  readonly paused?: readonly string[]
  /** The destinations that no relay delivers to, because they were removed or misspelled. */
  readonly unconfigured?: readonly string[]
  /** The number of events that aren't due yet. */
  readonly scheduled?: number
}

/** Finds the destinations that won't deliver the events that an action queues for them. */
export async function readWaiting(
  executor: SqlExecutor,
  schema: string,
  action: ActionName | 'retry',
  counts: readonly { readonly destination: string }[],
): Promise<Waiting> {
  const names = [...new Set(counts.map(({ destination }) => destination))].filter((name) => name !== '')
  if (action === 'discard' || action === 'acknowledge' || names.length === 0) {
    return {}
  }

  const destinations = await readDestinations(executor, schema)
  const unconfigured = names.filter((name) => !destinations.some((known) => known.name === name && known.configured))

  const pauses = await readOperatorPauses(executor, schema)
  const paused = pauses
    .map(({ destination }) => destination)
    .filter((name) => names.includes(name) && !unconfigured.includes(name))

  return { ...(paused.length > 0 && { paused }), ...(unconfigured.length > 0 && { unconfigured }) }
}
