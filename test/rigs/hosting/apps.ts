// Ordinary apps. Together, they use each construct, both connection types and each kind of AWS destination.
import { Duration } from 'aws-cdk-lib'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Topic } from 'aws-cdk-lib/aws-sns'
import type { Deployment, Host } from './host.js'

export const apps = {
  /** Publishes to a bus, with one function that consumes and writes events. */
  shop(host) {
    const cluster = host.addCluster()
    const bus = new EventBus(host.scopes.data, 'Bus')
    const topic = new Topic(host.scopes.data, 'Alarms', { enforceSSL: true })
    const outbox = host.addOutbox(cluster, {
      destinations: { bus },
      canary: true,
      dashboard: true,
      alarms: { topic, consumers: { stock: ['OrderPlaced'] } },
    })

    const user = host.addUser(cluster, { role: 'shop_stock', inbox: true })
    const handler = host.addFunction('Stock')
    user.attachTo(handler)
    outbox.grantWrite(handler, user.secret)
    host.addConsumer({ from: bus, source: 'shop', handler, alarmTopic: topic })
    return { cluster, outbox, user }
  },

  /** Sends events directly to two consumers. One also writes events, and the other has an encrypted standard queue. */
  consumers(host) {
    const cluster = host.addCluster()
    const outbox = host.addOutbox(cluster, { destinations: { billing: host.addQueue() }, dashboard: true })

    const handler = host.addFunction('Stock')
    const { user } = outbox.addConsumer('stock', { handler, events: ['OrderPlaced'], role: 'shop_stock' })
    outbox.grantWrite(handler, user!.secret)

    outbox.addConsumer('email', {
      handler: host.addFunction('Mailer'),
      events: ['OrderPlaced', 'StockReserved'],
      inbox: false,
      order: 'standard',
      retryFor: Duration.hours(1),
      encryptionKey: new Key(host.scopes.data, 'Key'),
    })
    return { cluster, outbox, user: user! }
  },

  /** Publishes on demand to an encrypted FIFO topic and a queue. */
  ordered(host) {
    const cluster = host.addCluster({ serverlessV2MinCapacity: 0 })
    const key = new Key(host.scopes.data, 'Key')
    const topic = new Topic(host.scopes.data, 'Orders', { fifo: true, masterKey: key })
    const outbox = host.addOutbox(cluster, {
      profile: 'on-demand',
      userSecretsKey: key,
      destinations: { topic, billing: host.addQueue() },
      routes: [
        { eventType: 'Invoice*', to: 'billing' },
        { eventType: '*', to: 'topic', onFailure: 'block' },
      ],
    })

    const user = host.addUser(cluster, { role: 'shop_orders', encryptionKey: key })
    const writer = host.addFunction('Writer')
    user.attachTo(writer)
    outbox.grantWrite(writer, user.secret)
    host.addConsumer({
      from: topic,
      handler: host.addFunction('Stock'),
      alarmTopic: outbox.alarmTopic,
      retryFor: Duration.hours(1),
      encryptionKey: key,
    })
    return { cluster, outbox, user }
  },

  /** Connects from a VPC and publishes to a queue and a webhook. */
  direct(host) {
    const { vpc } = host
    const cluster = host.addCluster()
    const url = host.addText('Url', 'https://hooks.example.com/orders')
    const hook = host.library.OutboxDestination.webhook({ url, secret: host.addSecret() })
    const outbox = host.addOutbox(cluster, {
      connection: 'direct',
      vpc,
      destinations: { billing: host.addQueue(), hook },
      routes: [{ eventType: '*', to: ['billing', 'hook'] }],
    })

    const user = host.addUser(cluster, { role: 'shop_orders' })
    outbox.grantWrite(host.addFunction('Api', { vpc }), user.secret)
    return { cluster, outbox, user }
  },
} satisfies Record<string, (host: Host) => Deployment>
