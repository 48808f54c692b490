import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createActivityReporter } from '../../../src/cli/output/local-activity.js'
import type { Exchange } from '../../../src/local/stack.js'

const lines: string[] = []
const reporter = createActivityReporter((line) => lines.push(line.slice('12:00:00  '.length)))
beforeEach(() => void vi.useFakeTimers())
afterEach(() => {
  vi.useRealTimers()
  lines.length = 0
})

const buildRequest = (body: object) => ({
  method: 'POST',
  path: '/',
  headers: {},
  body: Buffer.from(JSON.stringify(body)),
})
function buildSqsExchange(
  queue: string,
  bodies: readonly string[],
  answer: object = { Successful: [] },
  answered = true,
): Exchange {
  const Entries = bodies.map((MessageBody, index) => ({ Id: String(index), MessageBody }))
  const body = { QueueUrl: `http://127.0.0.1:4566/000000000000/${queue}`, Entries }
  return {
    call: { service: 'sqs', operation: 'SendMessageBatch', request: buildRequest(body) },
    answer: { status: 200, headers: {}, body: JSON.stringify(answer) },
    answered,
  }
}
const order = '{"specversion":"1.0","id":"1","source":"shop","type":"OrderCreated","data":{"type":"private"}}'

it('outbox local logs SQS deliveries by event type or message count, without payloads', () => {
  reporter.exchange(buildSqsExchange('orders', [order]))
  reporter.exchange(buildSqsExchange('mail', ['{"type":"private"}']))
  reporter.exchange(buildSqsExchange('audit', [order, order]))
  reporter.exchange(buildSqsExchange('audit', [order]))
  vi.runAllTimers()

  expect(lines).toEqual(['OrderCreated arrived at orders', 'a message arrived at mail', '3 messages arrived at audit'])
})

it('outbox local logs the type of an event that arrives at a bus', () => {
  const Entries = [{ EventBusName: 'bus', DetailType: 'OrderCreated', Detail: '{"orderId":42}' }]
  const answer = { status: 200, headers: {}, body: '{"FailedEntryCount":0,"Entries":[{"EventId":"1"}]}' }

  reporter.exchange({
    call: { service: 'events', operation: 'PutEvents', request: buildRequest({ Entries }) },
    answer,
    answered: true,
  })
  vi.runAllTimers()

  expect(lines).toEqual(['OrderCreated arrived at bus'])
})

it('outbox local logs no arrival for a message that was rejected or whose response was lost', () => {
  reporter.exchange(buildSqsExchange('orders', [order], { Successful: [], Failed: [{ Id: '0' }] }))
  reporter.exchange(buildSqsExchange('orders', [order], {}, false))
  vi.runAllTimers()

  expect(lines).toEqual([])
})

it('outbox local prints only warnings and errors from function logs, one per line', () => {
  reporter.log('relay-1 {"_aws":{"CloudWatchMetrics":[]},"Delivered":3}')
  reporter.log('migrate {"level":"INFO","message":"Migration completed","schema":"outbox"}')
  reporter.log(
    'relay-1 {"level":"WARN","message":"A destination is slow","timestamp":"now","service":"local","destination":"queue"}',
  )
  reporter.log('relay-1 {"level":"ERROR","message":"A database request failed","logId":"database-error"}')
  reporter.log('relay invocation 1 failed: Error: no')

  expect(lines).toEqual([
    'relay-1 warning: A destination is slow (destination: queue)',
    'relay-1 error: A database request failed',
    'relay invocation 1 failed: Error: no',
  ])
})
