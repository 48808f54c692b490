import { connect } from 'amqplib'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { waitFor } from '../../../../scripts/support/poll.js'
import { type Rabbitmq, startErlang, startRabbitmqNode } from '../../../support/destinations/rabbitmq.js'
import { startTcpProxy, type TcpProxy } from '../../../support/network/tcp-proxy.js'
import type { Destination } from '../scenario.js'
import { CLUSTER_POLL } from './outage.js'

const NODE_NAMES = ['outbox1@localhost', 'outbox2@localhost', 'outbox3@localhost'] as const
const EXCHANGE = 'orders'
const QUORUM_QUEUE = 'stock'
const CLASSIC_QUEUE = 'audit'
/** The name of the quorum queue's Raft process on each node. */
const RAFT_NAME = `'%2F_${QUORUM_QUEUE}'`

/** The writers' event type, which is routed to the quorum queue. */
const REPLICATED_EVENT_TYPE = 'Moved'
/** This event type is routed to a classic queue on the third node, so it doesn't need a majority. */
export const OTHER_EVENT_TYPE = 'Audited'

/** Three nodes behind a load balancer, and a quorum queue with a member on each node. */
export interface RabbitmqCluster {
  /** The third node must stay up because the consumer is connected to it. */
  readonly nodes: readonly [Rabbitmq, Rabbitmq, Rabbitmq]
  /** The relays connect through this proxy, which initially forwards to the first node. */
  readonly loadBalancer: TcpProxy
  readonly destination: Destination
  /** Makes a node the quorum queue's leader. */
  moveLeaderTo(node: Rabbitmq): Promise<void>
}

export async function startRabbitmqCluster(tools: RunTools): Promise<RabbitmqCluster> {
  const nodes = await startNodes(tools)
  const [first, , survivor] = nodes
  await declareQueues(survivor)

  const loadBalancer = await startTcpProxy(first.port)
  tools.atEnd(() => loadBalancer.stop())

  const config = { type: 'rabbitmq', url: loadBalancer.url(first.url), exchange: EXCHANGE } as const
  return { nodes, loadBalancer, destination: { config, receive: await consume(survivor, tools) }, moveLeaderTo }
}

async function startNodes(tools: RunTools): Promise<RabbitmqCluster['nodes']> {
  const erlang = await startErlang()
  tools.atEnd(() => erlang.stop())

  const config = [
    'cluster_formation.peer_discovery_backend = classic_config',
    ...NODE_NAMES.map((name, index) => `cluster_formation.classic_config.nodes.${index + 1} = ${name}`),
  ]
  const startNode = async (name: string): Promise<Rabbitmq> => {
    const node = await startRabbitmqNode(erlang, name, { config })
    tools.atEnd(() => node.stop())
    return node
  }
  return Promise.all([startNode(NODE_NAMES[0]), startNode(NODE_NAMES[1]), startNode(NODE_NAMES[2])])
}

async function declareQueues(node: Rabbitmq): Promise<void> {
  await node.withChannel(async (channel) => {
    await channel.assertExchange(EXCHANGE, 'topic')
    await channel.assertQueue(QUORUM_QUEUE, { arguments: { 'x-queue-type': 'quorum' } })
    await channel.bindQueue(QUORUM_QUEUE, EXCHANGE, REPLICATED_EVENT_TYPE)
    await channel.assertQueue(CLASSIC_QUEUE)
    await channel.bindQueue(CLASSIC_QUEUE, EXCHANGE, OTHER_EVENT_TYPE)
  })

  await waitFor('the quorum queue has a member on every node', CLUSTER_POLL, async () => {
    const members = await node.evaluate(`ra:members({${RAFT_NAME}, node()})`)
    return NODE_NAMES.every((name) => members.includes(name))
  })
}

async function moveLeaderTo(node: Rabbitmq): Promise<void> {
  const member = `{${RAFT_NAME}, node()}`
  await waitFor(`${node.nodeName} leads the quorum queue`, CLUSTER_POLL, async () => {
    const result = await node.evaluate(`ra:transfer_leadership(${member}, ${member})`)
    return result.includes('already_leader')
  })
}

/** Subscribes to both queues. Each has its own channel because a queue without a majority can block a channel. */
async function consume(node: Rabbitmq, tools: RunTools): Promise<Destination['receive']> {
  const bodies: string[] = []
  let failure: Error | undefined

  const connection = await connect(node.url, { noDelay: true })
  connection.on('error', (error: Error) => (failure = error))
  // A node without a majority might not respond, but the connection also ends when the node stops.
  tools.atEnd(() => Promise.resolve(void connection.close().catch(() => undefined)))

  for (const queue of [QUORUM_QUEUE, CLASSIC_QUEUE]) {
    const channel = await connection.createChannel()
    channel.on('error', (error: Error) => (failure = error))
    await channel.consume(queue, (message) => {
      if (message === null) {
        failure = new Error(`the broker canceled the consumer of ${queue}`)
        return
      }
      bodies.push(message.content.toString())
      channel.ack(message)
    })
  }

  return () =>
    failure === undefined || bodies.length > 0 ? Promise.resolve(bodies.splice(0)) : Promise.reject(failure)
}
