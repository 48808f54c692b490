import { Template } from 'aws-cdk-lib/assertions'
import { expect, test } from 'vitest'
import { OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { getFunctionEnvironment, exampleStack, otherStack, buildOutboxProps, resource } from './synthesis.js'

const slowWebhook = OutboxDestination.webhook({ url: 'https://partner.example.com/events', requestTimeoutMs: 30_000 })

test("each destination's timeout, concurrency and rate limit are passed to the relay", () => {
  const pace = { requestTimeoutMs: 6000, requestsInFlight: 2, maxPerSecond: 10 }
  const destinations = {
    bus: { type: 'eventbridge', create: {}, ...pace },
    queue: { type: 'sqs', create: {}, ...pace },
    topic: { type: 'sns', create: {}, ...pace },
    partner: { type: 'webhook', url: 'https://partner.example.com/events', ...pace },
  }
  const template = Template.fromStack(
    exampleStack({ destinations, routes: [{ eventType: '*', to: Object.keys(destinations) }] }),
  )
  const settings = JSON.stringify(getFunctionEnvironment(template, 'OutboxRelay').OUTBOX_DESTINATIONS).replaceAll(
    '\\',
    '',
  )

  expect(settings.match(/"requestTimeoutMs":6000,"requestsInFlight":2,"maxPerSecond":10/g)).toHaveLength(4)
})

test("the relay's and the helper's timeouts leave time for the last request to the slowest destination", () => {
  const stack = otherStack()
  const outbox = new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, { routes: [{ eventType: '*', to: 'partner' }] }),
  )
  outbox.addDestination('partner', slowWebhook)
  const template = Template.fromStack(stack)

  for (const id of ['OutboxRelay', 'OutboxHelper']) {
    // The timeout covers the default run, the webhook's request timeout and a margin.
    expect(resource(template, 'AWS::Lambda::Function', id).Properties.Timeout).toBe(75 + 30 + 10)
  }
})

test('addDestination throws if requestTimeoutMs makes more runs overlap than reservedConcurrency allows', () => {
  const stack = otherStack()
  const outbox = new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, { reservedConcurrency: 2, relay: { passSeconds: 100 } }),
  )

  expect(() => outbox.addDestination('partner', slowWebhook)).toThrow(
    /^reservedConcurrency is 2, .* up to 140 s .* Set it to 3/,
  )
})
