// Decides which parts of a server, such as a cluster, must be deployed before our functions connect to it.
import { CfnResource, Stack } from 'aws-cdk-lib'
import { CfnDBInstance } from 'aws-cdk-lib/aws-rds'
import { Dependable, type IConstruct, type IDependable } from 'constructs'
import { findFinalCondition } from '../shared/final-state.js'
import { type Client, findClientGroup, findOtherClientRules } from './client-rules.js'

/** The resources that a connection needs. CloudFormation also waits for the resources that these refer to. */
const CONNECTION_TYPES: ReadonlySet<string> = new Set([
  'AWS::EC2::SecurityGroupEgress',
  'AWS::EC2::SecurityGroupIngress',
  'AWS::RDS::DBCluster',
  'AWS::RDS::DBInstance',
  'AWS::SecretsManager::SecretTargetAttachment',
])

/**
 * Makes a custom resource wait for everything inside the servers' constructs, except for the parts that would form a
 * cycle or might not exist. The app's own resources may rely on this order, so omit a part only if that's certain.
 *
 * @param ownClients The clients whose security group rules the custom resource needs.
 */
export function waitForServers(
  waiter: IConstruct,
  servers: readonly IDependable[],
  ownClients: readonly Client[] = [],
): void {
  const dependency = {}
  Dependable.implement(dependency, {
    // Resolve lazily because the app can add rules, conditions and dependencies until synthesis.
    get dependencyRoots() {
      return servers
        .flatMap((server) => Dependable.of(server).dependencyRoots)
        .flatMap((server) => findRequiredParts(waiter, server, ownClients))
    },
  })
  waiter.node.addDependency(dependency)
}

function findRequiredParts(waiter: IConstruct, server: IConstruct, ownClients: readonly Client[]): IConstruct[] {
  // A server that contains our construct, such as a subclass of DatabaseCluster, can't be a dependency as a whole.
  const containsWaiter = waiter.node.scopes.includes(server) && Stack.of(waiter) === Stack.of(server)
  const parts = containsWaiter ? server.node.findAll().filter(isNeededToConnect) : [server]

  const omitted = [
    ...findOtherClientRules(server, ownClients),
    ...findConditionalReaders(waiter, server),
    ...parts.flatMap((part) => findLaterParts(waiter, part)),
  ]
  return parts.flatMap((part) => omitDescendants(part, omitted))
}

function isNeededToConnect(construct: IConstruct): boolean {
  return CfnResource.isCfnResource(construct) && CONNECTION_TYPES.has(construct.cfnResourceType)
}

/** Returns the readers that might not exist when the waiter does, provided that the writer always exists. */
function findConditionalReaders(waiter: IConstruct, server: IConstruct): readonly IConstruct[] {
  // The CDK creates the writer first.
  const [writer, ...readers] = server.node.findAll().filter((part) => CfnDBInstance.isCfnDBInstance(part))
  if (writer === undefined || findFinalCondition(writer) !== undefined) {
    return []
  }

  const waiterCondition = findFinalCondition(waiter.node.defaultChild as CfnResource)
  return readers.filter((reader) => ![undefined, waiterCondition].includes(findFinalCondition(reader)))
}

/** Returns the parts that the app deploys after our construct, such as a proxy and the rule for its security group. */
function findLaterParts(waiter: IConstruct, server: IConstruct): readonly IConstruct[] {
  const { scopes } = waiter.node
  const dependsOnWaiter = (construct: IConstruct): boolean =>
    !scopes.includes(construct) && construct.node.dependencies.some((dependency) => scopes.includes(dependency))

  // Skip nested stacks. They can contain our other constructs, whose dependencies would call this function again.
  return server.node
    .findAll()
    .filter((part) => Stack.of(part) === Stack.of(server))
    .filter((part) => dependsOnWaiter(part) || findClientGroup(part)?.node.scopes.some(dependsOnWaiter))
}

/** Returns the largest subtrees of a construct that contain none of the omitted constructs. */
function omitDescendants(construct: IConstruct, omitted: readonly IConstruct[]): readonly IConstruct[] {
  if (omitted.includes(construct)) {
    return []
  }
  if (!omitted.some(({ node }) => node.scopes.includes(construct))) {
    return [construct]
  }
  return construct.node.children.flatMap((child) => omitDescendants(child, omitted))
}
