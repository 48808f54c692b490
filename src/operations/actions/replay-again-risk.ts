import { usesDebezium } from '../../core/model/debezium.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import type { ActionCounts } from '../../store/actions/action-counts.js'
import { readDestinations } from '../../store/meta/destinations.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'

/**
 * Returns a warning if a replay with `again` involves Debezium, which can't add a replay ID to a raw or binary message.
 * The warning is conditional because the database doesn't record every destination's format.
 */
export async function findReplayAgainRisk(
  executor: SqlExecutor,
  schema: string,
  filter: ActionFilter,
  { events, destinations = [] }: ActionCounts,
): Promise<string | null> {
  if (filter.again !== true || events === 0) {
    return null
  }

  const targetNames = destinations.map(({ destination }) => destination)
  const knownDestinations = await readDestinations(executor, schema)
  const hasDebezium = knownDestinations.filter(usesDebezium).some(({ name }) => targetNames.includes(name))

  return hasDebezium
    ? 'if a Debezium destination uses the raw or binary format, these events fail there and can block their ordering keys'
    : null
}
