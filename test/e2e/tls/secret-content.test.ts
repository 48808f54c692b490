import { createPrivateKey } from 'node:crypto'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { parseSecret } from '../../../src/destinations/kafka/security.js'
import { createPublishers } from '../../../src/destinations/publishers.js'
import { parseLogin } from '../../../src/destinations/rabbitmq/login.js'
import type { Warn } from '../../../src/destinations/shared/secret-reader.js'
import { parseCredentials } from '../../../src/destinations/webhook/credentials.js'
import { createCertificateAuthority } from '../../support/network/certificate-authority.js'
import { send } from '../../support/destinations/open-publisher.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { SIGNING_SECRET, startWebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'

const authority = await createCertificateAuthority()
const { cert, key } = await authority.issue(['relay'])
afterAll(() => authority.remove())
const ca = authority.cert
const passphrase = 'hunter2'
const encryptedKey = createPrivateKey(key).export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase })
const credentials = { username: 'relay', password: 'hunter2' }

const topic = { type: 'kafka', bootstrapServers: 'a.test:9096', topic: 'orders' } as const
const parsers = {
  'Kafka with TLS': (json, warn) => parseSecret(topic, json, warn),
  'Kafka with SCRAM and no TLS': (json, warn) =>
    parseSecret({ ...topic, auth: 'scram-sha-512', tls: false }, json, warn),
  'Kafka with IAM': (json, warn) => parseSecret({ ...topic, auth: 'iam' }, json, warn),
  amqps: (json, warn) => parseLogin('amqps://a.test', json, warn),
  amqp: (json, warn) => parseLogin('amqp://a.test', json, warn),
  https: (json, warn) => parseCredentials(new URL('https://a.test'), json, warn),
  http: (json, warn) => parseCredentials(new URL('http://localhost'), json, warn),
} satisfies Record<string, (json: string, warn: Warn) => { readonly tls?: object }>
type Kind = keyof typeof parsers

function parse(kind: Kind, secret: object): { readonly tls?: object | undefined; readonly warnings: string[] } {
  const warnings: string[] = []
  return { tls: parsers[kind](JSON.stringify(secret), (problem) => warnings.push(problem)).tls, warnings }
}

describe.each(['Kafka with TLS', 'amqps', 'https'] as const)('the secret of a destination that uses %s', (kind) => {
  it.each([
    ['a plain key', { ca, cert, key }],
    ['an encrypted key', { cert, key: encryptedKey, passphrase }],
  ])('accepts a client certificate with %s', (_, secret) => {
    expect(parse(kind, secret)).toEqual({ tls: secret, warnings: [] })
  })

  it.each([
    ['a certificate without its key', { cert }, '"cert" and "key"'],
    ["another certificate's key", { cert, key: authority.key }, '"cert" and "key"'],
    ['an encrypted key without its passphrase', { cert, key: encryptedKey }, '"passphrase"'],
    [
      'a file path instead of a CA certificate',
      { cert, key, ca: '/etc/ca.pem' },
      '"ca" in the secret must contain PEM',
    ],
    [
      'line breaks that were escaped twice',
      { cert, key, ca: ca.replaceAll('\n', '\\n') },
      'including their line breaks',
    ],
    ['an array of CA certificates', { cert, key, ca: [ca] }, '"ca" in the secret must be a non-empty string'],
  ])('is rejected with %s', (_, secret, message) => {
    expect(() => parse(kind, secret)).toThrow(message)
  })
})

it.each<[Kind, string, object]>([
  ['Kafka with TLS', 'unknown property "mechanism"', { mechanism: 'hunter2' }],
  ['Kafka with TLS', '"username" in the secret is ignored', { username: 'hunter2' }],
  ['Kafka with TLS', '"passphrase" in the secret is ignored', { passphrase }],
  ['Kafka with IAM', '"password" in the secret is ignored', { password: 'hunter2' }],
  ['Kafka with SCRAM and no TLS', '"ca" in the secret is ignored', { ...credentials, ca }],
  ['amqps', 'unknown property "vhost"', { ...credentials, vhost: 'hunter2' }],
  ['amqps', '"cert" and "key" in the secret are ignored', { ...credentials, key: 'hunter2' }],
  ['amqp', '"ca" in the secret is ignored', { ...credentials, ca }],
  ['http', '"ca" in the secret is ignored', { ca }],
])('a destination secret for %s is accepted with a warning that contains: %s', (kind, warning, secret) => {
  const { warnings } = parse(kind, secret)

  expect(warnings).toEqual([expect.stringContaining(warning)])
  expect(warnings.join()).not.toContain('hunter2')
})

it.each<[Kind, string, object]>([
  ['amqp', 'With amqps://', { cert, key }],
  ['amqps', 'must contain "username" and "password"', { username: 'hunter2', cert, key }],
  [
    'https',
    'unknown property "X-Api-Key". Allowed properties: "signingSecret", "authorization", "headers"',
    { 'X-Api-Key': 'hunter2' },
  ],
  ['https', 'unknown property (not shown)', { [SIGNING_SECRET]: '' }],
  ['https', '"headers" in the secret must be an object', { headers: 'X-Api-Key: hunter2' }],
  ['https', '(not shown) in the secret must have a name without', { headers: { 'X-Api-Key: hunter2': 'a' } }],
  ['https', '"X-Api-Key" in the secret must be one line', { headers: { 'X-Api-Key': 'hunter2\r\nHost: a' } }],
  ['https', '"Content-Length" in the secret is managed by the relay', { headers: { 'Content-Length': '1' } }],
  ['https', '"Webhook-Id" in the secret is managed by the relay', { headers: { 'Webhook-Id': '1' } }],
  ['https', 'is specified twice', { authorization: 'hunter2', headers: { Authorization: 'hunter2' } }],
])('an invalid destination secret for %s is rejected with an error that contains: %s', (kind, message, secret) => {
  expect(() => parse(kind, secret)).toThrow(message)
  expect(() => parse(kind, secret)).not.toThrow('hunter2')
})

it('an empty cert and a null key in a RabbitMQ secret are ignored without a warning', () => {
  expect(parse('amqps', { ...credentials, cert: '', key: null })).toEqual({ tls: {}, warnings: [] })
})

it('the relay delivers to a webhook and logs its ignored URL fragment and CA certificate once each', async () => {
  const { url } = await startWebhookEndpoint()
  vi.stubEnv('TEST_SECRET', JSON.stringify({ ca }))

  const destinations = { partner: { type: 'webhook', url: `${url}#private`, secretEnv: 'TEST_SECRET' } } as const
  const publishers = createPublishers({ destinations, source: 'orders', requestTimeoutMs: 60_000 })
  onTestFinished(() => publishers.close().finally(() => vi.unstubAllEnvs()))
  const telemetry = new RecordingTelemetry()

  for (const _pass of [1, 2]) {
    expect(await send((await publishers.open(telemetry, undefined)).get('partner')!)).toMatchObject([
      { kind: 'accepted' },
    ])
  }
  expect(telemetry.logged('setting-ignored')).toEqual([
    {
      setting: 'destinations.partner',
      reason: expect.stringContaining('fragment (starting at "#") is not sent') as string,
    },
    { setting: 'destinations.partner', reason: expect.stringContaining('"ca" in the secret is ignored') as string },
  ])
  expect(JSON.stringify(telemetry.logs)).not.toContain('private')
})
