import { EventBridgeClient } from '@aws-sdk/client-eventbridge'
import { SNSClient } from '@aws-sdk/client-sns'
import { GetQueueUrlCommand, ReceiveMessageCommand, SQSClient, type Message } from '@aws-sdk/client-sqs'
import { createSecretsManager } from '../../../src/local/secrets/secrets-manager.js'
import type { LocalService } from '../../../src/local/shared/service.js'
import { startServices, type Services } from '../../../src/local/setup/services.js'

/** Local SQS, SNS and EventBridge services, with standard SDK clients for their endpoint. */
export interface TestServices extends Services {
  readonly sqsClient: SQSClient
  readonly snsClient: SNSClient
  readonly eventsClient: EventBridgeClient
  /** Function invocations by rules and clients, in order. Every function name exists except `nobody`. */
  readonly invoked: { readonly name: string; readonly event: unknown }[]
  /** Creates a queue and returns its URL. */
  queue(name: string): Promise<string>
  /** Creates a bus and returns the URL of a queue that receives all its events. */
  bus(name: string): Promise<string>
}

const noDatabase: LocalService = {
  handle: () => Promise.resolve({ status: 501, headers: {}, body: '' }),
  stop: () => Promise.resolve(),
}

/** Returns SDK client options with retries disabled so that tests see every response. */
export function sdkOptions(endpoint: string) {
  return { endpoint, region: 'us-east-1', credentials: { accessKeyId: 'any', secretAccessKey: 'any' }, maxAttempts: 1 }
}

export async function startTestServices(dataApi: LocalService = noDatabase): Promise<TestServices> {
  const invoked: { readonly name: string; readonly event: unknown }[] = []
  const services = await startServices({
    port: 0,
    dataApi,
    secretsManager: createSecretsManager({ rotate: () => Promise.resolve(), log: () => undefined }),
    control: () => Promise.resolve({ status: 404, headers: {}, body: '' }),
    resourceOf: (name) => (name === 'fifo' ? 'fifo.fifo' : name),
    invokeFunction: (name, event) => {
      if (name === 'nobody') {
        return 'missing'
      }
      invoked.push({ name, event })
      return 'begun'
    },
    log: () => undefined,
  })

  const options = sdkOptions(services.endpoint.url)
  const sqsClient = new SQSClient(options)
  const clients = [sqsClient, new SNSClient(options), new EventBridgeClient(options)] as const
  const queue = async (name: string) => {
    await services.sqs.createQueue(name)
    return (await sqsClient.send(new GetQueueUrlCommand({ QueueName: name }))).QueueUrl!
  }

  return {
    ...services,
    invoked,
    sqsClient,
    snsClient: clients[1],
    eventsClient: clients[2],
    queue,
    async bus(name) {
      const url = await queue(`${name}-target`)
      services.eventBridge.createBus(name, `arn:aws:sqs:us-east-1:000000000000:${name}-target`)
      return url
    },
    async stop() {
      clients.forEach((client) => client.destroy())
      await services.stop()
    },
  }
}

/** Receives up to 10 messages, waiting up to `waitSeconds` for the first. */
export async function receiveQueueMessages(
  client: SQSClient,
  queueUrl: string,
  waitSeconds = 0,
): Promise<readonly Message[]> {
  const { Messages = [] } = await client.send(
    new ReceiveMessageCommand({
      QueueUrl: queueUrl,
      MaxNumberOfMessages: 10,
      WaitTimeSeconds: waitSeconds,
      MessageAttributeNames: ['All'],
      MessageSystemAttributeNames: ['All'],
    }),
  )
  return Messages
}

/** Receives up to 10 messages without waiting and returns their bodies. */
export async function receiveMessageBodies(client: SQSClient, queueUrl: string): Promise<readonly string[]> {
  return (await receiveQueueMessages(client, queueUrl)).map(({ Body }) => Body!)
}
