import { CfnResource, RemovalPolicy, Stack } from 'aws-cdk-lib'
import {
  CfnSecurityGroup,
  CfnSecurityGroupIngress,
  Connections,
  type ISecurityGroup,
  type ISubnet,
  type IVpc,
  Port,
  SecurityGroup,
} from 'aws-cdk-lib/aws-ec2'
import { Construct, DependencyGroup, type IConstruct } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'
import type { OutboxLocation } from '../props/cluster.js'
import type { OutboxDestination } from '../props/destination.js'
import type { OutboxRelayBaseProps } from '../props/outbox-relay-props.js'
import { warn } from '../shared/warnings.js'
import type { HandlerName } from './handler-function.js'

const DESCRIPTION = 'The functions of an outbox'
/** Lambda's limit per function. */
const MAX_SECURITY_GROUPS = 5

type NetworkProps = Pick<OutboxRelayBaseProps, 'connection' | 'vpcSubnets' | 'securityGroups'>

/** The VPC, subnets and security groups in which the functions run. */
export class OutboxNetwork extends Construct {
  readonly subnets: readonly ISubnet[]
  readonly connections: Connections
  /** Whether the subnets are placeholders from a pending VPC lookup. */
  readonly isPendingLookup: boolean
  /**
   * The security group rules and VPC endpoints that must exist whenever the migrate function runs, including during
   * stack deletion.
   */
  readonly ready = new DependencyGroup()

  constructor(
    scope: Construct,
    id: string,
    readonly vpc: IVpc,
    private readonly props: NetworkProps,
  ) {
    super(scope, id)

    const { subnets, hasPublic, isPendingLookup = false } = vpc.selectSubnets(props.vpcSubnets)
    if (!isPendingLookup && (hasPublic || subnets.length === 0)) {
      throwConfigError(
        'vpcSubnets',
        `selects ${hasPublic ? 'public subnets, where Lambda functions cannot reach the internet' : 'no subnet'}. Select private subnets`,
      )
    }

    this.subnets = subnets
    this.isPendingLookup = isPendingLookup
    this.connections = new Connections({ securityGroups: [...this.#resolveSecurityGroups()] })
  }

  /** Returns whether the functions with this handler run in the VPC. */
  contains(handler: HandlerName): boolean {
    return handler === 'migrate' || this.props.connection !== 'direct-migration'
  }

  /**
   * Allows the functions to connect to a server. If the server is in another stack, the rule goes in the functions'
   * stack.
   */
  allowTo(server: Connections | undefined, port: number): void {
    if (server === undefined) {
      return
    }

    for (const source of this.connections.securityGroups) {
      const groups = [source, ...server.securityGroups]
      const existingChildren = new Set(groups.flatMap(({ node }) => node.children))

      // If the group allows all outbound traffic, add only the ingress rule. A redundant egress rule causes a CDK
      // warning.
      if (!source.allowAllOutbound) {
        source.connections.allowTo(server, Port.tcp(port), DESCRIPTION)
      } else {
        for (const group of server.securityGroups) {
          group.addIngressRule(source, Port.tcp(port), DESCRIPTION, true)
        }
      }

      // Depend only on the new rules. Existing rules may reference constructs that depend on the outbox.
      const rules = groups.flatMap(({ node }) => node.children.filter((rule) => !existingChildren.has(rule)))
      this.ready.add(...rules.filter((rule) => Stack.of(rule) === Stack.of(this)))
      if (this.#isShared(source)) {
        this.#retainRules(rules, server)
      }
    }
  }

  /**
   * Returns the app's security groups, plus a dedicated group if none were specified or any are shared. Other users of
   * a shared group might revoke its rules, but that doesn't affect the dedicated group.
   */
  #resolveSecurityGroups(): readonly ISecurityGroup[] {
    const { securityGroups: providedGroups } = this.props
    const createGroup = (allowAllOutbound: boolean): ISecurityGroup =>
      new SecurityGroup(this, 'SecurityGroup', { vpc: this.vpc, description: DESCRIPTION, allowAllOutbound })
    if (providedGroups === undefined) {
      return [createGroup(true)]
    }

    const needsDedicatedGroup =
      providedGroups.length < MAX_SECURITY_GROUPS && providedGroups.some((group) => this.#isShared(group))
    // Disable `allowAllOutbound` on the extra group so that it doesn't override the restrictions in the app's groups.
    return needsDedicatedGroup ? [...providedGroups, createGroup(false)] : providedGroups
  }

  /** Returns whether a group outlives this stack. */
  #isShared(group: ISecurityGroup): boolean {
    return !CfnSecurityGroup.isCfnSecurityGroup(group.node.defaultChild) || Stack.of(group) !== Stack.of(this)
  }

  /**
   * Retains a shared group's rules when they're removed from the stack. CloudFormation silently accepts a duplicate
   * rule, so deleting ours could revoke an existing rule that a service depends on.
   */
  #retainRules(rules: readonly IConstruct[], server: Connections): void {
    // A retained outbound rule would prevent CloudFormation from deleting its target group.
    const isServerShared = server.securityGroups.every((group) => this.#isShared(group))
    for (const rule of rules) {
      if (
        CfnResource.isCfnResource(rule) &&
        (isServerShared || CfnSecurityGroupIngress.isCfnSecurityGroupIngress(rule))
      ) {
        rule.applyRemovalPolicy(RemovalPolicy.RETAIN)
      }
    }
  }
}

/**
 * Returns the functions' network, with access to the database, or undefined if they run outside a VPC.
 *
 * @throws ConfigurationError if a prop needs a VPC and there is none.
 */
export function createNetwork(
  scope: Construct,
  props: OutboxRelayBaseProps,
  { server }: OutboxLocation,
): OutboxNetwork | undefined {
  const vpc = props.vpc ?? server?.vpc
  if (vpc !== undefined) {
    const network = new OutboxNetwork(scope, 'Network', vpc, props)
    if (server !== undefined) {
      network.allowTo(server.connections, server.port)
    }
    return network
  }

  for (const name of ['vpcSubnets', 'securityGroups', 'proxy'] as const) {
    if (props[name] !== undefined) {
      throwConfigError('vpc', `is missing, but ${name} is set. Specify the VPC to run the functions in`)
    }
  }
  if (server?.connections?.securityGroups[0] !== undefined) {
    throwConfigError(
      'vpc',
      'is missing, but the database has a security group. Specify a VPC with access to the database',
    )
  }

  if (server !== undefined) {
    warn(
      scope,
      'directWithoutVpc',
      'The functions run outside a VPC, so they can connect only to a public database. See docs/guide/vpc.md',
    )
  }
  return undefined
}

/** @throws ConfigurationError if the destination has a security group, and the relay is not in a VPC. */
export function allowTrafficToDestination(
  network: OutboxNetwork | undefined,
  name: string,
  { network: broker }: OutboxDestination,
): void {
  if (broker === undefined) {
    return
  }

  const problem = `but destinations.${name} has a security group, so the relay must run in a VPC`
  if (network === undefined) {
    throwConfigError('vpc', `is missing, ${problem}. Specify a VPC`)
  }
  if (!network.contains('relay')) {
    throwConfigError('connection', `is "direct-migration", ${problem}. Set connection to "direct"`)
  }

  for (const port of broker.ports) {
    network.allowTo(broker.connections, port)
  }
}
