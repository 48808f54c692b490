import { compatibilityPartitioner } from '@platformatic/kafka'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { waitFor } from '../../../../scripts/support/poll.js'
import { pickFreePort } from '../../../../scripts/support/ports.js'
import { kafkaTopics, type KafkaTopics, type PartitionState } from '../../../support/destinations/kafka-topics.js'
import { type KafkaServer, startKafkaServer } from '../../../support/destinations/kafka.js'
import type { Destination } from '../scenario.js'
import { startControllerGate } from './controller-gate.js'
import { CLUSTER_POLL } from './outage.js'

const TOPIC = 'orders'
const CONTROLLER_ID = 9
/** The replicas of each partition, starting with its preferred leader. */
const REPLICAS = [
  [3, 1, 2],
  [3, 2, 1],
  [1, 2, 3],
  [1, 3, 2],
  [2, 3, 1],
  [2, 1, 3],
]

export interface KafkaBroker extends KafkaServer, KafkaTopics {
  readonly id: number
  readonly address: string
}

/** A controller, three brokers and a topic with three replicas and `min.insync.replicas=2`. */
export interface KafkaCluster {
  /** The brokers in the order of `bootstrapServers`. The third must stay up because the consumer reads from it. */
  readonly brokers: readonly [KafkaBroker, KafkaBroker, KafkaBroker]
  readonly destination: Destination
  /** Cuts a broker off from the controller, and waits until the other brokers lead all partitions. */
  fence(broker: KafkaBroker): Promise<void>
  /** Reconnects a fenced broker to the controller. */
  unfence(broker: KafkaBroker): void
  waitForInSyncReplicas(count: number): Promise<void>
  /** Waits until all replicas are in sync and every broker leads two partitions. */
  waitUntilHealthy(): Promise<void>
  /** Returns an ordering key for a partition that `leader` leads according to the metadata of `source`. */
  findKeyLedBy(leader: KafkaBroker, source: KafkaBroker): Promise<string>
}

export async function startKafkaCluster(tools: RunTools): Promise<KafkaCluster> {
  const controllerPort = await pickFreePort()
  const gate = await startControllerGate(controllerPort, tools)
  const [, ...brokers] = await Promise.all([
    startController(controllerPort, gate.port, tools),
    startBroker(1, gate.port, tools),
    startBroker(2, gate.port, tools),
    startBroker(3, gate.port, tools),
  ])
  const [, , survivor] = brokers

  const waitForPartitions = async (
    description: string,
    isReady: (partition: PartitionState) => boolean,
  ): Promise<void> => {
    await waitFor(description, CLUSTER_POLL, async () => (await survivor.describePartitions(TOPIC)).every(isReady))
  }

  const cluster: KafkaCluster = {
    brokers,
    destination: {
      config: { type: 'kafka', topic: TOPIC, bootstrapServers: brokers.map(({ address }) => address).join() },
      receive: createReceiver(survivor),
    },
    async fence({ id }) {
      gate.isolate(id)
      await waitForPartitions(`broker ${id} is fenced`, ({ isrNodes }) => !isrNodes.includes(id))
    },
    unfence: ({ id }) => gate.reconnect(id),
    waitForInSyncReplicas: (count) =>
      waitForPartitions(`${count} replicas are in sync`, ({ isrNodes }) => isrNodes.length === count),
    waitUntilHealthy: () =>
      waitForPartitions(
        'the topic is healthy',
        ({ isrNodes, leaderId, replicaNodes }) => isrNodes.length === brokers.length && leaderId === replicaNodes[0],
      ),
    findKeyLedBy,
  }

  await survivor.createTopic(TOPIC, { replicas: REPLICAS, config: { 'min.insync.replicas': '2' } })
  await cluster.waitUntilHealthy()
  return cluster
}

async function startController(port: number, gatePort: number, tools: RunTools): Promise<void> {
  const controller = await startKafkaServer(CONTROLLER_ID, {
    ...buildQuorumProperties(gatePort),
    'process.roles': 'controller',
    listeners: `CONTROLLER://127.0.0.1:${port}`,
    'advertised.listeners': `CONTROLLER://127.0.0.1:${gatePort}`,
    // By default, a broker that returns has to wait up to five minutes to lead its partitions again.
    'leader.imbalance.check.interval.seconds': 5,
  })
  tools.atEnd(() => controller.stop())
}

async function startBroker(id: number, gatePort: number, tools: RunTools): Promise<KafkaBroker> {
  const port = await pickFreePort()
  const address = `127.0.0.1:${port}`
  const server = await startKafkaServer(id, {
    ...buildQuorumProperties(gatePort),
    'process.roles': 'broker',
    listeners: `PLAINTEXT://${address}`,
  })
  tools.atEnd(() => server.stop())
  return { ...server, ...kafkaTopics(port), id, address }
}

function buildQuorumProperties(gatePort: number): Record<string, string> {
  return {
    'controller.quorum.voters': `${CONTROLLER_ID}@127.0.0.1:${gatePort}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  }
}

/** Reads all partitions from one broker. Like a leader, a follower returns only committed records. */
function createReceiver(broker: KafkaBroker): Destination['receive'] {
  const offsets = new Map(REPLICAS.map((_, partition) => [partition, 0n]))
  return async () => {
    const records = await broker.poll(TOPIC, offsets)
    for (const { partition, offset } of records) {
      offsets.set(partition, BigInt(offset + 1))
    }
    return records.map(({ value }) => value)
  }
}

async function findKeyLedBy(leader: KafkaBroker, source: KafkaBroker): Promise<string> {
  const partitions = await source.describePartitions(TOPIC)
  const keys = Array.from({ length: 100 }, (_, index) => `key-${index + 1}`)
  const key = keys.find((candidate) => {
    const hash = compatibilityPartitioner({ topic: TOPIC }, Buffer.from(candidate))
    return partitions[hash % partitions.length]?.leaderId === leader.id
  })

  if (key === undefined) {
    throw new Error(`broker ${source.id} doesn't name broker ${leader.id} as the leader of any partition`)
  }
  return key
}
