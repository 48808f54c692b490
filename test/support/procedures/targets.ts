// Creates the resources behind the shop's destinations, and their consumers.
import { EventBridge } from '@aws-sdk/client-eventbridge'
import { SNS } from '@aws-sdk/client-sns'
import { DeleteQueueCommand } from '@aws-sdk/client-sqs'
import { onTestFinished, vi } from 'vitest'
import { fromSqs } from '../../../src/client/inbox/sqs-record.js'
import { queueArn } from '../../../src/local/config/resources.js'
import type { ReceivedMessage } from '../../../src/local/sqs/sqs.js'
import { startWebhookEndpoint } from '../destinations/webhook-endpoint.js'
import { sdkOptions, startTestServices } from '../local-stack/local-services.js'
import { Consumer, type ShopMessage } from './consumer.js'
import type { ShopDatabase } from './database.js'

export type Targets = Awaited<ReturnType<typeof startTargets>>

type Read = (message: ReceivedMessage) => ShopMessage

/** Starts the targets and stops them after the test. */
export async function startTargets(database: ShopDatabase) {
  const services = await startTestServices()
  const eventBridge = new EventBridge(sdkOptions(services.endpoint.url))
  const sns = new SNS(sdkOptions(services.endpoint.url))
  const aws = { AWS_ENDPOINT_URL: services.endpoint.url, AWS_ACCESS_KEY_ID: 'any', AWS_SECRET_ACCESS_KEY: 'any' }
  for (const [name, value] of Object.entries(aws)) {
    vi.stubEnv(name, value)
  }
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    eventBridge.destroy()
    sns.destroy()
    await services.stop()
  })

  const consumers: Record<string, Consumer> = {}
  const getQueueName = (name: string) => `${name}-consumer${consumers[name]!.keepsOrder ? '.fifo' : ''}`
  /** Overrides each webhook's response status, which defaults to 204. */
  const answers: Record<string, (message: ShopMessage) => number> = {}
  const topicArn = await services.sns.createTopic('ordered.fifo')

  /** The queue as a destination. */
  const destinationOf = (name: string) => ({ type: 'sqs', queueArn: queueArn(getQueueName(name)) })
  const createQueue = (name: string) => services.queue(getQueueName(name))

  async function addQueue(name: string, order: 'fifo' | 'standard', source: string, read: Read = fromSqs) {
    consumers[name] = new Consumer(name, order === 'fifo', database, async () =>
      (await services.sqs.take(getQueueName(name))).map(read),
    )
    consumers[name].sources.add(source)
    await createQueue(name)
  }

  async function addRule(name: string, bus: string) {
    await eventBridge.putRule({ EventBusName: bus, Name: name, EventPattern: '{"source":["shop"]}' })
    await eventBridge.putTargets({
      EventBusName: bus,
      Rule: name,
      Targets: [{ Id: name, Arn: queueArn(getQueueName(name)) }],
    })
    consumers[name]!.sources.add(bus)
  }

  return {
    consumers,
    answers,
    destinationOf,
    createQueue,
    addRule,
    topic: { type: 'sns', topicArn },
    deleteQueue: async (name: string) =>
      services.sqsClient.send(new DeleteQueueCommand({ QueueUrl: await createQueue(name) })),
    disableRule: (name: string, bus: string) =>
      eventBridge.putRule({ EventBusName: bus, Name: name, EventPattern: '{"source":["nobody"]}' }),

    /** Limits a subscriber of `bus` or `ordered` to these types, as the `events` prop of `ConsumerQueue` does. */
    async setEvents(name: string, types: readonly string[]) {
      if (consumers[name]!.sources.has('bus')) {
        const EventPattern = JSON.stringify({ 'detail-type': types })
        await eventBridge.putRule({ EventBusName: 'bus', Name: name, EventPattern })
        return
      }

      const { Subscriptions = [] } = await sns.listSubscriptionsByTopic({ TopicArn: topicArn })
      const subscription = Subscriptions.find(({ Endpoint }) => Endpoint === queueArn(getQueueName(name)))
      await sns.setSubscriptionAttributes({
        SubscriptionArn: subscription!.SubscriptionArn,
        AttributeName: 'FilterPolicy',
        AttributeValue: JSON.stringify({ eventType: types }),
      })
    },

    bus: async (Name: string) => ({
      type: 'eventbridge',
      eventBusArn: (await eventBridge.createEventBus({ Name })).EventBusArn,
    }),

    async fifoQueue(name: string) {
      await addQueue(name, 'fifo', name)
      return destinationOf(name)
    },

    /** Creates a FIFO queue with a legacy consumer that treats each body as the payload and has no inbox. */
    async rawQueue(name: string) {
      await addQueue(name, 'fifo', name, ({ MessageId, Body }) => ({
        id: MessageId,
        data: JSON.parse(Body) as ShopMessage['data'],
      }))
      consumers[name]!.hasInbox = false
      return { ...destinationOf(name), format: 'raw' }
    },

    async webhook(name: string) {
      const accepted: ShopMessage[] = []
      consumers[name] = new Consumer(name, true, database, () => Promise.resolve(accepted.splice(0)))
      consumers[name].sources.add(name)
      const endpoint = await startWebhookEndpoint()
      endpoint.respond = (response, { body }) => {
        const message = JSON.parse(body) as ShopMessage
        const status = answers[name]?.(message) ?? 204
        if (status === 204) {
          accepted.push(message)
        }
        response.writeHead(status).end()
      }
      return { type: 'webhook', url: endpoint.url }
    },

    /** Creates a queue without a consumer. */
    async plainQueue(name: string) {
      await services.queue(name)
      return {
        destination: { type: 'sqs', queueArn: queueArn(name) },
        take: async (): Promise<ShopMessage[]> => (await services.sqs.take(name)).map((message) => fromSqs(message)),
      }
    },

    async subscribeToBus(name: string) {
      await addQueue(name, 'standard', 'bus')
      await addRule(name, 'bus')
    },

    async subscribeToTopic(name: string) {
      await addQueue(name, 'fifo', 'ordered')
      await services.sns.subscribe(topicArn, queueArn(getQueueName(name)))
    },
  }
}
