import { createServer } from 'node:net'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { parsePartialConfig } from '../../../src/config/file/parse.js'
import { parseProcessConfig } from '../../../src/config/file/process-config.js'
import type { Publisher } from '../../../src/core/ports/index.js'
import type { Destination } from '../../../src/destinations/kinds.js'
import { createPublishers } from '../../../src/destinations/publishers.js'
import { readLocalConfig } from '../../../src/local/config/local-config.js'
import { planResources } from '../../../src/local/config/resources.js'
import { send } from '../../support/destinations/open-publisher.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

/** Long enough that no test reaches it. */
const RELAY_TIMEOUT_MS = 600_000
const pace = { requestTimeoutMs: 500, requestsInFlight: 2, maxPerSecond: 10 }

const buildConfigs = (port: number) => ({
  eventbridge: { type: 'eventbridge', eventBusArn: 'arn:aws:events:us-east-1:123456789012:event-bus/orders' },
  kafka: { type: 'kafka', bootstrapServers: `127.0.0.1:${port}`, topic: 'orders' },
  rabbitmq: { type: 'rabbitmq', url: `amqp://127.0.0.1:${port}`, exchange: 'orders' },
  sns: { type: 'sns', topicArn: 'arn:aws:sns:us-east-1:123456789012:orders' },
  sqs: { type: 'sqs', queueArn: 'arn:aws:sqs:us-east-1:123456789012:orders' },
  webhook: { type: 'webhook', url: `http://127.0.0.1:${port}/events` },
})
const types = Object.keys(buildConfigs(1)) as (keyof ReturnType<typeof buildConfigs>)[]

function parseDestination(config: object): Destination {
  return parseProcessConfig({ installation: 'orders', destinations: { out: config } }).settings.destinations.out!
}

async function open(out: Destination): Promise<Publisher> {
  const publishers = createPublishers({ destinations: { out }, source: 'orders', requestTimeoutMs: RELAY_TIMEOUT_MS })
  onTestFinished(() => publishers.close())
  return (await publishers.open(new RecordingTelemetry(), undefined)).get('out')!
}

/** Starts a server that reads everything and never responds, and makes it the endpoint of every AWS service. */
async function startSilentServer(): Promise<number> {
  const server = createServer((socket) => socket.on('error', () => undefined).resume())
  const port = await listenLocally(server)
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${port}`)
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test')
  onTestFinished(() => {
    vi.unstubAllEnvs()
    server.close()
  })
  return port
}

describe.each(types)('a destination of type %s', (type) => {
  it('keeps its timeout, concurrency and rate limit in the local stack', () => {
    const { destinations } = readLocalConfig({ destinations: { out: { ...buildConfigs(1)[type], ...pace } } } as object)

    expect(planResources(destinations, 'http://127.0.0.1:1').destinations.out).toMatchObject(pace)
  })

  it("uses its own requestTimeoutMs instead of the relay's", async () => {
    const publisher = await open(parseDestination({ ...buildConfigs(await startSilentServer())[type], ...pace }))

    expect(publisher.pace).toEqual(pace)
    expect(await send(publisher)).toMatchObject([{ kind: 'destination-fault', fault: 'busy' }])
  })
})

it("by default, a destination uses the relay's timeout and has no rate limit", async () => {
  expect((await open(parseDestination(buildConfigs(1).webhook))).pace).toEqual({ requestTimeoutMs: RELAY_TIMEOUT_MS })
})

it.each([
  [{ requestTimeoutMs: 6 }, /^destinations.out.requestTimeoutMs must be .*500.* Received: 6$/],
  [{ requestTimeoutMs: 30_001 }, /^destinations.out.requestTimeoutMs must be .*30000.* Received: 30001$/],
  [{ requestsInFlight: 65 }, /^destinations.out.requestsInFlight must be .*64.* Received: 65$/],
  [{ maxPerSecond: 0 }, /^destinations.out.maxPerSecond must be .*1.* Received: 0$/],
  [{ maxPerSecond: 0.5 }, /^destinations.out.maxPerSecond must be .*whole.* Received: 0.5$/],
])('the destination setting %j is rejected with an error that states what is allowed', (invalidPace, message) => {
  expect(() => parseDestination({ ...buildConfigs(1).webhook, ...invalidPace })).toThrow(message)
})

it('maxPerSecond is rejected for a Debezium destination, whose events bypass the relay', () => {
  expect(() =>
    parsePartialConfig({ destinations: { out: { type: 'debezium', topic: 'orders', maxPerSecond: 10 } } }),
  ).toThrow('destinations.out.maxPerSecond is not supported with Debezium')
})
