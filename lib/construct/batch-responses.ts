import { type CfnResource, Lazy } from 'aws-cdk-lib'
import type { EventSourceMapping, Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import type { IConstruct } from 'constructs'
import { findFinalCondition, propertyContains } from '../shared/final-state.js'

/**
 * Tells `sqsHandler` that Lambda reads the batch responses for a queue. For any other queue, it throws if a message
 * fails. Each queue has its own variable because the function can have event sources that ignore the response.
 */
export function announceBatchResponses(handler: LambdaFunction, queue: IQueue, mapping: EventSourceMapping): void {
  const produce = (): string | undefined => {
    // An escape hatch can change the mapping.
    const resource = mapping.node.defaultChild as CfnResource
    const isRead = propertyContains(resource, 'FunctionResponseTypes', 'ReportBatchItemFailures')
    return isRead && canReference(handler, queue) ? queue.queueArn : undefined
  }

  const name = `OUTBOX_CONSUMER_QUEUE_${queue.node.addr.slice(-8).toUpperCase()}`
  handler.addEnvironment(name, Lazy.uncachedString({ produce }))
}

/**
 * The function usually references the queue already, through its role's policy. With a role that the app can't change,
 * the queue may have its own condition or wait for the function, and a reference would make the template invalid.
 */
function canReference(handler: LambdaFunction, queue: IQueue): boolean {
  // The app can also remove the queue's resource.
  const queueResource = queue.node.defaultChild as CfnResource | undefined
  if (queueResource === undefined) {
    return false
  }

  const resource = handler.node.defaultChild as CfnResource | undefined
  const condition = findFinalCondition(queueResource)
  const hasOwnCondition = condition !== undefined && condition !== (resource && findFinalCondition(resource))
  return !hasOwnCondition && !waitsFor(queue, resource)
}

/** Returns whether a chain of `node.addDependency` calls leads from a construct to a resource. */
function waitsFor(construct: IConstruct, resource: IConstruct | undefined): boolean {
  const reached = new Set([construct])
  for (const { node } of reached) {
    const dependencies = node.scopes.flatMap((scope) => scope.node.dependencies)
    for (const part of dependencies.flatMap((dependency) => dependency.node.findAll())) {
      reached.add(part)
    }
  }
  return resource !== undefined && reached.has(resource)
}
