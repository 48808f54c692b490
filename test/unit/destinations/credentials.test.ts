import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { parsePartialConfig } from '../../../src/config/file/parse.js'
import { parseSettings } from '../../../src/config/parse.js'
import { relaySettings } from '../../../src/config/settings.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { createPublishers } from '../../../src/destinations/publishers.js'
import { parseLogin } from '../../../src/destinations/rabbitmq/login.js'
import { checkSecretEnv, createSecretReader } from '../../../src/destinations/shared/secret-reader.js'
import { selectRelayEnvironment } from '../../../src/local/config/credentials.js'
import { planResources } from '../../../src/local/config/resources.js'
import { send } from '../../support/destinations/open-publisher.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { SIGNING_SECRET, startWebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'

const secretArn = 'arn:aws:secretsmanager:eu-west-1:123456789012:secret:partner-AbCdEf'
const webhook = { type: 'webhook', url: 'https://example.com/private' } as const
const rabbitmq = { type: 'rabbitmq', url: 'amqps://example.com', exchange: 'orders' } as const

afterEach(() => void vi.unstubAllEnvs())

describe('an invalid destination', () => {
  it.each([
    ['an HTTP URL', { ...webhook, url: 'http://example.com/private' }, 'url must be an https:// URL'],
    [
      'an HTTP host that only resembles loopback',
      { ...webhook, url: 'http://127.0.0.1.example.com?private' },
      'url must be an https:// URL',
    ],
    [
      'an HTTP URL with allowHttp set to false',
      { ...webhook, url: 'http://orders:8080/private', allowHttp: false },
      'Set allowHttp to true',
    ],
    [
      'an FTP URL',
      { ...webhook, url: 'ftp://orders/private', allowHttp: true },
      'url must be an https:// or http:// URL',
    ],
    ['a URL without a scheme', { ...webhook, url: 'example.com/private' }, 'Received: "example.com/***"'],
    [
      'a secret instead of a variable name in secretEnv',
      { ...webhook, secretEnv: 'whsec_private' },
      'secretEnv must be the name of an environment variable',
    ],
    ['both secretArn and secretEnv', { ...webhook, secretArn, secretEnv: 'A' }, 'has both secretArn and secretEnv'],
    ['an array instead of a settings object', [webhook], 'must be an object'],
    [
      'a password in its AMQP URL',
      { ...rabbitmq, url: 'amqps://relay:private@example.com' },
      'url must not contain a user or password',
    ],
    [
      'a slash in its AMQP password',
      { ...rabbitmq, url: 'amqps://relay:private/1@example.com' },
      'url must be amqps://',
    ],
    [
      'an AMQP password that resembles a port and path',
      { ...rabbitmq, url: 'amqps://relay:1/private@example.com', secretArn },
      'url must be amqps://',
    ],
    [
      'a query in its AMQP URL',
      { ...rabbitmq, url: 'amqps://example.com/shop?heartbeat=private' },
      'Remove all query parameters, including "heartbeat"',
    ],
    ['an unescaped slash in its virtual host', { ...rabbitmq, url: 'amqps://example.com//private' }, 'as %2F'],
    ['a 256-byte routing key', { ...rabbitmq, routingKey: 'é'.repeat(128) }, 'routingKey must be at most 255 bytes'],
    ['a remote broker but no secret', rabbitmq, 'needs secretArn or secretEnv'],
  ])('is rejected in the configuration file if it has %s', (_, partner, message) => {
    const parse = (): unknown => parsePartialConfig({ destinations: { partner } })

    expect(parse).toThrow(message)
    expect(parse).not.toThrow('private')
  })

  it('is rejected in OUTBOX_DESTINATIONS without leaking the URL', () => {
    const { destinations } = relaySettings
    const environment = { [destinations.env]: JSON.stringify({ partner: { ...webhook, format: 'xml' } }) }

    expect(() => parseSettings({ destinations }, environment)).toThrow(/^[^/]*Received: "xml"$/)
  })
})

it('allowHttp permits plain HTTP to a remote host in the configuration file', () => {
  const partner = { type: 'webhook', url: 'http://orders:8080/events', allowHttp: true }

  expect(parsePartialConfig({ destinations: { partner } }).destinations).toEqual({ partner })
})

