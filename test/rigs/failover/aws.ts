import { DeleteMessageBatchCommand, type SQSClient } from '@aws-sdk/client-sqs'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { createDataApiDatabase } from '../../../src/client/drivers/data-api.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import type { DataApiDatabase } from '../../../src/db/data-api/database.js'
import { queueArn } from '../../../src/local/config/resources.js'
import { createDataApi } from '../../../src/local/data-api/data-api.js'
import { loginSecretArn, RESOURCE_ARN } from '../../../src/local/setup/database.js'
import { receiveQueueMessages, sdkOptions, startTestServices } from '../../support/local-stack/local-services.js'
import type { Database } from './database.js'
import { RELAY_LOGIN } from './relays.js'
import type { Destination } from './scenario.js'

export interface LocalAws {
  readonly endpoint: string
  /** The service's database, through the Data API. */
  readonly dataApi: DataApiDatabase
  readonly queue: Destination
}

/** A standard queue passes duplicates on to the inbox, and the local one returns its messages in order. */
const QUEUE_NAME = 'queue'
/** With this delay, some events are nearly always in flight when a fault begins. */
const SEND_LATENCY_MS = 100

/** Starts the local SQS, and a local Data API that connects to the database's endpoint. */
export async function startLocalAws(database: Database, tools: RunTools): Promise<LocalAws> {
  const { engine, superuser } = database.primary
  const secrets = {
    [loginSecretArn('owner')]: JSON.stringify({ username: superuser.user, password: superuser.password }),
    [loginSecretArn('relay')]: JSON.stringify(RELAY_LOGIN),
  }
  const dataApiService = createDataApi({
    server: { engine, host: '127.0.0.1', port: database.endpoint.port },
    resourceArn: RESOURCE_ARN,
    readSecret: (arn) => Promise.resolve(secrets[arn]),
  })
  tools.atEnd(() => dataApiService.stop())

  const services = await startTestServices(dataApiService)
  tools.atEnd(() => services.stop())
  const queueUrl = await services.queue(QUEUE_NAME)
  const slowSend = {
    service: 'sqs',
    operation: 'SendMessageBatch',
    fault: { kind: 'latency', ms: SEND_LATENCY_MS },
  } as const
  services.faults.set({ rules: [slowSend] })

  const endpoint = services.endpoint.url
  return {
    endpoint,
    dataApi: createDataApiDatabase({
      client: createRdsDataClient(sdkOptions(endpoint)),
      resourceArn: RESOURCE_ARN,
      secretArn: loginSecretArn('owner'),
      database: database.primary.databases('outbox').service,
    }),
    queue: {
      config: { type: 'sqs', queueArn: queueArn(QUEUE_NAME) },
      receive: () => takeMessages(services.sqsClient, queueUrl),
    },
  }
}

async function takeMessages(client: SQSClient, queueUrl: string): Promise<readonly string[]> {
  const messages = await receiveQueueMessages(client, queueUrl, 1)
  if (messages.length > 0) {
    const entries = messages.map(({ ReceiptHandle }, index) => ({ Id: String(index), ReceiptHandle }))
    await client.send(new DeleteMessageBatchCommand({ QueueUrl: queueUrl, Entries: entries }))
  }
  return messages.map(({ Body = '' }) => Body)
}
