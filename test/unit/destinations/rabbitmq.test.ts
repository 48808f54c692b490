import { expect, it } from 'vitest'
import { connect } from '../../../src/destinations/rabbitmq/connect.js'
import { openPublisher } from '../../support/destinations/open-publisher.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

it.each([
  ['with the mandatory flag by default', {}, true],
  ['without the mandatory flag if the destination sets mandatory: false', { mandatory: false }, false],
])('a RabbitMQ message is published %s', (_, settings, mandatory) => {
  const publisher = openPublisher(connect, {
    type: 'rabbitmq',
    url: 'amqp://127.0.0.1:1',
    exchange: 'orders',
    ...settings,
  })

  expect(publisher.prepare(outboundEvent())).toMatchObject({ message: { entry: { options: { mandatory } } } })
})
