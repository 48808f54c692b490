import {
  CreateEventBusCommand,
  EventBridgeClient,
  PutRuleCommand,
  PutTargetsCommand,
} from '@aws-sdk/client-eventbridge'
import { CreateTopicCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns'
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs'
import { startEndpoint } from '../../../src/local/endpoint/endpoint.js'
import { Faults } from '../../../src/local/faults/faults.js'
import { createGateway } from '../../../src/local/endpoint/gateway.js'
import type { LocalService } from '../../../src/local/shared/service.js'
import { sdkOptions, startTestServices, type TestServices } from '../local-stack/local-services.js'

/** The AWS services that a publisher needs, provided by the local stack or a third-party emulator. */
export type DestinationServices = Pick<
  TestServices,
  'faults' | 'sqsClient' | 'snsClient' | 'eventsClient' | 'queue' | 'bus' | 'stop'
> & {
  readonly endpoint: { readonly url: string }
  readonly sqs: Pick<TestServices['sqs'], 'createQueue'>
  readonly sns: Pick<TestServices['sns'], 'createTopic' | 'subscribe'>
}

export type ProviderName = 'the local stack' | 'MiniStack' | 'LocalStack' | 'another endpoint'

export interface Provider {
  readonly name: ProviderName
  /** If undefined, each suite starts the local stack's services. */
  readonly endpoint?: string
  /** How long to wait for late messages. The local stack needs no wait because it delivers before responding. */
  readonly settleSeconds: number
}

/** Identifies the SQS, SNS and EventBridge provider at `OUTBOX_TEST_AWS_ENDPOINT`. Defaults to the local stack. */
export async function findProvider(): Promise<Provider> {
  const endpoint = process.env['OUTBOX_TEST_AWS_ENDPOINT']
  if (endpoint === undefined) {
    return { name: 'the local stack', settleSeconds: 0 }
  }
  const isAvailable = async (path: string) => (await fetch(endpoint + path).catch(() => undefined))?.ok === true
  // Check MiniStack first because it also serves LocalStack's path.
  const name = (await isAvailable('/_ministack/health'))
    ? 'MiniStack'
    : (await isAvailable('/_localstack/health'))
      ? 'LocalStack'
      : 'another endpoint'
  return { name, endpoint, settleSeconds: 1 }
}

/** Starts the services. Third-party endpoints are placed behind the local gateway to support fault injection. */
export async function startDestinationServices({ name, endpoint }: Provider): Promise<DestinationServices> {
  if (endpoint === undefined) {
    return startTestServices()
  }
  // Reset the emulator because every suite uses the same queue names.
  if (name === 'MiniStack') {
    await fetch(`${endpoint}/_ministack/reset`, { method: 'POST' })
  }

  const upstream = forwardTo(endpoint)
  const faults = new Faults((destination) => destination)
  const gateway = createGateway(
    {
      sqs: upstream,
      sns: upstream,
      events: upstream,
      'rds-data': upstream,
      secretsmanager: upstream,
      sts: upstream,
      lambda: upstream,
      scheduler: upstream,
    },
    faults,
  )
  const server = await startEndpoint(0, (request) => gateway.handle(request))

  const directOptions = sdkOptions(endpoint)
  const admin = [
    new SQSClient(directOptions),
    new SNSClient(directOptions),
    new EventBridgeClient(directOptions),
  ] as const
  const [sqs, sns, events] = admin
  const gatewayOptions = sdkOptions(server.url)
  const clients = [
    new SQSClient(gatewayOptions),
    new SNSClient(gatewayOptions),
    new EventBridgeClient(gatewayOptions),
  ] as const

  const buildQueueArn = (queue: string) => `arn:aws:sqs:us-east-1:000000000000:${queue}`
  const queue = async (queueName: string, attributes: Readonly<Record<string, string>> = {}) => {
    await sqs.send(new CreateQueueCommand({ QueueName: queueName, Attributes: { ...attributes } }))
    return `${server.url}/000000000000/${queueName}`
  }

  return {
    endpoint: server,
    faults,
    sqsClient: clients[0],
    snsClient: clients[1],
    eventsClient: clients[2],
    queue,
    async bus(busName) {
      const url = await queue(`${busName}-target`)
      const rule = { EventBusName: busName, Name: 'all' }
      await events.send(new CreateEventBusCommand({ Name: busName }))
      await events.send(new PutRuleCommand({ ...rule, EventPattern: '{"version":["0"]}' }))
      await events.send(
        new PutTargetsCommand({
          EventBusName: busName,
          Rule: 'all',
          Targets: [{ Id: 'queue', Arn: buildQueueArn(`${busName}-target`) }],
        }),
      )
      return url
    },
    sqs: {
      createQueue: async (queueName, attributes) => {
        await queue(queueName, attributes)
      },
    },
    sns: {
      async createTopic(topicName) {
        const Attributes = topicName.endsWith('.fifo') ? { FifoTopic: 'true' } : undefined
        return (await sns.send(new CreateTopicCommand({ Name: topicName, Attributes }))).TopicArn!
      },
      async subscribe(TopicArn, Endpoint) {
        const Attributes = { RawMessageDelivery: 'true' }
        await sns.send(new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint, Attributes }))
      },
    },
    async stop() {
      for (const client of [...admin, ...clients]) {
        client.destroy()
      }
      await server.stop()
    },
  }
}

function forwardTo(endpoint: string): LocalService {
  return {
    async handle({ method, path, headers, body }) {
      const { host: _host, connection: _connection, 'content-length': _length, expect: _expect, ...rest } = headers
      const response = await fetch(endpoint + path, {
        method,
        headers: rest,
        ...(body.length === 0 ? {} : { body: new Uint8Array(body) }),
      })
      const {
        'content-encoding': _encoding,
        'transfer-encoding': _transfer,
        'content-length': _size,
        ...responseHeaders
      } = Object.fromEntries(response.headers)
      return { status: response.status, headers: responseHeaders, body: Buffer.from(await response.arrayBuffer()) }
    },
    stop: () => Promise.resolve(),
  }
}
