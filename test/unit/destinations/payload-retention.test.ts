import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { afterAll, expect, it, vi } from 'vitest'
import type { Publisher } from '../../../src/core/ports/index.js'
import type { Destination } from '../../../src/destinations/kinds.js'
import { loadConnect } from '../../../src/destinations/publishers.js'
import { openPublisher, publishEvents } from '../../support/destinations/open-publisher.js'
import {
  buildSnsResponse,
  type ScriptedReply,
  startScriptedService,
} from '../../support/destinations/scripted-service.js'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

const service = await startScriptedService()
afterAll(() => service.stop())

const PUBLISHER_COUNT = 20
/** The euro sign makes V8 use two bytes per character, so each retained copy takes 500 kB. */
const buildLargePayload = (): string => JSON.stringify('€'.padEnd(250_000, 'x'))
const MAX_BYTES_PER_PUBLISHER = 200_000

function measureLiveBytes(): number {
  collectGarbage()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

const busReply = { status: 200, body: { Entries: [{ EventId: 'm' }] } }

it.each<[Destination, ScriptedReply]>([
  [
    { type: 'sqs', queueUrl: `${service.endpoint}/111122223333/orders` },
    { status: 200, body: { Successful: [{ Id: '0', MessageId: 'm' }] } },
  ],
  [
    { type: 'sns', topicArn: 'arn:aws:sns:us-east-1:111122223333:orders' },
    buildSnsResponse('<member><Id>0</Id><MessageId>m</MessageId></member>'),
  ],
  [{ type: 'eventbridge', eventBusName: 'orders' }, busReply],
  [{ type: 'eventbridgev2', eventBusArn: 'arn:aws:events:us-east-1:111122223333:event-busv2/orders/1' }, busReply],
])('a $type destination releases a payload after its request completes', async (destination, reply) => {
  vi.stubEnv('AWS_ENDPOINT_URL', service.endpoint)
  vi.stubEnv('AWS_REGION', 'us-east-1')
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test')
  service.script(reply)

  const connect = await loadConnect(destination.type)
  const publishers = Array.from({ length: PUBLISHER_COUNT }, () => openPublisher(connect, destination))
  const publish = async (publisher: Publisher): Promise<void> => {
    expect(await publishEvents(publisher, [{ payload: buildLargePayload() }])).toEqual(['accepted'])
    // Clear the service's own copy of the request.
    service.script(reply)
  }

  // Exclude the code that the SDK loads on first use.
  await publish(openPublisher(connect, destination))
  const initialBytes = measureLiveBytes()

  for (const publisher of publishers) {
    await publish(publisher)
  }

  await expect.poll(() => (measureLiveBytes() - initialBytes) / publishers.length).toBeLessThan(MAX_BYTES_PER_PUBLISHER)
})
