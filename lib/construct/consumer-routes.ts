// Compares each outbox's routes with the event types that the app's ConsumerQueues subscribe to. See ADR 60.
import { Annotations, Stack, Token } from 'aws-cdk-lib'
import type { Construct, IConstruct } from 'constructs'
import { coversPattern, listRouteDestinations, type Route } from '../../src/core/model/route.js'
import { identifyResource } from '../shared/resource-identity.js'
import { warn } from '../shared/warnings.js'
import type { OutboxDestination } from './destination.js'
import { isLookupPending } from '../shared/lookups.js'
import { listOutboxes, type Neighbor } from './neighbors.js'

interface Consumer {
  readonly path: string
  /** The ARN of the bus or topic that the consumer subscribes to. */
  readonly fromArn: string
  readonly queueArn: string
  readonly types: readonly string[]
}

/** What's known about an outbox's routing at synthesis. */
interface RouteTable {
  readonly routes: readonly Route[]
  /** The index of the first route whose pattern is a token and so might match any type, or -1. */
  readonly firstTokenIndex: number
  readonly destinations: readonly { readonly name: string; readonly identity: string }[]
}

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

/** The registered consumers, by app. */
const consumers = new WeakMap<IConstruct, readonly Consumer[]>()

export function registerConsumer({ node }: Construct, subscription: Omit<Consumer, 'path'>): void {
  const registered = consumers.get(node.root) ?? []
  consumers.set(node.root, [...registered, { ...subscription, path: node.path }])
}

/**
 * Reports event types that a consumer subscribes to but that this outbox routes elsewhere. Call this in `afterAspects`.
 * The messages belong to the outbox because deploying its stack doesn't print the messages of its consumers' stacks.
 */
export function reportConsumerRoutes(outbox: Neighbor): void {
  const { construct } = outbox
  const appConsumers = consumers.get(construct.node.root)
  if (appConsumers === undefined) {
    return
  }

  const table = buildRouteTable(outbox)
  const otherOutboxes = listOutboxes(construct).filter((other) => other !== outbox)
  const otherTables = otherOutboxes.map(buildRouteTable)
  const mismatches = appConsumers.flatMap((consumer) => findMismatches(consumer, table, otherTables))
  if (mismatches.length === 0 || isLookupPending(construct)) {
    return
  }

  for (const mismatch of mismatches) {
    if (mismatch.isCutOff) {
      // Each type has its own ID so that acknowledging one doesn't hide the next mistake.
      warn(construct, `routedElsewhere:${escapeWarningId(mismatch.type)}`, formatMismatch(mismatch))
    } else {
      Annotations.of(construct).addInfo(formatMismatch(mismatch))
    }
  }
}

function buildRouteTable({ construct, routes, destinations }: Neighbor): RouteTable {
  return {
    routes,
    firstTokenIndex: routes.findIndex(({ eventType }) => Token.isUnresolved(eventType)),
    destinations: [...destinations].flatMap(([name, destination]) =>
      listPossibleArns(Stack.of(construct), destination).map((arn) => ({ name, identity: identifyResource(arn) })),
    ),
  }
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

function findMismatches(consumer: Consumer, table: RouteTable, otherTables: readonly RouteTable[]): Mismatch[] {
  const from = identifyResource(consumer.fromArn)
  const fromNames = listDestinationNames(table, [from])
  const [firstName] = fromNames
  if (firstName === undefined) {
    return []
  }

  const targets = [from, identifyResource(consumer.queueArn)]
  const missedTypes = consumer.types.filter((type) => !Token.isUnresolved(type) && !mightSend(table, type, targets))

  return missedTypes.flatMap((type) => {
    const [route, ...laterRoutes] = table.routes.filter(({ eventType }) => coversPattern(eventType, type))
    // Events without a route aren't lost. They wait in the outbox and trigger an alarm.
    if (route === undefined) {
      return []
    }

    const overriddenName = laterRoutes.flatMap(listRouteDestinations).find((name) => fromNames.includes(name))
    const hasOtherSender = otherTables.some((other) => mightSend(other, type, targets))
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

/** Returns whether an outbox might send an event type to any of these resources. */
function mightSend(table: RouteTable, type: string, identities: readonly string[]): boolean {
  const { routes, firstTokenIndex } = table
  const names = listDestinationNames(table, identities)
  if (names.length === 0) {
    return false
  }
  // Without routes, events go to the only destination or specify their own.
  if (routes.length === 0) {
    return true
  }

  const route = routes.find(({ eventType }, index) => index === firstTokenIndex || coversPattern(eventType, type))
  if (route === undefined) {
    return false
  }
  return Token.isUnresolved(route.eventType) || listRouteDestinations(route).some((name) => names.includes(name))
}

function listDestinationNames({ destinations }: RouteTable, identities: readonly string[]): string[] {
  return destinations.filter(({ identity }) => identities.includes(identity)).map(({ name }) => name)
}

function formatMismatch({ consumer, type, route, routeIndex, destination }: Mismatch): string {
  const quotedType = JSON.stringify(type)
  const names = [...listRouteDestinations(route), destination]
  const onFailure = route.onFailure === undefined ? '' : `, onFailure: "${route.onFailure}"`
  const fixedRoute = `{ eventType: ${quotedType}, to: ["${names.join('", "')}"]${onFailure} }`
  // Adding the destination to a broader pattern would also send it other types.
  const fix = route.eventType === type ? `change that route to ${fixedRoute}` : `add ${fixedRoute} before that route`

  return (
    `${consumer.path} subscribes to ${quotedType}, but the first matching route, routes[${routeIndex}] (${JSON.stringify(route.eventType)}), ` +
    `does not send it to "${destination}". Unless these events reach the consumer another way, ${fix}`
  )
}

/**
 * Percent-encodes characters that the CDK rejects or rewrites in an ID, as in `Shop::Orders::Placed`. Also encodes
 * quotes and backslashes so that the ID can be pasted into a string literal.
 */
function escapeWarningId(text: string): string {
  return text.replace(/[ %:()[\]{}'"\\]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
}
