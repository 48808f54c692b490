import { Stack, Token, TokenComparison } from 'aws-cdk-lib'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import type { Construct } from 'constructs'
import { destinationName } from '../../src/config/destinations.js'
import { throwConfigError, describeRequirement } from '../../src/config/problem.js'
import { routing } from '../../src/config/routing.js'
import type { Profile } from '../../src/config/settings.js'
import type { Route } from '../../src/core/model/route.js'
import { isLookupPending } from '../shared/lookups.js'
import { checkKnownName } from '../shared/unresolved-props.js'
import type { OutboxDestination } from './destination.js'

/** @throws ConfigurationError if the name has invalid characters or is too long. */
export function checkDestinationName(name: string): void {
  const [issue] = destinationName.safeParse(name).error?.issues ?? []
  if (issue !== undefined) {
    checkKnownName(`destinations.${name}`, name)
    throwConfigError(`destinations.${name}`, `is not a valid name: it ${describeRequirement(issue)}`)
  }
}

/** @throws ConfigurationError if the destination and the relay are in different regions. */
export function checkDestinationRegion(scope: Construct, name: string, destination: OutboxDestination): void {
  const { region } = Stack.of(scope)
  if (Token.isUnresolved(region) || Token.isUnresolved(destination.region) || destination.region === region) {
    return
  }
  if (isLookupPending(scope)) {
    return
  }

  throwConfigError(
    `destinations.${name}`,
    `is ${destination.arn}, in ${destination.region}, but the cluster and the relay are in ${region}. ` +
      `Use a destination in ${region}. To reach another region, forward events with an EventBridge rule`,
  )
}

/** @throws ConfigurationError if CloudWatch can't notify the topic because it's FIFO or in another region. */
export function checkAlarmTopic(scope: Construct, prop: string, topic: ITopic | undefined): void {
  if (topic?.fifo === true) {
    throwConfigError(prop, 'is a FIFO topic, which CloudWatch cannot notify. Use a standard topic')
  }

  const { region } = Stack.of(scope)
  if (topic === undefined || Token.compareStrings(topic.env.region, region) !== TokenComparison.DIFFERENT) {
    return
  }
  if (isLookupPending(scope)) {
    return
  }

  throwConfigError(
    prop,
    `is in ${topic.env.region}, but must be in ${region} because alarms can only notify topics in the same region`,
  )
}

/**
 * @throws ConfigurationError if there are no destinations, a route is invalid, or multiple destinations have no routes.
 */
export function checkRouting(destinations: readonly string[], routes: readonly Route[] | undefined): void {
  const [first, second] = destinations
  if (first === undefined) {
    throwConfigError('destinations', 'is empty. Add at least one')
  }
  if (second !== undefined && routes === undefined) {
    throwConfigError(
      'routes',
      `is missing. With multiple destinations (${destinations.join(', ')}), events that do not specify one need a route. ` +
        `Add one, such as { eventType: "*", to: "${first}" }, or use [] if every event specifies its destination`,
    )
  }

  routing(destinations, routes ?? [])
}

/**
 * @throws ConfigurationError if a destination reads credentials from the environment, which is visible in the template.
 */
export function checkSecretSource(name: string, destination: object): void {
  if (!('secretEnv' in destination) || destination.secretEnv === undefined) {
    return
  }
  throwConfigError(
    `destinations.${name}.secretEnv`,
    'cannot be deployed because environment variables are visible in the template. ' +
      'Store the credentials in Secrets Manager and set secretArn instead',
  )
}

/** @throws ConfigurationError if the profile doesn't support this destination type. */
export function checkDestinationProfile(
  name: string,
  destination: OutboxDestination,
  profile: Profile | undefined,
): void {
  if (destination.settings.type === 'debezium') {
    checkNotOnDemand(
      profile,
      `destinations.${name}`,
      'Debezium keeps the cluster from pausing and requires continuous monitoring',
    )
  }
}

/** Rejects a setting that the `on-demand` profile doesn't support. */
export function checkNotOnDemand(profile: Profile | undefined, setting: string, reason: string): void {
  if (profile === 'on-demand') {
    throwConfigError(
      setting,
      `is not supported with the "on-demand" profile: ${reason}. Remove it, or set profile to "drain"`,
    )
  }
}
