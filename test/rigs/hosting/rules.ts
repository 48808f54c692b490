// What must be true of every combination. exceptions.ts lists the problems that we accept.
import type { Stack } from 'aws-cdk-lib'
import { isOurs, type Resource, type Synthesis } from './synthesis.js'

interface PolicyDocument {
  readonly Statement?: readonly {
    readonly Effect: string
    readonly Action: string | readonly string[]
    readonly Principal?: { readonly Service?: string | readonly string[] }
  }[]
}

/** Our custom resources that connect to the database first. */
const CONNECTING_TYPES = ['Custom::OutboxMigration', 'Custom::DataApiLogin']

/** The resources that must exist before the database accepts a connection. */
const DATABASE_PARTS = ['Db/Writer/Resource', 'Db/Secret/Attachment/Resource']

/** @param plain The same app in a plain stack, without a habit. */
export function validateRules(synthesis: Synthesis, plain: Synthesis): readonly string[] {
  const problems = [
    ...synthesis.warnings.map((id) => `warning: ${id}`),
    ...synthesis.violations.map((violation) => `validation: ${violation}`),
    ...validateOrder(synthesis.resources),
    ...validateGrants(synthesis, plain),
  ]
  if (/e\+289|\$\{Token\[/.test(JSON.stringify(synthesis.templates))) {
    problems.push('an unresolved token is in a template')
  }
  return problems
}

function validateOrder(resources: readonly Resource[]): readonly string[] {
  const byPath = new Map(resources.map((resource) => [resource.path, resource]))
  const problems: string[] = []

  if (resources.some(({ path }) => listDependencies(path, byPath).has(path))) {
    problems.push('a template has a cycle')
  }

  for (const { path, name, type, condition, dependsOn } of resources) {
    // A nested stack's resource takes over the dependencies of our constructs inside it.
    const isRelevant = isOurs(path) || type === 'AWS::CloudFormation::Stack'
    if (
      isRelevant &&
      condition === undefined &&
      dependsOn.some((other) => byPath.get(other)?.condition !== undefined)
    ) {
      problems.push(`depends on a conditional resource: ${name}`)
    }
  }

  for (const { path, name, stack } of resources.filter(({ type }) => CONNECTING_TYPES.includes(type))) {
    const earlierNames = listEarlierResources(path, stack, byPath).map((resource) => resource.name)
    if (!DATABASE_PARTS.every((part) => earlierNames.includes(part))) {
      problems.push(`does not wait for the database: ${name}`)
    }
  }
  return problems
}

/** Returns the paths of a resource's direct and indirect dependencies in its own template. */
function listDependencies(path: string, byPath: ReadonlyMap<string, Resource>): ReadonlySet<string> {
  const listDirect = (from: string): readonly string[] => {
    const { dependsOn = [], references = [] } = byPath.get(from) ?? {}
    return [...dependsOn, ...references]
  }

  const paths = new Set(listDirect(path))
  for (const dependency of paths) {
    for (const indirectDependency of listDirect(dependency)) {
      paths.add(indirectDependency)
    }
  }
  return paths
}

/** Returns the resources that are deployed before a resource, including those in other stacks. */
function listEarlierResources(path: string, stack: Stack, byPath: ReadonlyMap<string, Resource>): readonly Resource[] {
  const dependencies = listDependencies(path, byPath)
  const earlierResources = [...byPath.values()].filter(
    (resource) =>
      dependencies.has(resource.path) ||
      dependencies.has(resource.stack.nestedStackResource?.node.path ?? '') ||
      stack.dependencies.includes(resource.stack),
  )

  const { nestedStackResource, nestedStackParent } = stack
  if (nestedStackResource === undefined || nestedStackParent === undefined) {
    return earlierResources
  }
  return [...earlierResources, ...listEarlierResources(nestedStackResource.node.path, nestedStackParent, byPath)]
}

function validateGrants(synthesis: Synthesis, plain: Synthesis): readonly string[] {
  const grants = listGrants(synthesis)
  const plainGrants = listGrants(plain)
  return [
    ...[...plainGrants].filter((grant) => !grants.has(grant)).map((grant) => `lost grant: ${grant}`),
    ...[...grants].filter((grant) => !plainGrants.has(grant)).map((grant) => `new grant: ${grant}`),
  ]
}

/** Lists each policy's actions and service principals. Omits the ARNs because they depend on the placement. */
function listGrants({ resources }: Synthesis): ReadonlySet<string> {
  const appResources = resources.filter(({ path }) => !path.startsWith('Pipeline/Code/'))
  return new Set(
    appResources.flatMap(({ name, properties }) =>
      listPolicyDocuments(properties)
        .flatMap(({ Statement = [] }) => Statement)
        .flatMap(({ Effect, Action, Principal }) => {
          const services = [Principal?.Service ?? ''].flat()
          return [Action]
            .flat()
            .flatMap((action) => services.map((service) => `${name} ${Effect} ${action} ${service}`))
        }),
    ),
  )
}

function listPolicyDocuments({ PolicyDocument, KeyPolicy, Policies = [] }: Resource['properties']): PolicyDocument[] {
  const inlineDocuments = (Policies as readonly Resource['properties'][]).map((policy) => policy['PolicyDocument'])
  return [PolicyDocument, KeyPolicy, ...inlineDocuments].filter(
    (document) => document !== undefined,
  ) as PolicyDocument[]
}
