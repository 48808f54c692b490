import type { SqlExecutor } from '../../core/ports/index.js'
import { findRetriedDestinations } from '../../store/actions/retried-events.js'
import { readSchedule } from '../../store/meta/schedule.js'
import { nullIfUnreadable } from '../../store/shared/check-schema.js'
import type { EventIntent } from './catalog.js'

/** Warns that acknowledging an event silences its alarm but doesn't stop the wake-ups for its retries. */
export interface AwakeWarning {
  /** The destinations still retrying matching events, if any. Only set with the `on-demand` profile. */
  readonly keepsClusterAwake?: readonly string[]
}

/** Returns an empty object unless the action acknowledges pending events with the `on-demand` profile. */
export async function findAwakeWarning(
  executor: SqlExecutor,
  schema: string,
  { action, filter }: EventIntent,
): Promise<AwakeWarning> {
  if (action !== 'acknowledge' || (filter.status ?? 'pending') !== 'pending') {
    return {}
  }
  if ((await readSchedule(executor, schema).catch(nullIfUnreadable))?.profile !== 'on-demand') {
    return {}
  }

  const destinations = await findRetriedDestinations(executor, schema, filter)
  return destinations.length === 0 ? {} : { keepsClusterAwake: destinations }
}
