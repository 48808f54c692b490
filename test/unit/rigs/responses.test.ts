import { describe, expect, it } from 'vitest'
import { readResponses } from '../../rigs/chaos/responses.js'
import { MetricSums } from '../../rigs/chaos/metrics.js'
import { Faults } from '../../../src/local/faults/faults.js'
import { createGateway, type Exchange } from '../../../src/local/endpoint/gateway.js'
import { buildJsonResponse, SERVICES, buildXmlResponse } from '../../../src/local/protocol/service-call.js'
import type { FaultSetting } from '../../../src/local/stack.js'
import type { LocalService, ServiceRequest } from '../../../src/local/shared/service.js'

const ids = [
  '0197f3a2-0000-7000-8000-000000000001',
  '0197f3a2-0000-7000-8000-000000000002',
  '0197f3a2-0000-7000-8000-000000000003',
]
const message = (id: string) => `{"specversion":"1.0","id":"${id}","data":{}}`
const request = (headers: Record<string, string>, body: string): ServiceRequest => ({
  method: 'POST',
  path: '/',
  headers,
  body: Buffer.from(body),
})

const requests = {
  sqs: request(
    { 'x-amz-target': 'AmazonSQS.SendMessageBatch' },
    JSON.stringify({
      QueueUrl: 'http://localhost/000000000000/queue',
      Entries: ids.map((id, n) => ({ Id: `e${n}`, MessageBody: message(id) })),
    }),
  ),
  events: request(
    { 'x-amz-target': 'AWSEvents.PutEvents' },
    JSON.stringify({ Entries: ids.map((id) => ({ EventBusName: 'bus', DetailType: 'Moved', Detail: message(id) })) }),
  ),
  sns: request(
    { 'content-type': 'application/x-www-form-urlencoded' },
    new URLSearchParams({
      Action: 'PublishBatch',
      Version: '2010-03-31',
      TopicArn: 'arn:aws:sns:us-east-1:000000000000:topic',
      ...Object.fromEntries(
        ids.flatMap((id, n) => [
          [`PublishBatchRequestEntries.member.${n + 1}.Id`, `e${n}`],
          [`PublishBatchRequestEntries.member.${n + 1}.Message`, message(id)],
        ]),
      ),
    }).toString(),
  ),
} as const

/** Accepts everything. */
const service: LocalService = {
  handle: ({ headers, body }) => {
    const entries = (
      JSON.parse(headers['content-type'] === undefined ? body.toString() : '{}') as { Entries?: { Id: string }[] }
    ).Entries
    if (headers['x-amz-target']?.startsWith('AmazonSQS') === true) {
      return Promise.resolve(
        buildJsonResponse('sqs', { Successful: entries?.map(({ Id }) => ({ Id, MessageId: 'm' })) }),
      )
    }
    if (entries !== undefined) {
      return Promise.resolve(
        buildJsonResponse('events', { FailedEntryCount: 0, Entries: entries.map(() => ({ EventId: 'm' })) }),
      )
    }
    const members = [...new URLSearchParams(body.toString())].flatMap(([name, value]) =>
      name.endsWith('.Id') ? [value] : [],
    )
    const accepted = members.map((Id) => `<member><Id>${Id}</Id><MessageId>m</MessageId></member>`).join('')
    return Promise.resolve(buildXmlResponse('PublishBatch', `<Successful>${accepted}</Successful><Failed/>`))
  },
  stop: () => Promise.resolve(),
}

describe.each(['sqs', 'sns', 'events'] as const)('the chaos test\'s log of "%s" service responses', (name) => {
  async function recordResponses(...rules: FaultSetting['rules']) {
    const faults = new Faults()
    faults.set({ rules })
    const exchanges: Exchange[] = []
    const services = Object.fromEntries(SERVICES.map((serviceName) => [serviceName, service])) as Record<
      (typeof SERVICES)[number],
      LocalService
    >

    await createGateway(services, faults, (exchange) => exchanges.push(exchange)).handle(requests[name])

    expect(exchanges).toHaveLength(1)

    return readResponses(exchanges[0]!, 1)
  }
  const commonFields = { destination: { sqs: 'queue', sns: 'topic', events: 'bus' }[name], atMs: 1 }
  const forAllEvents = (fields: object) => ids.map((eventId) => ({ eventId, ...commonFields, ...fields }))

  it('marks every batch entry as accepted if no fault is injected', async () => {
    expect(await recordResponses()).toEqual(forAllEvents({ kind: 'accepted', code: null }))
  })

  it('distinguishes the rejected, accepted and omitted entries of one batch', async () => {
    const responses = await recordResponses(
      { service: name, match: ids[0], fault: { kind: 'entry-error', code: 'InternalError' } },
      { service: name, match: ids[2], fault: { kind: 'entry-missing' } },
    )

    expect(responses).toEqual([
      { eventId: ids[0], ...commonFields, kind: 'refused', code: 'InternalError' },
      { eventId: ids[1], ...commonFields, kind: 'accepted', code: null },
      { eventId: ids[2], ...commonFields, kind: 'missing', code: 'UnknownEntry' },
    ])
  })

  it('shows no accepted entry in a batch if an error is injected for every entry', async () => {
    const responses = await recordResponses({ service: name, fault: { kind: 'entry-error', code: 'InternalError' } })

    expect(responses).toEqual(forAllEvents({ kind: 'refused', code: 'InternalError' }))
  })

  it.each(['drop-reply', 'reset', 'throttle'] as const)(
    'marks the whole request as failed after a %s fault',
    async (kind) => {
      const responses = await recordResponses(
        { service: name, fault: { kind } },
        { service: name, match: ids[0], fault: { kind: 'entry-error', code: 'InternalError' } },
      )

      expect(responses).toEqual(forAllEvents({ kind: 'whole', code: null }))
    },
  )
})

describe('the chaos rig’s metrics', () => {
  it("are summed from the functions' logs, ignoring truncated and unrelated lines", () => {
    const metrics = new MetricSums()
    const line = (value: number) =>
      `relay-1 {"_aws":{"Timestamp":1,"CloudWatchMetrics":[{"Namespace":"OutboxRelay","Dimensions":[["service"]],"Metrics":[{"Name":"Retried","Unit":"Count"},{"Name":"DeliveryLatency","Unit":"Milliseconds"}]}]},"service":"local","Retried":${value},"DeliveryLatency":[5,80]}`

    for (const logLine of [line(2), line(3), line(4).slice(0, -9), 'relay-1 {"level":"INFO","Retried":7}', '']) {
      metrics.add(logLine)
    }

    expect(metrics.get('Retried')).toBe(5)
    expect(metrics.get('DeliveryLatency')).toBe(4)
    expect(metrics.get('BacklogDepth')).toBe(0)
  })
})
