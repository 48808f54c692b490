import { listAliases } from '../../core/model/consumer-queues.js'
import { coversPattern, listRouteDestinations } from '../../core/model/route.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { printable } from '../../platform/escape.js'
import { readReplayedTypes } from '../../store/actions/replayed-types.js'
import { readDestinations } from '../../store/meta/destinations.js'
import { readRoutes } from '../../store/routing/recorded-routing.js'
import { nullIfUnreadable } from '../../store/shared/check-schema.js'
import type { EventIntent } from './catalog.js'

const MAX_NAMED_TYPES = 10

/** Returns a warning if a replay sends event types to a destination that they have no route to. */
export async function findReplayRouteRisk(
  executor: SqlExecutor,
  schema: string,
  { action, filter }: EventIntent,
  limit: number,
): Promise<string | null> {
  // A repair of missed events sends only the types that its consumer declares.
  if (action !== 'replay' || filter.missedBy !== undefined) {
    return null
  }

  const [typesByTarget, routes, destinations] = await Promise.all([
    readReplayedTypes(executor, schema, filter, limit),
    readRoutes(executor, schema).catch(nullIfUnreadable),
    readDestinations(executor, schema),
  ])
  if (routes === null) {
    return null
  }

  const problems: string[] = []
  for (const [target, types] of typesByTarget) {
    const aliases = listAliases(target, destinations)
    const unroutedTypes = [...types].filter((type) => {
      const route = routes.find(({ eventType }) => coversPattern(eventType, type))
      return route === undefined || !listRouteDestinations(route).some((name) => aliases.includes(name))
    })

    // Events that never had a route wait for one again, so they reach no consumer yet.
    if (target !== '' && unroutedTypes.length > 0) {
      problems.push(`no route sends ${formatTypes(unroutedTypes)} to ${quote(target)}`)
    }
  }
  if (problems.length === 0) {
    return null
  }

  return (
    `${problems.toSorted().join(', and ')}. If a consumer has no handler for an event that it has not recorded, the event fails ` +
    'and can block its ordering key. To prevent this, select only the types that the consumer handles'
  )
}

function formatTypes(types: readonly string[]): string {
  const names = types.toSorted().slice(0, MAX_NAMED_TYPES).map(quote).join(', ')
  return types.length > MAX_NAMED_TYPES ? `${names} and other types` : names
}

/** Services choose these names, so they can contain control characters. */
const quote = (name: string): string => `"${printable(name)}"`
