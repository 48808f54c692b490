import { Aws, Stack, Token, TokenComparison } from 'aws-cdk-lib'
import type { Construct, IConstruct } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'
import type { Route } from '../../src/core/model/route.js'
import type { OutboxLocation } from '../props/cluster.js'
import type { OutboxDestination } from '../props/destination.js'
import { findReferencedResources } from '../shared/other-stacks.js'
import { warn } from '../shared/warnings.js'
import { deriveInstallationName } from './installation.js'

/** The properties of an outbox that are checked against the app's other constructs. */
export interface Neighbor {
  readonly construct: Construct
  readonly installation: string
  readonly location: OutboxLocation
  readonly source: string
  readonly routes: readonly Route[]
  /** Complete only at synthesis because the app can add destinations. */
  readonly destinations: ReadonlyMap<string, OutboxDestination>
}

/** The registered outboxes, by app. */
const outboxes = new WeakMap<IConstruct, Neighbor[]>()

/** Returns all outboxes in a construct's app. */
export function listOutboxes({ node }: IConstruct): readonly Neighbor[] {
  return outboxes.get(node.root) ?? []
}

/** Returns whether the app has an outbox from another copy of this package, which `listOutboxes` can't see. */
export function hasOutboxFromOtherCopy(scope: IConstruct): boolean {
  const outboxCount = scope.node.root.node.findAll().filter((construct) => 'backlogAlarms' in construct).length
  return outboxCount > listOutboxes(scope).length
}

/**
 * Registers an outbox with its app.
 *
 * @throws ConfigurationError if another outbox uses the same tables or the same name, which determines metrics and
 * database users.
 */
export function registerOutbox(outbox: Neighbor): void {
  const { root, path } = outbox.construct.node
  const neighbors = listOutboxes(outbox.construct)
  const duplicate = neighbors.find(
    (other) => other.installation === outbox.installation && mightShareAccount(other, outbox),
  )
  if (duplicate !== undefined) {
    throwConfigError(
      'installation',
      `is "${outbox.installation}" for ${path}, but ${duplicate.construct.node.path} already uses that name. ` +
        'Metrics and database users are named after it, so choose a unique name, such as installation: "billing"',
    )
  }

  for (const other of neighbors) {
    checkSchemaCollision(outbox, other)
  }
  outboxes.set(root, [...neighbors, outbox])
}

/**
 * Rejects two outboxes in the same schema. A PostgreSQL schema belongs to one database, but a MySQL schema is
 * cluster-wide.
 */
function checkSchemaCollision(outbox: Neighbor, other: Neighbor): void {
  const { construct, location } = outbox
  const { database, schema } = location
  const serverMatch = compareServers(outbox, other)
  if (serverMatch === 'different' || other.location.schema !== schema) {
    return
  }

  const formatProblem = (detail: string): string =>
    `is "${schema}" for ${construct.node.path}, which conflicts with ${other.construct.node.path} ${detail}. ` +
    `Use a separate schema, such as schema: "${deriveInstallationName(construct)}"`
  const engine = location.engine ?? other.location.engine
  if (serverMatch === 'same-host-name') {
    if (other.location.database === database || engine === 'mysql') {
      warn(construct, 'schemaMayCollide', `schema ${formatProblem('if their host name refers to the same server')}`)
    }
    return
  }

  if (other.location.database === database) {
    throwConfigError('schema', formatProblem(`in the same database ("${database}")`))
  }
  if (engine === 'mysql') {
    throwConfigError('schema', formatProblem('because on MySQL a schema is shared by the whole cluster'))
  }
  if (engine === undefined) {
    warn(construct, 'schemaMayCollide', `schema ${formatProblem('if the cluster runs MySQL')}`)
  }
}

/** In different accounts or regions, the same export name or private host name can refer to different servers. */
function compareServers(outbox: Neighbor, other: Neighbor): 'same' | 'same-host-name' | 'different' {
  const isSameEnvironment = mightShareAccount(outbox, other)
  const isSameValue = (value: string, otherValue: string | undefined): boolean =>
    value === otherValue && (isSameEnvironment || !variesByAccount(value))

  const { clusterArn, server } = outbox.location
  if (clusterArn !== undefined && isSameValue(clusterArn, other.location.clusterArn)) {
    return 'same'
  }

  const otherServer = other.location.server
  if (server === undefined || server.port !== otherServer?.port || !isSameValue(server.host, otherServer.host)) {
    return 'different'
  }
  return isSameEnvironment || refersToResource(server.host) ? 'same' : 'same-host-name'
}

/** Returns whether each account resolves a value separately, as it does for `Fn.importValue`. */
function variesByAccount(value: string): boolean {
  const accountPart = value.replaceAll(Aws.PARTITION, '').replaceAll(Aws.REGION, '')
  return Token.isUnresolved(accountPart) && !refersToResource(value)
}

const refersToResource = (value: string): boolean => findReferencedResources(value).length > 0

/**
 * Returns whether two outboxes might deploy to the same account and region. If not, they can safely use the same name.
 */
function mightShareAccount(outbox: Neighbor, other: Neighbor): boolean {
  const stack = Stack.of(outbox.construct)
  const otherStack = Stack.of(other.construct)
  return (['account', 'region'] as const).every(
    (part) => Token.compareStrings(stack[part], otherStack[part]) !== TokenComparison.DIFFERENT,
  )
}
