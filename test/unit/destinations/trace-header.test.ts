import { PutEventsCommand } from '@aws-sdk/client-eventbridge'
import { PublishBatchCommand } from '@aws-sdk/client-sns'
import { SendMessageBatchCommand, SQSClient } from '@aws-sdk/client-sqs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import { createDoorbell } from '../../../src/client/doorbell/doorbell.js'
import { serviceLimit } from '../../../src/destinations/shared/byte-limit.js'
import { createEventBridgeClient } from '../../../src/destinations/eventbridge/connect.js'
import { encodeEntry as encodeForBus } from '../../../src/destinations/eventbridge/entry.js'
import { createSnsClient } from '../../../src/destinations/sns/connect.js'
import { createSqsClient } from '../../../src/destinations/sqs/connect.js'
import { encodeEntry as encodeForQueue } from '../../../src/destinations/sqs/entry.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { buildSnsResponse, startScriptedService, testCredentials } from '../../support/destinations/scripted-service.js'

const ROOT = 'Root=1-67891233-abcdef012345678912345678'
const TRACE = `${ROOT};Parent=53995c3f42cd8ad8;Sampled=1`
const TRACE_IN_LAMBDA = `${TRACE};Lineage=15:a87bd80c:15`

it("publishers and doorbell.ring() do not forward the Lambda invocation's X-Ray header", async () => {
  const service = await startScriptedService()
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await service.stop()
  })
  service.script(({ target }) => (target === 'PublishBatch' ? buildSnsResponse('') : { status: 200, body: {} }))

  const environment = {
    AWS_LAMBDA_FUNCTION_NAME: 'relay',
    _X_AMZN_TRACE_ID: TRACE_IN_LAMBDA,
    AWS_ENDPOINT_URL: service.endpoint,
    AWS_REGION: testCredentials.region,
    AWS_ACCESS_KEY_ID: 'any',
    AWS_SECRET_ACCESS_KEY: 'any',
  }
  for (const [name, value] of Object.entries(environment)) {
    vi.stubEnv(name, value)
  }

  const settings = { requestTimeoutMs: 5000 }
  const batch = { QueueUrl: `${service.endpoint}/1/orders`, Entries: [] }

  await new SQSClient({ md5: false }).send(new SendMessageBatchCommand(batch))
  await createSqsClient(settings).send(new SendMessageBatchCommand(batch))
  await createSnsClient(settings).send(new PublishBatchCommand({ TopicArn: 'orders', PublishBatchRequestEntries: [] }))
  await createEventBridgeClient(settings).send(new PutEventsCommand({ Entries: [] }))
  await createDoorbell({ functionName: 'relay' }).ring()

  expect(service.requests.map(({ traceHeader }) => traceHeader)).toEqual([
    TRACE_IN_LAMBDA,
    undefined,
    undefined,
    undefined,
    undefined,
  ])
})

describe("an event's X-Amzn-Trace-Id header", () => {
  const limit = serviceLimit('SQS', 10_000)
  const tracedEvent = (header: string): OutboundEvent =>
    outboundEvent({ headers: JSON.stringify({ 'X-Amzn-Trace-Id': header }) })

  it.each([
    ["reaches SQS without Lambda's Lineage field", TRACE_IN_LAMBDA, TRACE],
    [
      'reaches SQS without its Self field or an invalid Parent',
      `Self=1-67891234-12456789abcdef012345678; ${ROOT};Parent=oops`,
      ROOT,
    ],
    ['is not sent to SQS if its Root is invalid', 'Root=oops;Sampled=1', undefined],
  ])('%s', (_, header, expected) => {
    const encoded = encodeForQueue(tracedEvent(header), { type: 'sqs', queueUrl: 'orders' }, 'orders', limit)

    expect(encoded.ok && encoded.message.entry.MessageSystemAttributes?.AWSTraceHeader?.StringValue).toBe(expected)
  })

  it("reaches EventBridge without Lambda's Lineage field", () => {
    const encoded = encodeForBus(
      tracedEvent(TRACE_IN_LAMBDA),
      { type: 'eventbridge', eventBusName: 'bus' },
      'orders',
      limit,
    )

    expect(encoded.ok && encoded.message.entry.TraceHeader).toBe(TRACE)
  })
})
