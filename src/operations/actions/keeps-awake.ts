import type { SqlExecutor } from '../../core/ports/index.js'
import { findRetriedDestinations } from '../../store/actions/retried-events.js'
import { readSchedule } from '../../store/meta/schedule.js'
import { nullIfUnreadable } from '../../store/shared/check-schema.js'
import type { EventIntent } from './catalogue.js'

/** Warns that an acknowledgement ends an event's alarm, but not the wake-ups for its retries. */
export interface AwakeWarning {
  /** The destinations at which matching events are still retried. It is present only in profile `on-demand`, if there are any. */
  readonly keepsClusterAwake?: readonly string[]
}

/** Returns an empty object for any other action or profile. */
export async function findAwakeWarning(
  executor: SqlExecutor,
  schema: string,
  { action, filter }: EventIntent,
): Promise<AwakeWarning> {
  if (action !== 'acknowledge' || (filter.status ?? 'pending') !== 'pending') return {}
  if ((await readSchedule(executor, schema).catch(nullIfUnreadable))?.profile !== 'on-demand') return {}
  const destinations = await findRetriedDestinations(executor, schema, filter)
  return destinations.length === 0 ? {} : { keepsClusterAwake: destinations }
}
