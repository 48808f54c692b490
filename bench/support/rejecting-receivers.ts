import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../scripts/support/cleanup.js'
import { pickFreePort, listen } from '../../scripts/support/ports.js'
import { loadClient } from '../../src/destinations/kafka/client.js'
import type { DestinationConfig } from '../../src/destinations/kinds.js'
import type { LocalStack } from '../../src/local/stack.js'
import { startKafka, type KafkaOptions } from '../../test/support/destinations/kafka.js'
import { startRabbitmq } from '../../test/support/destinations/rabbitmq.js'
import { sqsTarget } from '../../test/rigs/chaos/fan-out/targets.js'

/** The payloads of the events that a receiver may reject contain this text. */
export const UNWANTED = 'unwanted'
/** Long enough for the controller to fence a broker, which happens after 9 s without a heartbeat. */
const FENCING_MS = 12_000

/** A destination server that can reject some of its traffic. */
export interface RejectingReceiver {
  /** How its unwanted events differ from the others. */
  readonly rejectsBy: string
  /** Returns the type and the ordering key of event number `n`. */
  label(n: number, isUnwanted: boolean): { readonly type: string; readonly key: string }
  /** Returns a destination that rejects the unwanted events, or one that accepts them. */
  open(mode: 'rejects' | 'accepts'): DestinationConfig
  /** Returns the bodies of the messages that a consumer would get from the destination that rejects. */
  read(): Promise<readonly string[]>
}

const labelWithSameType: RejectingReceiver['label'] = (n) => ({ type: 'OrderCreated', key: `key-${n}` })

/** Rejects events with HTTP 500. */
export async function startWebhookReceiver(tools: RunTools): Promise<RejectingReceiver> {
  const bodies: string[] = []
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    text(request).then(
      (body) => {
        const isRejected = request.url === '/rejects' && body.includes(UNWANTED)
        if (request.url === '/rejects' && !isRejected) {
          bodies.push(body)
        }
        response.writeHead(isRejected ? 500 : 204).end()
      },
      () => response.destroy(),
    )
  })

  const url = await listen(server, tools)
  return {
    rejectsBy: 'payload',
    label: labelWithSameType,
    open: (mode) => ({ type: 'webhook', url: `${url}/${mode}` }),
    read: () => Promise.resolve(bodies),
  }
}

/** Rejects individual batch entries with InternalError. */
export function createSqsReceiver(stack: LocalStack): RejectingReceiver {
  const target = sqsTarget(stack)
  return {
    rejectsBy: 'payload',
    label: labelWithSameType,
    open(mode) {
      const rule = { service: 'sqs', match: UNWANTED, fault: { kind: 'entry-error', code: 'InternalError' } } as const
      stack.faults.set({ rules: mode === 'rejects' ? [rule] : [] })
      return target.config
    },
    read: () => target.read(),
  }
}

/**
 * Uses a full queue to nack one routing key. The consumer's queue is bound to all keys, so it receives a copy on every
 * attempt.
 */
export async function startRabbitmqReceiver(tools: RunTools): Promise<RejectingReceiver> {
  const rabbitmq = await startRabbitmq()
  tools.atEnd(() => rabbitmq.stop())

  for (const name of ['rejects', 'accepts']) {
    await rabbitmq.declare(name)
  }
  await rabbitmq.withChannel(async (channel) => {
    await channel.assertQueue('full', {
      durable: true,
      arguments: { 'x-max-length': 0, 'x-overflow': 'reject-publish' },
    })
    await channel.bindQueue('full', 'rejects', 'InvoiceImported')
  })

  return {
    rejectsBy: 'routing key',
    label: (n, isUnwanted) => ({ type: isUnwanted ? 'InvoiceImported' : 'OrderCreated', key: `key-${n}` }),
    open: (mode) => ({ type: 'rabbitmq', url: rabbitmq.url, exchange: mode }),
    read: async () => (await rabbitmq.takeAll('rejects')).map(({ content }) => content.toString()),
  }
}

/** The second of two partitions has no leader, because its only broker has been killed. */
export async function startKafkaReceiver(tools: RunTools): Promise<RejectingReceiver> {
  const [firstOptions, secondOptions] = await buildBrokerOptions()
  const first = await startKafka(firstOptions)
  tools.atEnd(() => first.stop())
  const second = await startKafka(secondOptions)
  tools.atEnd(() => second.stop())

  await first.createTopic('accepts', { replicas: [[1], [1]] })
  await first.createTopic('rejects', { replicas: [[1], [2]] })
  await second.kill()
  await pause(FENCING_MS)

  const { compatibilityPartitioner } = await loadClient()
  return {
    rejectsBy: 'partition',
    label(n, isUnwanted) {
      for (let variant = 0; ; variant++) {
        const key = `key-${n}-${variant}`
        const partition = compatibilityPartitioner({ topic: 'rejects' }, Buffer.from(key)) % 2
        if (partition === (isUnwanted ? 1 : 0)) {
          return { type: 'OrderCreated', key }
        }
      }
    },
    open: (mode) => ({ type: 'kafka', bootstrapServers: first.bootstrapServers, topic: mode }),
    read: async () => (await first.read('rejects', [0])).map(({ value }) => value),
  }
}

/** The first broker is also the cluster's controller. */
async function buildBrokerOptions(): Promise<readonly [KafkaOptions, KafkaOptions]> {
  const [controllerPort, secondPort] = [await pickFreePort(), await pickFreePort()]
  const voters = { 'controller.quorum.voters': `1@127.0.0.1:${controllerPort}` }
  const listener = `PLAINTEXT://127.0.0.1:${secondPort}`
  const brokerOnly = {
    'process.roles': 'broker',
    'node.id': '2',
    listeners: listener,
    'advertised.listeners': listener,
  }

  return [
    { listeners: { CONTROLLER: { protocol: 'PLAINTEXT', port: controllerPort } }, properties: voters },
    // Specifying a user list, even an empty one, makes Kafka's tool format the storage with this node's ID.
    { scram: [], properties: { ...voters, ...brokerOnly } },
  ]
}
