// Works out where an outbox might send an event type, using only what's known at synthesis.
import { Stack, Token } from 'aws-cdk-lib'
import { coversPattern, listRouteDestinations, type Route } from '../../src/core/model/route.js'
import { identifyResource } from '../shared/resource-identity.js'
import type { Consumer } from './app-consumers.js'
import type { OutboxDestination } from './destination.js'
import { listOutboxes, type Neighbor } from './neighbors.js'

interface Target {
  /** The destination's name. */
  readonly name: string
  readonly identity: string
}

export interface RouteTable {
  readonly routes: readonly Route[]
  /** The index of the first route whose pattern is a token and so might match any type, or -1. */
  readonly firstTokenIndex: number
  readonly destinations: readonly Target[]
}

/** Call this in `afterAspects` because the app can add destinations and rename their resources. */
export function buildRouteTable({ construct, routes, destinations }: Neighbor): RouteTable {
  return {
    routes,
    firstTokenIndex: routes.findIndex(({ eventType }) => Token.isUnresolved(eventType)),
    destinations: [...destinations].flatMap(([name, destination]) =>
      listPossibleArns(Stack.of(construct), destination).map((arn) => ({ name, identity: identifyResource(arn) })),
    ),
  }
}

/** Returns the route tables of the app's other outboxes. */
export function buildOtherRouteTables(outbox: Neighbor): RouteTable[] {
  return listOutboxes(outbox.construct)
    .filter((other) => other !== outbox)
    .map(buildRouteTable)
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

/** Returns the first route that matches an event type or whose pattern is a token. */
function findPossibleRoute({ routes, firstTokenIndex }: RouteTable, type: string): Route | undefined {
  return routes.find(({ eventType }, index) => index === firstTokenIndex || coversPattern(eventType, type))
}

/** Returns whether an outbox might send an event type to one of its destinations. */
function mightSend(table: RouteTable, type: string, { name }: Target): boolean {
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
  const targets = [...listTargets(table, consumer.fromArn), ...listTargets(table, consumer.queueArn)]
  return targets.some((target) => mightSend(table, type, target))
}
