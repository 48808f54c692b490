// Reports the events that a replay can't send. It never affects which events are sent.
import type { SqlExecutor } from '../../core/ports/index.js'
import { readDatabaseNowMs } from '../../store/monitor/doctor.js'
import { readHeartbeats } from '../../store/monitor/heartbeats.js'
import { nullIfUnreadable } from '../../store/shared/check-schema.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'
import { formatTime } from '../format/consumer-text.js'
import { formatAge } from '../format/text.js'
import { readRepairLimits, type RepairLimits } from './limits.js'

/** A relative time such as `7d` is resolved shortly before the check, and possibly on another clock. */
const CLOCK_MARGIN_MS = 60_000

/** Returns the notes and warnings on what a replay omits. Other actions have none. */
export async function readReplayLimits(
  executor: SqlExecutor,
  schema: string,
  { action, filter }: { readonly action: string; readonly filter: ActionFilter },
): Promise<RepairLimits> {
  if (action !== 'replay') {
    return {}
  }

  const limits = await readRepairLimits(executor, schema, filter)
  const warning = await findRetentionWarning(executor, schema, filter)
  return warning === null ? limits : { ...limits, warnings: [warning, ...(limits.warnings ?? [])] }
}

async function findRetentionWarning(
  executor: SqlExecutor,
  schema: string,
  { fromMs }: ActionFilter,
): Promise<string | null> {
  if (fromMs === undefined) {
    return null
  }

  // Only cleanup records the retention period. Until it has run, no event has expired.
  const heartbeats = await readHeartbeats(executor, schema).catch(nullIfUnreadable)
  const retentionSeconds = heartbeats?.cleanup.ended?.totals['retentionSeconds']
  if (typeof retentionSeconds !== 'number') {
    return null
  }

  const retainedFromMs = (await readDatabaseNowMs(executor)) - retentionSeconds * 1000
  if (fromMs >= retainedFromMs - CLOCK_MARGIN_MS) {
    return null
  }
  return (
    `--from is earlier than the retention period of ${formatAge(retentionSeconds)}. ` +
    `Events from before ${formatTime(retainedFromMs)} may have been deleted, and this replay cannot send those`
  )
}
