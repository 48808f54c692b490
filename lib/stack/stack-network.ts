import { Annotations } from 'aws-cdk-lib'
import { type Connections, type ISecurityGroup, type IVpc, SecurityGroup, Vpc } from 'aws-cdk-lib/aws-ec2'
import type { Construct } from 'constructs'
import type { StackConfig } from '../../src/config/file/schema.js'
import { OutboxNetwork } from '../construct/network.js'
import { createEndpoints } from '../construct/vpc-endpoints.js'
import type { OutboxRelayBaseProps } from '../props/outbox-relay-props.js'

/** Imports the functions' network and the proxy. */
export function importNetworkProps(
  scope: Construct,
  { network, cluster: { proxy } }: StackConfig,
): Pick<OutboxRelayBaseProps, 'vpc' | 'securityGroups' | 'proxy'> {
  return {
    vpc: network && importVpc(scope, network),
    securityGroups: network?.securityGroupIds?.map((id) => importSecurityGroup(scope, id)),
    proxy: proxy && { endpoint: proxy.host, connections: importConnections(scope, proxy.securityGroupId) },
  }
}

/** Imports a VPC without a lookup so that synthesis needs no credentials. */
export function importVpc(
  scope: Construct,
  { vpcId, subnetIds }: { readonly vpcId: string; readonly subnetIds: readonly string[] },
): IVpc {
  const vpc = Vpc.fromVpcAttributes(scope, 'Vpc', {
    vpcId,
    privateSubnetIds: [...subnetIds],
    // The CDK requires a zone per subnet. Placeholders are safe because zones and route tables aren't used here.
    availabilityZones: subnetIds.map((subnetId) => `of ${subnetId}`),
  })
  Annotations.of(vpc).acknowledgeWarning('@aws-cdk/aws-ec2:noSubnetRouteTableId')
  return vpc
}

/** Imports the security group of a database or broker, if the configuration names one. */
export function importConnections(scope: Construct, securityGroupId: string | undefined): Connections | undefined {
  return securityGroupId === undefined ? undefined : importSecurityGroup(scope, securityGroupId).connections
}

/**
 * Adds endpoints if the functions run in a VPC created by this stack. Users can't add them before the first migration.
 */
export function completeCreatedVpc(outbox: Construct): void {
  const network = outbox.node.children.find((child) => child instanceof OutboxNetwork)
  if (network?.vpc instanceof Vpc) {
    createEndpoints(outbox, network)
  }
}

/** Imports each group only once so that the CDK removes duplicate rules, which CloudFormation would reject. */
function importSecurityGroup(scope: Construct, securityGroupId: string): ISecurityGroup {
  const id = `SecurityGroup-${securityGroupId}`
  return (
    (scope.node.tryFindChild(id) as ISecurityGroup | undefined) ??
    SecurityGroup.fromSecurityGroupId(scope, id, securityGroupId)
  )
}
