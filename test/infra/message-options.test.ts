import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, test } from 'vitest'
import { OutboxDestination } from '../../lib/index.js'
import { getFunctionEnvironment, exampleStack, otherStack, getResourcesByType } from './synthesis.js'

const headers = { tenant: { header: 'Tenant-Id' } }

test('message options are passed to the relay for destinations with periods in their names', () => {
  const webhook = { type: 'webhook', url: 'https://partner.example.com/events', headers, format: 'binary' }
  const destinations = {
    'shop.queue': { type: 'sqs', create: {}, headers, messageGroupId: headers.tenant },
    'shop.topic': { type: 'sns', create: {}, headers },
    'shop.bus': { type: 'eventbridge', create: {}, sourceByType: { constructor: 'shop.billing' } },
    'a.b': webhook,
    'a-b': webhook,
  }
  const routes = [{ eventType: '*', to: Object.keys(destinations) }]

  const template = Template.fromStack(exampleStack({ destinations, routes, canary: 'on', dashboard: 'on' }))
  const settings = JSON.stringify(getFunctionEnvironment(template, 'OutboxRelay').OUTBOX_DESTINATIONS).replaceAll(
    '\\',
    '',
  )

  expect(settings.match(/"headers":\{"tenant":\{"header":"Tenant-Id"\}\}/g)).toHaveLength(4)
  expect(settings).toContain('"messageGroupId":{"header":"Tenant-Id"}')
  expect(settings).toContain('"sourceByType":{"constructor":"shop.billing"}')
  expect(
    Object.keys(getResourcesByType(template, 'AWS::CloudWatch::Alarm')).filter((id) => id.includes('Alarmab')),
  ).toHaveLength(2)
  template.hasOutput('DestinationShopqueueArn', {})
})

test('OutboxDestination.queue rejects messageGroupId for a FIFO queue', () => {
  const fifo = new Queue(otherStack(), 'Queue', { fifo: true })

  expect(() => OutboxDestination.queue(fifo, { messageGroupId: headers.tenant })).toThrow(
    'applies only to a standard queue',
  )
})

test('OutboxDestination.queue rejects a header name that AWS reserves', () => {
  const fifo = new Queue(otherStack(), 'Queue', { fifo: true })

  expect(() => OutboxDestination.queue(fifo, { headers: { 'AWS.x': headers.tenant } })).toThrow('which AWS reserves')
})

test('OutboxDestination.webhook rejects a mapping for the Host header', () => {
  expect(() => OutboxDestination.webhook({ url: 'https://example.com', headers: { Host: headers.tenant } })).toThrow(
    'headers.Host',
  )
})

test('OutboxDestination.eventBus rejects wildcards and unresolved CDK tokens in sourceByType', () => {
  const bus = new EventBus(otherStack(), 'Bus')
  const withSources = (sourceByType: Record<string, string>) => () => OutboxDestination.eventBus(bus, { sourceByType })

  expect(withSources({ 'A*': 'shop' })).toThrow('must be an exact event type')
  expect(withSources({ A: `shop.${bus.eventBusName}` })).toThrow('known at synthesis')
  expect(withSources({ [bus.eventBusName]: 'shop' })).toThrow('known at synthesis')
})

test('OutboxDestination.eventBusV2 rejects sourceByType', () => {
  const bus = new EventBus(otherStack(), 'Bus')
  const options = { format: 'raw', sourceByType: { A: 'shop' } } as const

  expect(() => OutboxDestination.eventBusV2(bus.eventBusArn, options)).toThrow('Only a destination of type eventbridge')
})
