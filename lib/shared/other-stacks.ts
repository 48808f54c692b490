import { Reference, Stack, Stage, Tokenization } from 'aws-cdk-lib'
import type { IConstruct } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'

/** Returns the resources of this app whose attributes appear in a value, such as a list of ARNs. */
export function findReferencedResources(value: unknown): readonly IConstruct[] {
  const { tokens } = Tokenization.reverseString(JSON.stringify(value))
  return tokens.filter((token) => Reference.isReference(token)).map(({ target }) => target)
}

/** Returns a construct's stack followed by its parent stacks. */
export function getEnclosingStacks(construct: IConstruct): readonly Stack[] {
  const stack = Stack.of(construct)
  const parent = stack.nestedStackParent
  return parent === undefined ? [stack] : [stack, ...getEnclosingStacks(parent)]
}

/**
 * Returns whether a stack must deploy before a construct because it contains one of the resources or is a dependency.
 */
export function mustDeployBefore(stack: Stack, construct: IConstruct, resources: readonly IConstruct[]): boolean {
  const earlierStacks = new Set([construct, ...resources].flatMap(getEnclosingStacks))
  for (const earlierStack of earlierStacks) {
    for (const dependency of earlierStack.dependencies) {
      earlierStacks.add(dependency)
    }
  }
  return earlierStacks.has(stack)
}

/**
 * @throws ConfigurationError if a resource is in another stage of the same environment, where the CDK cannot refer to
 * it.
 */
export function checkStages(setting: string, user: IConstruct, resources: readonly IConstruct[]): void {
  const { environment } = Stack.of(user)
  const foreignResource = resources.find(
    (resource) => Stage.of(resource) !== Stage.of(user) && Stack.of(resource).environment === environment,
  )
  if (foreignResource !== undefined) {
    throwConfigError(
      setting,
      `${user.node.path} needs ${foreignResource.node.path}, which is in another stage. ` +
        'Move both to the same stage, or import the resource by its ARN',
    )
  }
}
