import { expect, it } from 'vitest'
import { connect } from '../../../src/destinations/rabbitmq/connect.js'
import { openPublisher } from '../../support/destinations/open-publisher.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

it.each([
  ['mandatory by default', {}, true],
  ['not mandatory if the destination disables the flag', { mandatory: false }, false],
])('a RabbitMQ message is %s', (_, settings, mandatory) => {
  const publisher = openPublisher(connect, {
    type: 'rabbitmq',
    url: 'amqp://127.0.0.1:1',
    exchange: 'orders',
    ...settings,
  })

  expect(publisher.prepare(outboundEvent())).toMatchObject({ message: { entry: { options: { mandatory } } } })
})
