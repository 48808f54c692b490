import { createServer } from 'node:http'
import { ListEventBusesCommand } from '@aws-sdk/client-eventbridge'
import { ListTopicsCommand } from '@aws-sdk/client-sns'
import { ListQueuesCommand } from '@aws-sdk/client-sqs'
import { expect, it, onTestFinished } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { createEventBridgeClient } from '../../../src/destinations/eventbridge/connect.js'
import { createSnsClient } from '../../../src/destinations/sns/connect.js'
import { createSqsClient } from '../../../src/destinations/sqs/connect.js'

const settings = { requestTimeoutMs: 200 }
const buildClientOptions = (endpoint: string) => ({
  endpoint,
  region: 'us-east-1',
  credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
})

it.each<[string, (endpoint: string) => Promise<unknown>]>([
  [
    'EventBridge',
    (endpoint) => createEventBridgeClient(settings, buildClientOptions(endpoint)).send(new ListEventBusesCommand({})),
  ],
  ['SNS', (endpoint) => createSnsClient(settings, buildClientOptions(endpoint)).send(new ListTopicsCommand({}))],
  ['SQS', (endpoint) => createSqsClient(settings, buildClientOptions(endpoint)).send(new ListQueuesCommand({}))],
])('the %s client times out if a response body never ends', async (_name, call) => {
  // Keep the socket active so that the SDK's own socket timeout doesn't end the request.
  const server = createServer((_request, response) => {
    const timer = setInterval(() => response.write(' '), 10)
    response.once('close', () => clearInterval(timer))
  })
  const port = await listenLocally(server)
  onTestFinished(() => server.close().closeAllConnections())

  await expect(call(`http://127.0.0.1:${port}`)).rejects.toMatchObject({
    name: 'TimeoutError',
  })
})
