import { HTTP, type CloudEvent } from 'cloudevents'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { fromAmqp } from '../../../src/client/inbox/messages.js'
import type { Publisher } from '../../../src/core/ports/index.js'
import { adviseOnError } from '../../../src/destinations/kinds.js'
import { connect } from '../../../src/destinations/rabbitmq/connect.js'
import type { RabbitmqDestination } from '../../../src/destinations/rabbitmq/kind.js'
import { kinds, buildNumberedEvents, publisherContract } from '../../e2e/publishers/publisher-contract.js'
import { createCertificateAuthority } from '../../support/network/certificate-authority.js'
import { behindProxy, openPublisher, send, startRequest } from '../../support/destinations/open-publisher.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { startRabbitmq } from '../../support/destinations/rabbitmq.js'
import { startTcpProxy } from '../../support/network/tcp-proxy.js'

const MAX_MESSAGE_BYTES = 1_045_000
const MAX_CHANNELS = 100
const pollOptions = { timeout: 120_000 }
const accepted = { kind: 'accepted' }
const guest = { username: 'guest', password: 'guest' }

const authority = await createCertificateAuthority()
const broker = await startRabbitmq({
  tls: await authority.issue(),
  clientAuthorityFile: authority.certFile,
  config: [`max_message_size = ${MAX_MESSAGE_BYTES}`, `channel_max = ${MAX_CHANNELS}`],
})
const tlsUrl = `amqps://127.0.0.1:${broker.tlsPort}`
afterAll(() => Promise.all([broker.stop(), authority.remove()]))

function open(exchange: string, settings: Partial<RabbitmqDestination> = {}, secret?: object): Publisher {
  return openPublisher(connect, { type: 'rabbitmq', url: broker.url, exchange, ...settings }, secret)
}

async function takeIds(queue: string): Promise<string[]> {
  return (await broker.takeAll(queue)).map(({ properties }) => properties.messageId as string)
}

publisherContract('RabbitMQ', async (name) => {
  await broker.declare(name)
  const proxied = await behindProxy(broker)
  return {
    ...proxied,
    publisher: (format) => open(name, { url: proxied.url, format }),
    arrived: async () =>
      (await broker.takeAll(name)).map(({ properties, content }) => ({
        eventId: properties.messageId as string,
        text: content.toString(),
      })),
  }
})

