import { Token, TokenComparison } from 'aws-cdk-lib'
import { getFinalProperty } from './final-state.js'
import { findTokenResource } from './token-resource.js'

const RESOURCE_TYPES: Readonly<Record<string, { readonly service: string; readonly nameProperty: string }>> = {
  'AWS::Events::EventBus': { service: 'events', nameProperty: 'Name' },
  'AWS::SNS::Topic': { service: 'sns', nameProperty: 'TopicName' },
  'AWS::SQS::Queue': { service: 'sqs', nameProperty: 'QueueName' },
}

/**
 * Returns a key for comparing resources, given an ARN or a reference to any attribute. A bus, topic or queue has the
 * same key whether a stack uses its construct or imports it. Call this in `afterAspects` because an aspect may rename
 * the resource.
 */
export function identifyResource(arn: string): string {
  const { scope, name } = splitArn(arn)
  const resource = findTokenResource(name)
  const type = resource && RESOURCE_TYPES[resource.cfnResourceType]
  if (resource === undefined || type === undefined) {
    return `${scope ?? ''}${name}`
  }

  const { stack, node } = resource
  // Leave tokens unresolved. Resolving one in a later stage could cache its value before aspects run.
  const physicalName = getFinalProperty(resource, type.nameProperty)
  const prefix = scope ?? `${type.service}:${stack.region}:${stack.account}:`
  return prefix + (typeof physicalName === 'string' ? physicalName : node.path)
}

/** Returns whether an ARN might refer to any resource, as a parameter or `Fn.importValue` does. */
export function isOpaque(arn: string): boolean {
  const { name } = splitArn(arn)
  return Token.isUnresolved(name) && findTokenResource(name) === undefined
}

/**
 * Returns whether two different results of `identifyResource` might refer to one resource because they have the same
 * name, and a region or account isn't known until deployment.
 */
export function mightCoincide(identity: string, otherIdentity: string): boolean {
  const otherParts = otherIdentity.split(':')
  const mightMatch = (part: string, index: number): boolean =>
    Token.compareStrings(part, otherParts[index] ?? '') !== TokenComparison.DIFFERENT
  const parts = identity.split(':')
  return identity !== otherIdentity && parts.at(-1) === otherParts.at(-1) && parts.every(mightMatch)
}

/** Ignores the partition because the CDK uses a token for it in some ARNs. */
function splitArn(arn: string): { readonly scope: string | undefined; readonly name: string } {
  const [, scope, name = arn] = /^arn:[^:]*:((?:[^:]*:){3})(?:event-bus\/)?(.*)$/.exec(arn) ?? []
  return { scope, name }
}
