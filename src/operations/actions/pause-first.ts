import type { SqlExecutor } from '../../core/ports/index.js'
import type { QueuedEvents } from '../../store/actions/actions.js'
import { readOperatorPauses } from '../../store/actions/pause.js'
import { readDestinations } from '../../store/meta/destinations.js'
import type { EventFilter } from '../../store/shared/engine-port.js'

export interface PlannedDiscard {
  readonly filter: EventFilter
  /** The events that match the filter. */
  readonly queued: readonly QueuedEvents[]
  /** The maximum number of events per transaction. */
  readonly batchEvents: number
}

/** Lists the destinations where a relay could send matching events between two batches of a discard. */
export async function findDestinationsToPause(
  executor: SqlExecutor,
  schema: string,
  { filter, queued, batchEvents }: PlannedDiscard,
): Promise<readonly string[]> {
  const events = queued.reduce((sum, { pending, failed }) => sum + pending + failed, 0)
  if (events <= batchEvents || filter.status === 'scheduled') {
    return []
  }

  const waiting = queued.filter(({ pending }) => pending > 0).map(({ destination }) => destination)
  try {
    const paused = (await readOperatorPauses(executor, schema)).map(({ destination }) => destination)
    const configured = (await readDestinations(executor, schema))
      .filter((destination) => destination.configured)
      .map(({ name }) => name)
    return waiting.filter((name) => configured.includes(name) && !paused.includes(name))
  } catch {
    // An unnecessary warning is better than failing a discard that may have committed.
    return waiting
  }
}
