import { Annotations, Duration, Token } from 'aws-cdk-lib'
import type { Construct, IConstruct } from 'constructs'
import {
  DEFAULT_MISSED_AFTER_SECONDS,
  MAX_CONSUMERS,
  MAX_MISSED_AFTER_SECONDS,
  resolveExpectedConsumers,
} from '../../src/config/expected-consumers.js'
import { findShortRetention } from '../../src/config/likely-mistakes.js'
import { throwConfigError } from '../../src/config/problem.js'
import { stackSettings } from '../../src/config/stack-settings.js'
import type { ExpectedConsumers } from '../../src/core/model/expected-consumers.js'
import { CANARY_EVENT_TYPE } from '../../src/core/relay/canary.js'
import type { OutboxAlarmProps, OutboxRelayBaseProps } from '../props/outbox-relay-props.js'
import { isKnownString } from '../shared/known-string.js'
import { isLookupPending } from '../shared/lookups.js'
import { refuse, warn } from '../shared/warnings.js'
import { type Consumer, findInbox, listConsumers } from './app-consumers.js'
import type { Neighbor } from './neighbors.js'
import { buildRouteTable, findPossibleRoute, listAcceptedTargets, mightReach, type RouteTable } from './route-table.js'

/** A consumer and its declaration must change within `missedAfter` of each other, so it has to outlast a deployment. */
export const MIN_DEPLOYED_MISSED_AFTER_SECONDS = 900

/**
 * Returns the consumers that the props declare, or null if there are none.
 *
 * @throws ConfigurationError if `missedAfter` is invalid or the declaration contains a token.
 */
export function resolveConsumerProps({ consumers, missedAfter }: OutboxAlarmProps = {}): ExpectedConsumers | null {
  for (const [name, types] of Object.entries(consumers ?? {})) {
    if (Token.isUnresolved(types) || types.some((type) => Token.isUnresolved(type))) {
      throwConfigError(
        `alarms.consumers.${name}`,
        'contains an unresolved token. Specify event types that are known at synthesis',
      )
    }
  }

  const missedAfterSeconds = missedAfter === undefined ? DEFAULT_MISSED_AFTER_SECONDS : checkMissedAfter(missedAfter)
  return resolveExpectedConsumers({ consumers, missedAfterSeconds })
}

/** Returns the duration in seconds. */
function checkMissedAfter(missedAfter: Duration): number {
  const seconds = missedAfter.isUnresolved() ? NaN : missedAfter.toSeconds({ integral: false })
  if (
    Number.isInteger(seconds) &&
    seconds >= MIN_DEPLOYED_MISSED_AFTER_SECONDS &&
    seconds <= MAX_MISSED_AFTER_SECONDS
  ) {
    return seconds
  }

  const actualValue = missedAfter.isUnresolved() ? 'an unresolved token' : `${seconds} s`
  return throwConfigError(
    'alarms.missedAfter',
    `is ${actualValue}, but a deployment to AWS requires a whole number of seconds from ` +
      `${MIN_DEPLOYED_MISSED_AFTER_SECONDS} (15 minutes) to ${MAX_MISSED_AFTER_SECONDS} (7 days)`,
  )
}

/** Reports the props that could make the consumers' alarms fire too late, or fire although nothing was missed. */
export function reportConsumerRisks(
  scope: Construct,
  { afterSeconds }: ExpectedConsumers,
  { retention = Duration.days(stackSettings.retention.default), schemaManagement }: OutboxRelayBaseProps,
): void {
  const shortRetention = findShortRetention(retention.toSeconds(), afterSeconds)
  if (shortRetention !== undefined) {
    warn(scope, 'shortRetention', shortRetention)
  }

  if (schemaManagement === 'managed-elsewhere') {
    Annotations.of(scope).addInfo(
      'The schema is managed elsewhere, so this deployment does not record alarms.consumers in the database. ' +
        'Before you deploy, run "outbox migrate --config <file>" with the same consumers, types and missedAfter. Otherwise, a new consumer\'s alarm fires, and a new type is not checked',
    )
  }
}

