// Compares each outbox's sources with those that the app's ConsumerQueues accept. See ADR 60.
import { Annotations, Token } from 'aws-cdk-lib'
import type { ExpectedConsumers } from '../../src/core/model/expected-consumers.js'
import { isKnownString } from '../shared/known-string.js'
import { isLookupPending } from '../shared/lookups.js'
import { buildNameForType, refuse, warn } from '../shared/warnings.js'
import { type Consumer, listConsumers } from './app-consumers.js'
import type { Neighbor } from './neighbors.js'
import {
  buildOtherRouteTables,
  buildRouteTable,
  findPossibleRoute,
  getSource,
  listAcceptedTargets,
  listTargets,
  mightHaveUnseenSender,
  mightReach,
  mightSend,
  type RouteTable,
} from './route-table.js'

/**
 * Reports event types that reach a consumer's bus only with a source that the consumer doesn't accept. Its queue stays
 * empty, so its own alarms never fire. Call this in `afterAspects`.
 */
export function reportConsumerSources(outbox: Neighbor, expected: ExpectedConsumers | null): void {
  const { construct } = outbox
  const appConsumers = listConsumers(construct)
  const consumers = appConsumers.filter(({ sources }) => sources !== undefined)
  if (consumers.length === 0 || isLookupPending(construct)) {
    return
  }

  const table = buildRouteTable(outbox)
  const otherTables = buildOtherRouteTables(outbox)
  const namedTypes = listNamedTypes(table, expected)

  for (const consumer of consumers) {
    const types = consumer.types.filter((type) => isKnownString(type) && !hasOtherSender(otherTables, consumer, type))
    for (const type of types) {
      const problem = findSourceProblem(table, consumer, type)
      if (problem === undefined) {
        continue
      }

      // A `*` route also covers types that only another app publishes, so it isn't enough for a refusal.
      if (namedTypes.includes(type) || acceptsOnlyOwnSources(table, consumer)) {
        // The outbox might name the type for another consumer, while this one listens to another app.
        const isForOthers = appConsumers.some((other) => other.types.includes(type) && mightReach(table, other, type))
        const isCertain = acceptsOnlyOwnSources(table, consumer) || !isForOthers
        const report = isCertain && !mightHaveUnseenSender(outbox, consumer) ? refuse : warn
        report(construct, buildNameForType('otherSource', type), problem)
      } else {
        Annotations.of(construct).addInfo(problem)
      }
    }
  }
}

/** Returns the types and patterns in an outbox's routes, `sourceByType` and `alarms.consumers`. */
function listNamedTypes({ routes, destinations }: RouteTable, expected: ExpectedConsumers | null): string[] {
  return [
    ...routes.map(({ eventType }) => eventType),
    ...destinations.flatMap(({ sourceByType }) => [...sourceByType.keys()]),
    ...Object.values(expected?.consumers ?? {}).flat(),
  ]
}

/** An outbox with an accepted source counts even if it routes the type elsewhere. Its own route check reports that. */
function hasOtherSender(otherTables: readonly RouteTable[], consumer: Consumer, type: string): boolean {
  return otherTables.some(
    (table) => listAcceptedTargets(table, consumer, type).length > 0 || mightReach(table, consumer, type),
  )
}

/** Returns whether all of a consumer's sources belong to this outbox. */
function acceptsOnlyOwnSources(table: RouteTable, { fromArn, sources = [] }: Consumer): boolean {
  const overrides = listTargets(table, fromArn).flatMap(({ sourceByType }) => [...sourceByType.values()])
  return sources.every((source) => source === table.source || overrides.includes(source))
}

function findSourceProblem(table: RouteTable, consumer: Consumer, type: string): string | undefined {
  const bus = listTargets(table, consumer.fromArn).find((target) => mightSend(table, type, target))
  const isRouteUnknown = Token.isUnresolved(findPossibleRoute(table, type)?.eventType)
  if (bus === undefined || isRouteUnknown || mightReach(table, consumer, type)) {
    return undefined
  }

  return (
    `${consumer.construct.node.path} accepts ${JSON.stringify(type)} only from ${JSON.stringify(consumer.sources)}, ` +
    `but this outbox sends that type to "${bus.name}" with the source ${JSON.stringify(getSource(table, type, bus))}. ` +
    'Unless the consumer expects these events from another publisher, ' +
    "correct its source, or the outbox's source or sourceByType"
  )
}
