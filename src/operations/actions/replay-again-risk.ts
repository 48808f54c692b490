import { usesDebezium } from '../../core/model/debezium.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import type { ActionCounts } from '../../store/actions/action-counts.js'
import { findCheckedQueues } from '../../store/actions/again-marks.js'
import { hasInboxRecords } from '../../store/actions/missed-by-checks.js'
import { readDestinations } from '../../store/meta/destinations.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'
import { joinRisks } from './risks.js'

/** Returns the risks of a replay with `again` that depend on its target destinations. */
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
  const checkedQueues = (await findCheckedQueues(executor, schema, filter)).filter(({ destination }) =>
    targetNames.includes(destination),
  )
  const uncheckedNames = targetNames.filter((name) => !checkedQueues.some(({ destination }) => destination === name))

  const consumersWithoutRecords: string[] = []
  for (const name of new Set(checkedQueues.map(({ consumer }) => consumer.name))) {
    if (!(await hasInboxRecords(executor, schema, name))) {
      consumersWithoutRecords.push(name)
    }
  }

  const knownDestinations = await readDestinations(executor, schema)
  const hasDebezium = knownDestinations.filter(usesDebezium).some(({ name }) => targetNames.includes(name))

  return joinRisks(
    uncheckedNames.length > 0 &&
      `an event that is still waiting for a consumer of ${quoteNames(uncheckedNames)} takes effect twice`,
    consumersWithoutRecords.length > 0 &&
      `the inbox has no records for ${quoteNames(consumersWithoutRecords)}, so a consumer that keeps its records elsewhere skips these events unless you select them by ID`,
    // Debezium can't add a replay ID to a raw or binary message, but the database doesn't record every format.
    hasDebezium &&
      'if a Debezium destination uses the raw or binary format, these events fail there and can block their ordering keys',
  )
}

const quoteNames = (names: readonly string[]): string => names.map((name) => `"${name}"`).join(' or ')
