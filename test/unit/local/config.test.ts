import { readdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { destinationTypes } from '../../../src/destinations/kinds.js'
import { readLocalConfig } from '../../../src/local/config/local-config.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'

describe("a deployment's configuration file in the local stack", () => {
  const directory = createSuiteFolder()

  const EXAMPLE_WITH_SERVERS = 'rds-with-brokers.json'
  const examples = readdirSync('examples/config').filter((name) => name !== EXAMPLE_WITH_SERVERS)

  it.each(examples)('examples/config/%s is accepted unchanged', (name) => {
    const { routing } = readLocalConfig(join('examples/config', name))

    expect(routing.routes.length).toBeGreaterThan(0)
  })

  it('is rejected at the line of a deployed server', () => {
    expect(() => readLocalConfig(join('examples/config', EXAMPLE_WITH_SERVERS))).toThrow(
      /rds-with-brokers\.json:\d+:\d+: destinations\.\w+ would send your test events to /,
    )
  })

  it.each([
    [{ type: 'webhook', url: 'https://partner.example.com/hooks/token' }, 'partner.example.com'],
    [{ type: 'webhook', url: 'https://hooks.corp.internal' }, 'hooks.corp.internal'],
    [{ type: 'webhook', url: 'https://[2001:db8::1]' }, '[2001:db8::1]'],
    [{ type: 'webhook', url: 'http://shop.elb.amazonaws.com', allowHttp: true }, 'shop.elb.amazonaws.com'],
    [{ type: 'rabbitmq', url: 'amqps://broker.example.com', exchange: 'x', secretEnv: 'LOGIN' }, 'broker.example.com'],
    [{ type: 'kafka', bootstrapServers: 'localhost:9092,b.example.com:9096', topic: 't' }, 'b.example.com'],
    [
      { type: 'kafka', bootstrapServers: 'b.kafka.amazonaws.com:9092', tls: false, topic: 't' },
      'b.kafka.amazonaws.com',
    ],
  ] as const)('is rejected if it has the destination %j', (out, host) => {
    expect(() => readLocalConfig({ destinations: { out } })).toThrow(
      `destinations.out would send your test events to ${host}. `,
    )
  })

  it.each([
    { type: 'webhook', url: 'https://localhost:8443' },
    { type: 'webhook', url: 'https://shop.localhost' },
    { type: 'webhook', url: 'https://shop.test' },
    { type: 'webhook', url: 'https://receiver:8443' },
    { type: 'webhook', url: 'https://host.docker.internal:3000' },
    { type: 'rabbitmq', url: 'amqps://rabbitmq', exchange: 'x', secretEnv: 'LOGIN' },
    { type: 'kafka', bootstrapServers: 'kafka:9093', topic: 't' },
    { type: 'webhook', url: 'http://host.docker.internal:3000', allowHttp: true },
    { type: 'rabbitmq', url: 'amqp://rabbitmq', exchange: 'x', secretEnv: 'LOGIN' },
    { type: 'kafka', bootstrapServers: 'kafka:9092', tls: false, topic: 't' },
    { type: 'kafka', bootstrapServers: '127.0.0.1:9093', tls: true, topic: 't' },
  ] as const)('can have the destination %j', (out) => {
    expect(readLocalConfig({ destinations: { out } }).destinations).toEqual({ out })
  })

  it('sets the source, schema, retention and relay options', () => {
    const file = {
      installation: 'shop',
      cluster: { create: {}, database: 'shop' },
      schema: 'billing',
      retentionDays: 1,
    }

    expect(readLocalConfig({ ...file, relay: { maxAttempts: 3 } })).toMatchObject({
      source: 'shop',
      schema: 'billing',
      retentionSeconds: 86_400,
      relay: { maxAttempts: 3, leaseSeconds: 15 },
    })
  })

  it('uses the default schema and routing if they are omitted', () => {
    expect(readLocalConfig({ source: 'orders' })).toMatchObject({
      source: 'orders',
      schema: 'outbox',
      routing: { destinations: ['bus', 'queue', 'fifo', 'topic'], routes: [{ eventType: '*', to: 'bus' }] },
    })
  })

  it('has its profile setting reported as ignored if it is "drain" but not if it is "on-demand"', () => {
    expect(readLocalConfig({ profile: 'on-demand', relays: 2 }).ignored).toEqual(['relays'])
    expect(readLocalConfig({ profile: 'drain' }).ignored).toEqual(['profile'])
  })

  const sqs = { type: 'sqs', create: {} }
  it.each<[string, unknown, string]>([
    ['is not JSON', '{', 'the file is not valid JSON ('],
    ['is not an object', [], 'config must be an object. Received: []'],
    [
      'has a relay setting at the top level',
      { maxAttempts: 3 },
      'maxAttempts is not a valid property. Remove it. For valid properties, see docs/reference/configuration.md',
    ],
    [
      'has a value out of range',
      { relay: { maxAttempts: 0 } },
      'relay.maxAttempts must be at least 1. Received: 0 (attempts)',
    ],
    [
      'has an unknown destination type',
      { destinations: { a: { type: 'unknown' } } },
      `destinations.a.type must be one of "${destinationTypes.join('", "')}". Received: "unknown"`,
    ],
    [
      'specifies a queue URL instead of an ARN',
      { destinations: { a: { type: 'sqs', queueUrl: 'https://sqs.eu-west-1.amazonaws.com/111122223333/a' } } },
      'destinations.a.queueUrl is not a valid property. Did you mean queueArn?',
    ],
    [
      'misspells a relay setting',
      { relay: { maxAttemps: 3 } },
      'relay.maxAttemps is not a valid property. Did you mean maxAttempts?',
    ],
    [
      'misspells a required property',
      { routes: [{ eventTyp: '*', to: 'bus' }] },
      'routes[0].eventTyp is not a valid property. Did you mean eventType?',
    ],
    [
      'has a destination with a space in its name',
      { destinations: { 'my queue': sqs } },
      'destinations["my queue"]: its name must be 1 to 64 letters, digits, ".", "-" or "_", beginning with a letter or digit',
    ],
    [
      'has a route to an unknown destination',
      { destinations: { a: sqs }, routes: [{ eventType: '*', to: 'nowhere' }] },
      'routes[0].to sends "*" to "nowhere", which is not configured. Configured destinations: a',
    ],
    [
      'has an SQS destination without a queue',
      { destinations: { a: { type: 'sqs' } } },
      'destinations.a needs queueArn (for an existing resource) or create (for a new one). Add one of them',
    ],
  ])('is rejected with an error that starts with the file path if it %s', async (_, content, message) => {
    const file = join(directory, 'outbox.json')
    await writeFile(file, typeof content === 'string' ? content : JSON.stringify(content))
    let errorMessage = ''

    try {
      readLocalConfig(file)
    } catch (error) {
      errorMessage = (error as Error).message
    }

    expect(errorMessage.replace(/:1:\d+:/, ':').slice(0, file.length + 2 + message.length)).toBe(`${file}: ${message}`)
  })

  it('is rejected if it cannot be read', () => {
    expect(() => readLocalConfig('nowhere.json')).toThrow('nowhere.json: the file cannot be read (ENOENT)')
  })
})
