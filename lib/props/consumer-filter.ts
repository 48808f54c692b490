// Validates the props that select a consumer's events.
import type { IEventBus } from 'aws-cdk-lib/aws-events'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import { show, throwConfigError } from '../../src/config/problem.js'
import { UNFILTERABLE } from '../../src/destinations/shared/attributed-message.js'

interface FilterProps {
  readonly from: IEventBus | ITopic
  readonly events: readonly (string | { readonly type: string })[]
  readonly source?: string | readonly string[]
}

/** The values in a consumer's rule or filter policy. They can be tokens, which is how the CDK represents a matcher. */
export interface EventFilter {
  readonly types: string[]
  readonly sources: string[] | undefined
}

/** @throws ConfigurationError if `events` or `source` is invalid. */
export function resolveEventFilter(props: FilterProps): EventFilter {
  const types = props.events.map(getEventType)
  if ('topicArn' in props.from) {
    checkTopicTypes(types)
  }
  return { types: [...new Set(types)], sources: resolveSources(props) }
}

/** SNS drops a message from every filtered subscription if an attribute, such as `eventType`, isn't valid in JSON. */
function checkTopicTypes(types: readonly string[]): void {
  const index = types.findIndex((type) => UNFILTERABLE.test(type))
  if (index !== -1) {
    throwConfigError(
      `events[${index}]`,
      `is ${show(types[index])}, but SNS filters drop every event whose type contains a double quote, a backslash or a tab. ` +
        'Rename the type, or subscribe to a bus',
    )
  }
}

/** @throws ConfigurationError if an entry of `events` is invalid. */
export function getEventType(event: FilterProps['events'][number], index: number): string {
  // A JavaScript caller may pass any value.
  const type: unknown = typeof event === 'string' ? event : (event as Partial<typeof event> | undefined)?.type
  if (isFilterValue(type)) {
    return type
  }
  return throwConfigError(
    `events[${index}]`,
    `must be an event type without wildcards, or a result of defineEvent. Received: ${show(event)}`,
  )
}

function resolveSources({ from, source }: FilterProps): string[] | undefined {
  if (source === undefined && 'eventBusName' in from && from.eventBusName === 'default') {
    throwConfigError(
      'source',
      "is missing, but from is the account's default bus, so the consumer would also handle other stages' and services' events. " +
        `Specify the outbox's source, or Match.prefix("") to receive events from every source`,
    )
  }
  if (source === undefined) {
    return undefined
  }
  if ('topicArn' in from) {
    throwConfigError(
      'source',
      `is ${show(source)}, but from is a topic, whose messages have no source attribute. ` +
        'Remove source, and use a separate topic for each stage or publisher',
    )
  }

  const sources = [...new Set([source].flat())]
  if (sources.length === 0 || !sources.every(isFilterValue)) {
    throwConfigError(
      'source',
      `must be one or more sources without wildcards, or a matcher such as Match.prefix("shop."). Received: ${show(source)}`,
    )
  }
  return sources
}

/** EventBridge and SNS compare `*` literally, so a value that's meant as a wildcard would match nothing. */
function isFilterValue(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && !value.includes('*')
}
