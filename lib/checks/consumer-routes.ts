// Compares each outbox's routes with the event types that the app's ConsumerQueues subscribe to. See ADR 60.
import { Annotations } from 'aws-cdk-lib'
import { coversPattern, listRouteDestinations, type Route } from '../../src/core/model/route.js'
import { isKnownString } from '../shared/known-string.js'
import { isLookupPending } from '../shared/lookups.js'
import { buildNameForType, refuse, warn } from '../shared/warnings.js'
import { type Consumer, listConsumers } from './app-consumers.js'
import type { Neighbor } from './neighbors.js'
import {
  buildOtherRouteTables,
  buildRouteTable,
  listAcceptedTargets,
  mightHaveUnseenSender,
  mightReach,
  type RouteTable,
} from './route-table.js'

/** A route that sends one of a consumer's event types elsewhere. */
interface Mismatch {
  readonly consumer: Consumer
  readonly type: string
  readonly route: Route
  readonly routeIndex: number
  /** The outbox's name for the consumer's bus or topic. */
  readonly destination: string
  /** Whether the route overrides a later route to the consumer, and no other outbox might deliver the type. */
  readonly isCutOff: boolean
}

/**
 * Reports event types that a consumer subscribes to but that this outbox routes elsewhere. Call this in `afterAspects`.
 * The messages belong to the outbox because deploying its stack doesn't print the messages of its consumers' stacks.
 */
export function reportConsumerRoutes(outbox: Neighbor): void {
  const { construct } = outbox
  const appConsumers = listConsumers(construct)
  if (appConsumers.length === 0) {
    return
  }

  const table = buildRouteTable(outbox)
  const otherTables = buildOtherRouteTables(outbox)
  const mismatches = appConsumers.flatMap((consumer) => findMismatches(consumer, table, otherTables))
  if (mismatches.length === 0 || isLookupPending(construct)) {
    return
  }

  for (const mismatch of mismatches) {
    if (mismatch.isCutOff) {
      const isCertain = !hasOpaqueTarget(table, mismatch.route) && !mightHaveUnseenSender(outbox, mismatch.consumer)
      const report = isCertain ? refuse : warn
      report(construct, buildNameForType('routedElsewhere', mismatch.type), formatMismatch(mismatch))
    } else {
      Annotations.of(construct).addInfo(formatMismatch(mismatch))
    }
  }
}

/** Returns whether one of a route's destinations might be the consumer's own bus, topic or queue after all. */
function hasOpaqueTarget({ destinations }: RouteTable, route: Route): boolean {
  return destinations.some(({ name, isOpaque }) => isOpaque && listRouteDestinations(route).includes(name))
}

function findMismatches(consumer: Consumer, table: RouteTable, otherTables: readonly RouteTable[]): Mismatch[] {
  const missedTypes = consumer.types.filter((type) => isKnownString(type) && !mightReach(table, consumer, type))

  return missedTypes.flatMap((type) => {
    const fromNames = listAcceptedTargets(table, consumer, type).map(({ name }) => name)
    const [firstName] = fromNames
    if (firstName === undefined) {
      return []
    }

    const [route, ...laterRoutes] = table.routes.filter(({ eventType }) => coversPattern(eventType, type))
    // Events without a route aren't lost. They wait in the outbox and trigger an alarm.
    if (route === undefined) {
      return []
    }

    const overriddenName = laterRoutes.flatMap(listRouteDestinations).find((name) => fromNames.includes(name))
    const hasOtherSender = otherTables.some((other) => mightReach(other, consumer, type))
    if (hasOtherSender && overriddenName === undefined) {
      return []
    }

    return {
      consumer,
      type,
      route,
      routeIndex: table.routes.indexOf(route),
      destination: overriddenName ?? firstName,
      isCutOff: overriddenName !== undefined && !hasOtherSender,
    }
  })
}

function formatMismatch({ consumer, type, route, routeIndex, destination }: Mismatch): string {
  const quotedType = JSON.stringify(type)
  const names = [...listRouteDestinations(route), destination]
  const onFailure = route.onFailure === undefined ? '' : `, onFailure: "${route.onFailure}"`
  const fixedRoute = `{ eventType: ${quotedType}, to: ["${names.join('", "')}"]${onFailure} }`
  // Adding the destination to a broader pattern would also send it other types.
  const fix = route.eventType === type ? `change that route to ${fixedRoute}` : `add ${fixedRoute} before that route`

  return (
    `${consumer.construct.node.path} subscribes to ${quotedType}, but the first matching route, routes[${routeIndex}] (${JSON.stringify(route.eventType)}), ` +
    `does not send it to "${destination}". Unless these events reach the consumer another way, ${fix}`
  )
}
