import coerce from 'semver/functions/coerce.js'
import lt from 'semver/functions/lt.js'
import { usesDebezium } from '../../core/model/debezium.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import type { ActionCounts } from '../../store/actions/action-counts.js'
import { readDestinations } from '../../store/meta/destinations.js'
import { readHeartbeats } from '../../store/monitor/heartbeats.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'
import { joinRisks } from './risks.js'

/** The first release that sends and reads a replay ID outside a CloudEvent. */
const MIN_VERSION = '0.9.0'

/**
 * Returns a warning if a replay with `again` involves Debezium or an old relay, which can't add a replay ID to a raw or
 * binary message. The warning is conditional because the database doesn't record every destination's format.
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

  const { relay } = await readHeartbeats(executor, schema)
  const relayVersion = coerce(relay.ended?.version)
  const hasOldRelay = relayVersion !== null && lt(relayVersion, MIN_VERSION)

  return joinRisks(
    hasDebezium &&
      'if a Debezium destination uses the raw or binary format, these events fail there and can block their ordering keys',
    hasOldRelay &&
      `the relay is older than ${MIN_VERSION}, so raw and binary messages fail and can block their ordering keys. Upgrade the relay and your consumers`,
  )
}
