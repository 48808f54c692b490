import { CfnResource, Lazy } from 'aws-cdk-lib'
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import type { IConstruct } from 'constructs'
import { findFinalNumber, getFinalProperty } from '../shared/final-state.js'
import { findTokenResource } from '../shared/token-resource.js'

/** `sqsHandler` records that an event gave up when its receive count reaches this value. */
const VARIABLE = 'OUTBOX_MAX_RECEIVE_COUNT'

/** The queues that the constructs have created for each function. */
const queuesByHandler = new WeakMap<LambdaFunction, readonly IQueue[]>()

/**
 * Tells `sqsHandler` which attempt is a message's last. An event must never show as "gave up" while SQS still retries
 * it, so a function with multiple queues gets the largest limit, and gets none if any limit is unknown.
 */
export function announceMaxReceiveCount(handler: LambdaFunction, queue: IQueue): void {
  const queues = [...(queuesByHandler.get(handler) ?? []), queue]
  queuesByHandler.set(handler, queues)

  // Wait until synthesis because an escape hatch can change a limit, and the app can add event sources.
  const produce = (): string | undefined => {
    const resources = [...queues.map(({ node }) => node.defaultChild), ...listOwnQueues(handler)]
    const limits = resources.map((resource) => findFinalNumber(resource, 'RedrivePolicy', 'maxReceiveCount'))
    return limits.every((limit) => limit !== undefined) ? String(Math.max(...limits)) : undefined
  }
  handler.addEnvironment(VARIABLE, Lazy.uncachedString({ produce }))
}

/** Returns the queues that the app has added with `addEventSource`. An imported source is undefined. */
function listOwnQueues(handler: LambdaFunction): (IConstruct | undefined)[] {
  const sourceArns = handler.node
    .findAll()
    .filter((construct) => CfnResource.isCfnResource(construct))
    .filter(({ cfnResourceType }) => cfnResourceType === 'AWS::Lambda::EventSourceMapping')
    .map((mapping) => String(getFinalProperty(mapping, 'EventSourceArn')))

  return sourceArns
    .map(findTokenResource)
    .filter((source) => source === undefined || source.cfnResourceType === 'AWS::SQS::Queue')
}
