import { Annotations, Stack } from 'aws-cdk-lib'
import {
  CfnRoute,
  CfnVPCEndpoint,
  GatewayVpcEndpoint,
  GatewayVpcEndpointAwsService,
  InterfaceVpcEndpoint,
  InterfaceVpcEndpointAwsService,
  type ISubnet,
  Subnet,
} from 'aws-cdk-lib/aws-ec2'
import type { Construct } from 'constructs'
import type { OutboxDestination } from '../props/destination.js'
import { warn } from '../shared/warnings.js'
import { HandlerFunction } from './handler-function.js'
import type { OutboxNetwork } from './network.js'

/**
 * Why the functions call each AWS service. Lambda delivers logs, metrics and traces, and KMS is never called directly.
 */
const purposes = {
  events: 'event buses',
  eventsv2: 'Custom Event Buses',
  lambda: 'invocations between functions',
  'rds-data': 'the Data API',
  s3: "the migration's reply to CloudFormation",
  scheduler: 'wake-ups',
  secretsmanager: 'credentials and settings',
  sns: 'topics',
  sqs: 'queues',
} as const

type Service = keyof typeof purposes

const HTTPS_PORT = 443
const migrationServices: ReadonlySet<Service> = new Set(['rds-data', 's3', 'secretsmanager'])

/** Returns the AWS services that the functions call from inside the VPC. */
function listRequiredServices(outbox: Construct, network: OutboxNetwork): readonly Service[] {
  const functions = outbox.node.children.filter((child) => child instanceof HandlerFunction)
  const functionsInVpc = functions.filter(({ handler }) => network.contains(handler))
  return (Object.keys(purposes) as Service[]).filter((service) =>
    functionsInVpc.some((handler) => handler.calls(service)),
  )
}

/** Creates the required VPC endpoints and allows only the functions to connect to them. */
export function createEndpoints(outbox: Construct, network: OutboxNetwork): void {
  const { vpc } = network
  const subnets = { subnets: [...network.subnets] }

  for (const name of listRequiredServices(outbox, network)) {
    const id = `Endpoint-${name}`
    if (name === 's3') {
      new GatewayVpcEndpoint(network, id, { vpc, subnets: [subnets], service: GatewayVpcEndpointAwsService.S3 })
    } else {
      const service = new InterfaceVpcEndpointAwsService(name)
      network.allowTo(
        new InterfaceVpcEndpoint(network, id, { vpc, subnets, service, open: false }).connections,
        HTTPS_PORT,
      )
    }
  }
}

/**
 * Reports missing endpoints and routes for subnets without NAT, and makes the migration depend on the endpoints it
 * uses. Runs during synthesis, after the app has declared all routes and endpoints.
 */
export function checkEndpoints(
  outbox: Construct,
  network: OutboxNetwork,
  destinations: ReadonlyMap<string, OutboxDestination>,
): void {
  if (network.isPendingLookup) {
    return
  }

  const constructs = outbox.node.root.node.findAll()
  const routes = constructs.filter((construct) => CfnRoute.isCfnRoute(construct))
  const endpoints = constructs
    .filter((construct) => CfnVPCEndpoint.isCfnVPCEndpoint(construct))
    .filter(({ vpcId }) => vpcId === network.vpc.vpcId)
  const subnetsWithoutNat = network.subnets.filter((subnet) => !routes.some((route) => isDefaultRoute(route, subnet)))

  const missingEndpoints: string[] = []
  for (const service of listRequiredServices(outbox, network)) {
    const serviceEndpoints = endpoints.filter((endpoint) => isEndpointForService(endpoint, service))
    if (migrationServices.has(service)) {
      network.ready.add(...serviceEndpoints.filter((endpoint) => Stack.of(endpoint) === Stack.of(outbox)))
    }
    if (!subnetsWithoutNat.every((subnet) => serviceEndpoints.some((endpoint) => servesSubnet(endpoint, subnet)))) {
      missingEndpoints.push(`${service} (${purposes[service]})`)
    }
  }

  const remoteDestinations = network.contains('relay')
    ? [...destinations].filter(([, destination]) => isRemote(destination))
    : []
  const requirements = remoteDestinations.map(([name]) => `a route to destinations.${name}`)
  if (missingEndpoints.length > 0) {
    requirements.unshift(`VPC endpoints for ${missingEndpoints.join(', ')}`)
  }
  if (subnetsWithoutNat.length === 0 || requirements.length === 0) {
    return
  }

  const advice = `they need ${requirements.join(', and ')}. See docs/guide/vpc.md`
  // The routes of an imported subnet are unknown, unless it is imported as isolated.
  const isCertain = subnetsWithoutNat.some(
    (subnet) => Subnet.isVpcSubnet(subnet) || network.vpc.isolatedSubnets.includes(subnet),
  )
  if (isCertain) {
    warn(outbox, 'subnetsWithoutNat', `The functions' subnets have no NAT gateway, so ${advice}`)
  } else {
    Annotations.of(outbox).addInfo(`If the functions' subnets have no NAT gateway, ${advice}`)
  }
}

/** Returns whether a destination is neither an AWS service nor known to be in the VPC. */
function isRemote({ settings, network }: OutboxDestination): boolean {
  return network === undefined && ('url' in settings || 'bootstrapServers' in settings)
}

function isDefaultRoute(route: CfnRoute, subnet: ISubnet): boolean {
  return route.destinationCidrBlock === '0.0.0.0/0' && route.routeTableId === subnet.routeTable.routeTableId
}

/** Resolves the service name because it's usually a token or contains a region token. */
function isEndpointForService(endpoint: CfnVPCEndpoint, service: Service): boolean {
  return JSON.stringify(Stack.of(endpoint).resolve(endpoint.serviceName ?? '')).includes(`.${service}"`)
}

/** The functions use the services' public host names, so an interface endpoint needs private DNS. */
function servesSubnet({ privateDnsEnabled, routeTableIds = [] }: CfnVPCEndpoint, subnet: ISubnet): boolean {
  return privateDnsEnabled === true || routeTableIds.includes(subnet.routeTable.routeTableId)
}