describe('the RabbitMQ publisher', () => {
  it('sends a persistent CloudEvent over TLS to a quorum queue, using the event type as the routing key', async () => {
    await broker.declare('shape', { arguments: { 'x-queue-type': 'quorum' } })
    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`
    const event = outboundEvent({ orderingKey: 'größe', headers: JSON.stringify({ CC: 'other', traceparent }) })

    expect(await send(open('shape', { url: tlsUrl }, { ...guest, ca: authority.cert }), [event])).toMatchObject([
      accepted,
    ])

    const { fields, properties, content } = (await broker.takeAll('shape'))[0]!
    expect(fields.routingKey).toBe('OrderCreated')
    expect(properties).toMatchObject({
      deliveryMode: 2,
      type: 'OrderCreated',
      headers: { orderingKey: 'größe', traceparent },
    })

    const parsedEvent = HTTP.toEvent({
      headers: { 'content-type': properties.contentType as string },
      body: content.toString(),
    })
    expect(parsedEvent).toMatchObject({ id: event.id, cc: 'other', data: { orderId: 42 } })
    expect((parsedEvent as CloudEvent).validate()).toBe(true)
  })

  it('requires the routingKey option if the event type is too long to be a routing key', async () => {
    await broker.declare('direct')
    const event = outboundEvent({ eventType: 'é'.repeat(128) })
    expect(open('direct').prepare(event)).toMatchObject({ code: 'RoutingKeyTooLong' })

    await send(open('', { routingKey: 'direct', format: 'raw' }), [event])
    expect((await broker.takeAll('direct')).map(fromAmqp)).toEqual([
      { id: event.id, type: event.eventType, data: { orderId: 42 } },
    ])
  })

  it('delivers a binary payload and a 6 kB mapped header unchanged', async () => {
    await broker.declare('binary')
    const publisher = open('binary', {
      format: 'binary',
      contentType: 'application/avro',
      headers: { t: { header: 'Tenant' } },
    })
    const tenant = `東京\r\n\0${'x'.repeat(5990)}`
    const event = outboundEvent({ payload: '{"base64": "AP+A"}', headers: JSON.stringify({ Tenant: tenant }) })

    expect(await send(publisher, [event])).toMatchObject([accepted])
    const message = (await broker.takeAll('binary'))[0]!
    expect(message.properties).toMatchObject({ contentType: 'application/avro', headers: { t: tenant } })
    expect(fromAmqp(message)).toMatchObject({ id: event.id, data: Buffer.from([0, 0xff, 0x80]) })
  })

  it('reports only the unroutable message in a batch as RabbitMQUnroutable until a queue is bound', async () => {
    await broker.declare('returns', { bindingKey: 'OrderCreated' })
    const publisher = open('returns')
    const unbound = { id: 'b', eventType: 'Unbound' }
    const unroutableResult = { fault: 'unclear', code: 'RabbitMQUnroutable' }

    expect(await send(publisher, [{ id: 'a' }, unbound, { id: 'c' }])).toMatchObject([
      accepted,
      unroutableResult,
      accepted,
    ])

    await broker.declare('returns', { bindingKey: 'Unbound' })
    expect(await send(publisher, [unbound])).toMatchObject([accepted])
    expect(await takeIds('returns')).toEqual(['a', 'c', 'b'])
  })

  it('requires an exchange but no bound queue if mandatory is false', async () => {
    await broker.declare('optional', { bindingKey: 'OrderCreated' })
    const events = [{ id: 'a', eventType: 'Unbound' }, { id: 'b' }]

    expect(await send(open('optional', { mandatory: false }), events)).toMatchObject([accepted, accepted])
    expect(await takeIds('optional')).toEqual(['b'])
    expect(await send(open('missing', { mandatory: false }))).toMatchObject([{ code: 'RabbitMQExchangeNotFound' }])
  })

  it('authenticates with the client certificate if the secret has no username', async () => {
    await broker.declare('mutual')
    const post = async (name: string, credentials = {}): Promise<unknown> => {
      const { cert, key } = await authority.issue([name])
      return send(open('mutual', { url: tlsUrl }, { ca: authority.cert, cert, key, ...credentials }))
    }

    expect(await post('guest')).toMatchObject([accepted])
    expect(await post('stranger')).toMatchObject([{ fault: 'busy', code: 'RabbitMQLoginRefused' }])
    expect(await post('stranger', guest)).toMatchObject([accepted])
  })

  it("fails only the message that exceeds the broker's max_message_size", async () => {
    await broker.declare('size')
    const events = [{ id: 'a' }, { id: 'b', payload: JSON.stringify('x'.repeat(MAX_MESSAGE_BYTES)) }, { id: 'c' }]

    expect(await send(open('size'), events)).toMatchObject([accepted, { fault: 'event', code: 'TooLarge' }, accepted])
    expect(new Set(await takeIds('size'))).toEqual(new Set(['a', 'c']))
  })

  it('reaches a virtual host whose name has a slash', async () => {
    await broker.evaluate(`
      rabbit_vhost:add(<<"/shop">>, <<>>),
      ok = rabbit_auth_backend_internal:set_permissions(<<"guest">>, <<"/shop">>, <<".*">>, <<".*">>, <<".*">>, <<>>)`)
    const post = (path: string): Promise<unknown> =>
      send(open('amq.topic', { url: broker.url + path, mandatory: false }))

    expect(await post('/%2Fshop')).toMatchObject([accepted])
    expect(await post('/shop')).toMatchObject([{ code: 'RabbitMQVirtualHostRefused' }])
  })

  it('reports RabbitMQAccessRefused for a write-only user only if the routing key or exchange is forbidden', async () => {
    await broker.declare('topics')
    await broker.evaluate(`
      Users = rabbit_auth_backend_internal,
      ok = Users:add_user(<<"relay">>, <<"p@ss/:%">>, <<>>),
      ok = Users:set_permissions(<<"relay">>, <<"/">>, <<"^$">>, <<"^topics$">>, <<"^$">>, <<>>),
      ok = Users:set_topic_permissions(<<"relay">>, <<"/">>, <<"topics">>, <<"^Order">>, <<"^$">>, <<>>)`)
    const credentials = { username: 'relay', password: 'p@ss/:%' }

    const results = await send(open('topics', {}, credentials), [{ id: 'a', eventType: 'Forbidden' }, { id: 'b' }])
    expect(results).toMatchObject([{ code: 'RabbitMQAccessRefused' }, accepted])
    expect(await send(open('amq.topic', {}, credentials))).toMatchObject([
      { code: 'RabbitMQAccessRefused', fault: 'busy' },
    ])
  })
})

describe('RabbitMQ failures', () => {
  it.each([
    ['RabbitMQExchangeNotFound', broker.url, guest],
    ['RabbitMQLoginRefused', broker.url, { ...guest, password: 'private' }],
    ['RabbitMQVirtualHostRefused', `${broker.url}/missing`, guest],
    ['RabbitMQTlsFailed', tlsUrl, guest],
    ['SecretInvalid', broker.url, { password: 'private' }],
  ])('%s does not count as a delivery attempt', async (code, url, secret) => {
    const results = await send(open('missing', { url }, secret), buildNumberedEvents(2))

    expect(results).toMatchObject([
      { fault: 'busy', code },
      { fault: 'busy', code },
    ])
    expect(JSON.stringify(results)).not.toContain('private')
    expect(adviseOnError(code, null)).toBeDefined()
  })

  it('a rejection by a full queue does not count as a delivery attempt', async () => {
    await broker.declare('full', { arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } })
    expect(await send(open('full'), buildNumberedEvents(2))).toMatchObject([
      accepted,
      { fault: 'busy', code: 'RabbitMQNack' },
    ])
  })

  it("exceeding the broker's channel limit does not count as a delivery attempt", async () => {
    await broker.declare('channels')
    const publisher = open('channels')

    const results = await Promise.all(buildNumberedEvents(MAX_CHANNELS + 1).map((event) => send(publisher, [event])))

    expect(results.flat().filter(({ kind }) => kind !== 'accepted')).toMatchObject([
      { fault: 'busy', code: 'RabbitMQChannelLimit' },
    ])
  })

  it('a hanging connection is replaced without counting a delivery attempt', async () => {
    await broker.declare('hangs')
    const proxy = await startTcpProxy(broker.port)
    onTestFinished(() => proxy.stop())
    const publisher = open('hangs', { url: proxy.url(broker.url) })

    const results = await Promise.all(buildNumberedEvents(3).map((event) => send(publisher, [event])))
    expect(kinds(results.flat())).toEqual(['accepted', 'accepted', 'accepted'])

    proxy.hang('open')
    const concurrentRequest = send(publisher)
    expect(await startRequest(publisher)()).toMatchObject([{ fault: 'busy', code: 'RabbitMQUnavailable' }])
    expect(await concurrentRequest).toMatchObject([{ fault: 'busy', code: 'RabbitMQUnavailable' }])

    expect(await send(publisher)).toMatchObject([accepted])
    expect(proxy.accepted()).toBe(2)
  })

  it('publishing returns RabbitMQBlocked without sending while a memory alarm blocks the connection', async () => {
    await broker.declare('blocked')
    const publisher = open('blocked')
    await send(publisher)

    await broker.evaluate('rabbit_alarm:set_alarm({{resource_limit, memory, node()}, []}), rabbit_alarm:get_alarms()')
    // Only requests that start after the broker's notification are rejected. Earlier requests hang.
    let rejection: unknown
    const timeOut = startRequest(publisher)
    await expect
      .poll(
        () => {
          void send(publisher).then((results) => (rejection = results))
          return rejection
        },
        { ...pollOptions, interval: 200 },
      )
      .toMatchObject([{ fault: 'busy', code: 'RabbitMQBlocked' }])

    await timeOut()
    expect(await send(publisher, [{ id: 'while-blocked' }])).toMatchObject([{ code: 'RabbitMQBlocked' }])

    await broker.evaluate('rabbit_alarm:clear_alarm({resource_limit, memory, node()})')
    await expect.poll(() => send(publisher), pollOptions).toMatchObject([accepted])
    expect(await takeIds('blocked')).not.toContain('while-blocked')
  })
})
