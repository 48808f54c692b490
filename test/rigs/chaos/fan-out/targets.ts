import { DeleteMessageBatchCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { listenLocally } from '../../../../scripts/support/ports.js'
import type { DestinationConfig } from '../../../../src/destinations/kinds.js'
import { queueArn } from '../../../../src/local/config/resources.js'
import type { LocalStack } from '../../../../src/local/stack.js'
import { startKafka } from '../../../support/destinations/kafka.js'
import { startRabbitmq } from '../../../support/destinations/rabbitmq.js'
import { startTcpProxy } from '../../../support/network/tcp-proxy.js'

/** The server behind one destination. */
export interface Target {
  readonly config: DestinationConfig
  kill(): Promise<void> | void
  restart(): Promise<void> | void
  freeze(): void
  thaw(): void
  /** Returns all message bodies, in arrival order within each key. */
  read(): Promise<readonly string[]>
}

export async function kafkaTarget(tools: RunTools): Promise<Target> {
  const kafka = await startKafka()
  tools.atEnd(() => kafka.stop())
  await kafka.createTopic('events')
  return {
    ...kafka,
    config: { type: 'kafka', bootstrapServers: kafka.bootstrapServers, topic: 'events' },
    read: async () => (await kafka.read('events')).map(({ value }) => value),
  }
}

export async function rabbitmqTarget(tools: RunTools): Promise<Target> {
  const rabbitmq = await startRabbitmq()
  tools.atEnd(() => rabbitmq.stop())
  await rabbitmq.declare('events')
  return {
    ...rabbitmq,
    config: { type: 'rabbitmq', url: rabbitmq.url, exchange: 'events' },
    read: async () => (await rabbitmq.takeAll('events')).map(({ content }) => content.toString()),
  }
}

/** The receiver runs in this process, so a proxy in front of it simulates its outages. */
export async function webhookTarget(tools: RunTools): Promise<Target> {
  const bodies: string[] = []
  const server = createServer((request, response) => {
    text(request).then(
      (body) => {
        bodies.push(body)
        response.writeHead(204).end()
      },
      () => response.destroy(),
    )
  })

  const port = await listenLocally(server)
  const proxy = await startTcpProxy(port)
  tools.atEnd(() => proxy.stop().then(() => server.close()))
  return {
    config: { type: 'webhook', url: `http://127.0.0.1:${proxy.port}/events` },
    kill: () => proxy.refuse(),
    restart: () => proxy.restore(),
    freeze: () => proxy.hang(),
    thaw: () => proxy.restore(),
    read: () => Promise.resolve(bodies),
  }
}

/** The local queue keeps its messages in memory and in order, so injected faults simulate its outages. */
export function sqsTarget({ description, faults }: LocalStack): Target {
  const { endpoint, region, queues } = description
  const QueueUrl = queues['queue']
  return {
    config: { type: 'sqs', queueArn: queueArn('queue') },
    kill: () => faults.set({ rules: [{ service: 'sqs', fault: { kind: 'reset' } }] }),
    restart: () => faults.clear(),
    freeze: () => faults.set({ rules: [{ service: 'sqs', fault: { kind: 'latency', ms: 20_000 } }] }),
    thaw: () => faults.clear(),
    async read() {
      const credentials = { accessKeyId: 'local', secretAccessKey: 'local' }
      const client = new SQSClient({ endpoint, region, credentials, useQueueUrlAsEndpoint: false, md5: false })
      const bodies: string[] = []
      for (;;) {
        const { Messages: messages = [] } = await client.send(
          new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10 }),
        )
        if (messages.length === 0) {
          break
        }

        bodies.push(...messages.map(({ Body = '' }) => Body))
        const Entries = messages.map(({ ReceiptHandle }, index) => ({ Id: String(index), ReceiptHandle }))
        await client.send(new DeleteMessageBatchCommand({ QueueUrl, Entries }))
      }
      client.destroy()
      return bodies
    },
  }
}
