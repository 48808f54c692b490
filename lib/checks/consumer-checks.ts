// Validates a consumer against AWS limits. The checks throw if deployment would fail and warn if it might.
import { Annotations, Stack, Token, TokenComparison } from 'aws-cdk-lib'
import type { IEventBus } from 'aws-cdk-lib/aws-events'
import { CfnEventSourceMapping, type CfnFunction, type Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import { Construct } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'
import type { RetryProps } from '../props/consumer-attempts.js'
import type { EventFilter } from '../props/consumer-filter.js'
import { findFinalNumber, getFinalProperty } from '../shared/final-state.js'
import { isKnownString } from '../shared/known-string.js'
import { isLookupPending } from '../shared/lookups.js'
import { warn } from '../shared/warnings.js'

const MAX_FILTER_VALUES = 150
/** The default quota and hard limit for the length of an EventBridge rule's event pattern. */
const PATTERN_CHARACTERS = { quota: 2048, limit: 4096 } as const

/** Rejects an alias or version with a more helpful message than the props schema would give. */
export function checkNotAlias(handler: unknown): void {
  if (!Construct.isConstruct(handler) || !('lambda' in handler) || 'addEnvironment' in handler) {
    return
  }
  throwConfigError(
    'handler',
    `is the alias or version ${handler.node.path}, but must be the function itself. ` +
      'To invoke an alias, connect your own queue using SqsEventSource and reportBatchItemFailures',
  )
}

export function checkResourceLocations(scope: Construct, from: IEventBus | ITopic, handler: LambdaFunction): void {
  const stack = Stack.of(scope)
  // The function's policy references the queue and the mapping references the function, so two stacks would form a
  // cycle.
  if (Stack.of(handler) !== stack) {
    throwConfigError(
      'handler',
      `is ${handler.node.path}, but must be in the stack ${stack.node.path}. Create the ConsumerQueue in the same stack as its handler`,
    )
  }

  const part = (['region', 'account'] as const).find(
    (key) => Token.compareStrings(from.env[key], stack[key]) === TokenComparison.DIFFERENT,
  )
  if (part === undefined || isLookupPending(scope)) {
    return
  }

  // A rule references its bus by name only, so it would silently attach to a local bus with the same name.
  if (!('topicArn' in from)) {
    throwConfigError(
      'from',
      `is a bus in ${part} ${from.env[part]}, but must be in ${stack[part]}. Forward its events to a bus in the consumer's ${part}`,
    )
  }
  if (part === 'region') {
    warn(
      scope,
      'topicInOtherRegion',
      `from is a topic in ${from.env.region}, but the dead-letter queue is in ${stack.region}. SNS requires both in the same region, ` +
        `so it may reject the subscription or drop undeliverable events. Deploy the consumer in ${from.env.region}`,
    )
  }
}

export function checkFilterSize(scope: Construct, from: IEventBus | ITopic, { types, sources }: EventFilter): void {
  const advice = 'Split them across multiple ConsumerQueues'
  if ('topicArn' in from) {
    if (types.length > MAX_FILTER_VALUES) {
      throwConfigError(
        'events',
        `has ${types.length} types, but an SNS filter policy allows at most ${MAX_FILTER_VALUES}. ${advice}`,
      )
    }
    return
  }

  const { quota, limit } = PATTERN_CHARACTERS
  const pattern = { 'detail-type': types.filter(isKnownString), source: sources?.filter(isKnownString) }
  const { length } = JSON.stringify(pattern)
  const sourceCount = sources === undefined ? '' : ` and source lists ${sources.length}`
  const problem = `has ${types.length} types${sourceCount}, resulting in a pattern of ${length} characters, but EventBridge allows`
  if (length > limit) {
    throwConfigError('events', `${problem} at most ${limit}. ${advice}`)
  }
  if (length > quota) {
    warn(scope, 'largeEventPattern', `events ${problem} ${quota} by default. ${advice}, or request a quota increase`)
  }
}

/** Warns if the handler's reserved concurrency is less than its event sources need. Call this in `afterAspects`. */
export function warnIfConcurrencyTooLow(scope: Construct, handler: LambdaFunction): void {
  const reserved = (handler.node.defaultChild as CfnFunction | undefined)?.reservedConcurrentExecutions
  if (reserved === undefined || Token.isUnresolved(reserved)) {
    return
  }

  const totalConcurrency = scope.node.root.node
    .findAll()
    .filter((construct) => CfnEventSourceMapping.isCfnEventSourceMapping(construct))
    .filter(({ functionName }) => functionName === handler.functionName)
    .map(
      ({ scalingConfig }) =>
        (scalingConfig as CfnEventSourceMapping.ScalingConfigProperty | undefined)?.maximumConcurrency,
    )
    .reduce((sum: number, limit = 0) => sum + (Token.isUnresolved(limit) ? 0 : limit), 0)
  if (reserved >= totalConcurrency) {
    return
  }

  warn(
    scope,
    'reservedConcurrencyTooLow',
    `${handler.node.path} has a reserved concurrency of ${reserved}, but the maxConcurrency of its queues adds up to ${totalConcurrency}. ` +
      'Each throttled invocation uses up an attempt, so healthy events can end up in the dead-letter queue. ' +
      `Set reservedConcurrentExecutions to at least ${totalConcurrency}, or lower maxConcurrency`,
  )
}

/**
 * Reports a handler that uses Lambda's default timeout. Call this in `afterAspects` because an aspect may set the
 * timeout.
 */
export function reportDefaultTimeout(scope: Construct, handler: LambdaFunction, retries: RetryProps): void {
  const resource = handler.node.defaultChild as CfnFunction | undefined
  if (resource === undefined || getFinalProperty(resource, 'Timeout') !== undefined) {
    return
  }

  Annotations.of(scope).addInfo(
    `${handler.node.path} has Lambda's default timeout of 3 seconds, which a batch or a resuming cluster can exceed. ` +
      `Each timeout uses up an attempt. Set a longer timeout, such as Duration.seconds(30)${formatRetryAdvice(retries)}`,
  )
}

/** Warns if an aspect or override lets the handler outlast the visibility timeout. Call this in `afterAspects`. */
export function warnIfVisibilityTooShort(
  scope: Construct,
  handler: LambdaFunction,
  queue: IQueue,
  retries: RetryProps,
): void {
  const timeoutSeconds = findFinalNumber(handler.node.defaultChild, 'Timeout')
  const visibilitySeconds = findFinalNumber(queue.node.defaultChild, 'VisibilityTimeout')
  if (timeoutSeconds === undefined || visibilitySeconds === undefined || timeoutSeconds <= visibilitySeconds) {
    return
  }

  warn(
    scope,
    'visibilityTimeoutTooShort',
    `${handler.node.path} has a timeout of ${timeoutSeconds} seconds, but the queue's visibility timeout is ${visibilitySeconds} seconds, ` +
      'so Lambda will refuse to create or update the event source mapping. ' +
      `Set the function's timeout prop instead of changing either value with an aspect or override${formatRetryAdvice(retries)}`,
  )
}

/** Returns a sentence to append to any advice to increase the timeout, which leaves fewer attempts in `retryFor`. */
function formatRetryAdvice({ retryFor, retryDelay }: RetryProps): string {
  if (retryFor === undefined) {
    return ''
  }

  const props = retryDelay === undefined ? 'retryFor' : 'retryFor and retryDelay'
  return `. If messages are being retried, increase ${props} by the same factor so that they do not move to the dead-letter queue early`
}