it('plain HTTP to a remote host requires allowHttp in OUTBOX_DESTINATIONS', () => {
  const partner = { type: 'webhook', url: 'http://orders:8080/events', allowHttp: true }
  const { destinations } = relaySettings
  const parse = (destination: object): unknown =>
    parseSettings({ destinations }, { [destinations.env]: JSON.stringify({ partner: destination }) })

  expect(parse(partner)).toEqual({ destinations: { partner } })
  expect(() => parse({ ...partner, allowHttp: undefined })).toThrow('allowHttp')
})

it('the secret cache reloads after 5 minutes, or after 5 s if refresh() is called', async () => {
  let nowMs = 0
  const reader = createSecretReader({ secretEnv: 'TEST_SECRET' }, (text) => text, { clock: { nowMs: () => nowMs } })
  const readAfter = (seconds: number, stored: string): Promise<string | undefined> => {
    nowMs += seconds * 1000
    vi.stubEnv('TEST_SECRET', stored)
    return reader.read()
  }

  await expect(readAfter(0, '')).rejects.toMatchObject({ code: 'SecretNotSet' })
  expect(await readAfter(0, 'first')).toBe('first')
  expect(await readAfter(299, 'second')).toBe('first')
  expect(await readAfter(1, 'second')).toBe('second')

  reader.refresh()
  expect(await readAfter(4, 'third')).toBe('second')
  expect(await readAfter(1, 'third')).toBe('third')
  expect(await readAfter(300, '')).toBe('third')

  reader.refresh()
  await expect(readAfter(5, '')).rejects.toMatchObject({ code: 'SecretNotSet' })
  // The rejection may have applied to only one event, as a webhook's 400 often does.
  expect(await readAfter(0, '')).toBe('third')
  expect(await readAfter(10, '')).toBe('third')

  reader.refresh()
  expect(await readAfter(0, 'fourth')).toBe('fourth')
})

it('a malformed rotated secret is logged once while delivery continues with the cached secret', async () => {
  const { url } = await startWebhookEndpoint()
  const telemetry = new RecordingTelemetry()

  const destinations = { partner: { type: 'webhook', url, secretEnv: 'TEST_SECRET' } } as const
  const publishers = createPublishers({ destinations, source: 'orders', requestTimeoutMs: 60_000 })
  onTestFinished(() => publishers.close())
  const publisher = (await publishers.open(telemetry, undefined)).get('partner')!

  vi.stubEnv('TEST_SECRET', SIGNING_SECRET)
  await send(publisher)

  vi.stubEnv('TEST_SECRET', 'whsec_private')
  const clock = vi.spyOn(systemClock, 'nowMs').mockReturnValue(systemClock.nowMs() + 301_000)
  onTestFinished(() => clock.mockRestore())
  expect([...(await send(publisher)), ...(await send(publisher))]).toMatchObject([
    { kind: 'accepted' },
    { kind: 'accepted' },
  ])
  expect(telemetry.logged('configuration-error')).toEqual([
    {
      setting: 'destinations.partner',
      reason: expect.stringMatching(/secret.*keep using the previous credentials$/) as string,
    },
  ])
  expect(JSON.stringify(telemetry.logs)).not.toContain('private')
})

it('the startup check rejects malformed credentials in the secretEnv variable', async () => {
  vi.stubEnv('TEST_SECRET', 'relay:private')
  const source = { secretEnv: 'TEST_SECRET' }
  const reader = createSecretReader(source, (json, warn) => parseLogin(rabbitmq.url, json, warn))

  await expect(checkSecretEnv(source, reader)).rejects.toThrow(
    /^cannot use the credentials in TEST_SECRET: the secret must be a JSON object. Allowed properties: "username", .*"$/,
  )
})

it('the local stack requires a variable for each secret and forwards no unrelated variables', () => {
  const configured = { 'partner-eu': { ...webhook, secretArn }, broker: { ...rabbitmq, secretEnv: 'LOGIN' } }
  const { destinations } = planResources(configured, 'http://127.0.0.1')
  const requiredVariables = {
    OUTBOX_SECRET_PARTNER_EU: 'a',
    LOGIN: 'b',
    NODE_EXTRA_CA_CERTS: 'c',
    https_proxy: 'd',
    NODE_USE_ENV_PROXY: '1',
  }

  expect(selectRelayEnvironment(destinations, { ...requiredVariables, AWS_PROFILE: 'production' })).toEqual(
    requiredVariables,
  )
  expect(() => selectRelayEnvironment(destinations, { LOGIN: 'b' })).toThrow(
    'OUTBOX_SECRET_PARTNER_EU environment variable, which is not set',
  )
})