/**
 * Reports a declared consumer whose queue is still retrying at `missedAfter`. Call this in `afterAspects`. A queue
 * doesn't know its inbox's name, so they're matched by event types. The message isn't a warning because the declared
 * consumer might be in another app. FIFO queues are exempt because their lag alarm fires first, and waiting for their
 * long retries would delay every consumer's check.
 */
export function reportLongRetries(outbox: Neighbor, expected: ExpectedConsumers | null): void {
  if (expected === null) {
    return
  }

  const table = buildRouteTable(outbox)
  const queues = listConsumers(outbox.construct)
  for (const [name, types] of Object.entries(expected.consumers)) {
    const candidates = queues.filter((queue) => types.every((type) => mightSubscribe(table, queue, type)))
    const exactMatch = candidates.find((queue) => queue.types.every((type) => types.includes(type)))
    const isFine = ({ order, retrySeconds }: Consumer): boolean =>
      order === 'fifo' || retrySeconds < expected.afterSeconds
    if (exactMatch === undefined || candidates.some(isFine)) {
      continue
    }

    Annotations.of(outbox.construct).addInfo(
      `${exactMatch.construct.node.path} retries for ${exactMatch.retrySeconds} s, but alarms.missedAfter is ${expected.afterSeconds} s. ` +
        `If this queue feeds the consumer "${name}", events that are still being retried count as missed. ` +
        'Set missedAfter to longer than the retries',
    )
  }
}

/**
 * Refuses a consumer that the monitor could check if none of its types is declared. Call this in `afterAspects`. The
 * construct can't declare it automatically because only the handler knows the inbox's name.
 */
export function checkConsumersAreDeclared(outbox: Neighbor, expected: ExpectedConsumers | null): void {
  const declarations = Object.values(expected?.consumers ?? {})
  if (declarations.length >= MAX_CONSUMERS) {
    return
  }

  const table = buildRouteTable(outbox)
  const declaredTypes = declarations.flat()

  for (const consumer of listConsumers(outbox.construct).filter(({ handler }) => canReadInbox(outbox, handler))) {
    const types = consumer.types.filter(
      (type) => isKnownString(type) && type !== CANARY_EVENT_TYPE && mightReach(table, consumer, type),
    )
    // One declared type is enough because a declaration can lag behind `events` while a type is added or removed.
    if (types.length === 0 || types.some((type) => declaredTypes.includes(type)) || isLookupPending(outbox.construct)) {
      continue
    }

    const typeList = types.map((type) => JSON.stringify(type)).join(', ')
    const report = types.some((type) => isReachKnown(table, consumer, type)) ? refuse : warn
    report(
      consumer.construct,
      'undeclaredConsumer',
      `no alarm would fire if this consumer missed an event. Add "<name>": [${typeList}] to alarms.consumers of ` +
        `${outbox.construct.node.path}, where <name> is the consumer option that the handler passes to createInbox`,
    )
  }
}

/** Returns false if a matcher or a token decides whether a type reaches a consumer. */
function isReachKnown(table: RouteTable, { sources = [] }: Consumer, type: string): boolean {
  return sources.every(isKnownString) && !Token.isUnresolved(findPossibleRoute(table, type)?.eventType)
}

/** Returns whether a function's inbox is in the outbox's schema. On MySQL, a schema belongs to the whole cluster. */
function canReadInbox({ location }: Neighbor, handler: IConstruct): boolean {
  const inbox = findInbox(handler)
  return (
    inbox !== undefined &&
    inbox.clusterArn === location.clusterArn &&
    inbox.schema === location.schema &&
    (inbox.database === location.database || location.engine === 'mysql')
  )
}

/** Returns whether a queue's rule or subscription might match this outbox's events of a type. */
function mightSubscribe(table: RouteTable, queue: Consumer, type: string): boolean {
  const mightMatchType = queue.types.includes(type) || !queue.types.every(isKnownString)
  return mightMatchType && listAcceptedTargets(table, queue, type).length > 0
}
