// Works out where an outbox might send an event type, using only what's known at synthesis.
import { Stack, Token } from 'aws-cdk-lib'
import { coversPattern, listRouteDestinations, type Route } from '../../src/core/model/route.js'
import type { OutboxDestination } from '../props/destination.js'
import { isKnownString } from '../shared/known-string.js'
import { identifyResource, isOpaque, mightCoincide } from '../shared/resource-identity.js'
import type { Consumer } from './app-consumers.js'
import { hasOutboxFromOtherCopy, listOutboxes, type Neighbor } from './neighbors.js'

interface Target {
  /** The destination's name. */
  readonly name: string
  readonly identity: string
  /** Whether it might be any bus, topic or queue because its address isn't known until deployment. */
  readonly isOpaque: boolean
  readonly sourceByType: ReadonlyMap<string, string>
}

export interface RouteTable {
  /** The source of every type that a destination doesn't override. */
  readonly source: string
  readonly routes: readonly Route[]
  /** The index of the first route whose pattern is a token and so might match any type, or -1. */
  readonly firstTokenIndex: number
  readonly destinations: readonly Target[]
}

/** The types of destination that can feed a `ConsumerQueue`. */
const SUBSCRIBABLE_TYPES: ReadonlySet<string> = new Set(['eventbridge', 'sns', 'sqs'])

/** Call this in `afterAspects` because the app can add destinations and rename their resources. */
export function buildRouteTable({ construct, source, routes, destinations }: Neighbor): RouteTable {
  return {
    source,
    routes,
    firstTokenIndex: routes.findIndex(({ eventType }) => Token.isUnresolved(eventType)),
    destinations: [...destinations].flatMap(([name, destination]) =>
      listPossibleArns(Stack.of(construct), destination).map((arn) => ({
        name,
        identity: identifyResource(arn),
        isOpaque: SUBSCRIBABLE_TYPES.has(destination.settings.type) && isOpaque(arn),
        sourceByType: buildSourceByType(destination),
      })),
    ),
  }
}

/** Returns the route tables of the app's other outboxes. */
export function buildOtherRouteTables(outbox: Neighbor): RouteTable[] {
  return listOutboxes(outbox.construct)
    .filter((other) => other !== outbox)
    .map(buildRouteTable)
}

/** Returns whether another outbox in the app might feed a consumer in a way that the route tables don't show. */
export function mightHaveUnseenSender(outbox: Neighbor, { fromArn }: Consumer): boolean {
  const otherTargets = buildOtherRouteTables(outbox).flatMap(({ destinations }) => destinations)
  const mightBeSame = (target: Target): boolean =>
    target.isOpaque || isOpaque(fromArn) || mightCoincide(target.identity, identifyResource(fromArn))
  return hasOutboxFromOtherCopy(outbox.construct) || otherTargets.some(mightBeSame)
}

function buildSourceByType({ settings }: OutboxDestination): ReadonlyMap<string, string> {
  return new Map(settings.type === 'eventbridge' ? Object.entries(settings.sourceByType ?? {}) : [])
}

/** With `fromSettings`, a destination's `arn` can be a queue URL or a bus name. A token might be a name or an ARN. */
function listPossibleArns(stack: Stack, { arn, settings }: OutboxDestination): string[] {
  if (settings.type === 'eventbridge' && !arn.startsWith('arn:')) {
    return [arn, stack.formatArn({ service: 'events', resource: 'event-bus', resourceName: arn })]
  }

  const [, account, queueName] = /^https:\/\/[^/]+\/([^/]+)\/([^/]+)$/.exec(arn) ?? []
  if (settings.type === 'sqs' && queueName !== undefined) {
    return [stack.formatArn({ service: 'sqs', account, resource: queueName })]
  }
  return [arn]
}

/** Returns the destinations that send to a bus, topic or queue. */
export function listTargets({ destinations }: RouteTable, arn: string): Target[] {
  const resource = identifyResource(arn)
  return destinations.filter(({ identity }) => identity === resource)
}

/** Returns the source that an event type has at a destination. */
export function getSource(table: RouteTable, type: string, { sourceByType }: Target): string {
  return sourceByType.get(type) ?? table.source
}

/** Returns the destinations for a consumer's bus or topic at which a type has a source that it might accept. */
export function listAcceptedTargets(table: RouteTable, { fromArn, sources }: Consumer, type: string): Target[] {
  const targets = listTargets(table, fromArn)
  if (sources === undefined || !sources.every(isKnownString)) {
    return targets
  }
  return targets.filter((target) => sources.includes(getSource(table, type, target)))
}

/** Returns the first route that matches an event type or whose pattern is a token. */
export function findPossibleRoute({ routes, firstTokenIndex }: RouteTable, type: string): Route | undefined {
  return routes.find(({ eventType }, index) => index === firstTokenIndex || coversPattern(eventType, type))
}

/** Returns whether an outbox might send an event type to one of its destinations. */
export function mightSend(table: RouteTable, type: string, { name }: Target): boolean {
  // Without routes, events go to the only destination or specify their own.
  if (table.routes.length === 0) {
    return true
  }

  const route = findPossibleRoute(table, type)
  if (route === undefined) {
    return false
  }
  return Token.isUnresolved(route.eventType) || listRouteDestinations(route).includes(name)
}

/** Returns whether an event type might reach a consumer, either through its bus or topic or directly. */
export function mightReach(table: RouteTable, consumer: Consumer, type: string): boolean {
  const targets = [...listAcceptedTargets(table, consumer, type), ...listTargets(table, consumer.queueArn)]
  return targets.some((target) => mightSend(table, type, target))
}
