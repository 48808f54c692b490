import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parseSettings, toEnvironment } from '../../../src/config/parse.js'
import { checkRelaySettings } from '../../../src/config/relay-tuning.js'
import { routing } from '../../../src/config/routing.js'
import { migrateSettings, relaySettings } from '../../../src/config/settings.js'
import { relayVersion } from '../../../src/core/model/version.js'

const environment = {
  OUTBOX_CLUSTER_ARN: 'arn:aws:rds:eu-west-1:111122223333:cluster:orders',
  OUTBOX_SECRET_ARN: 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:relay-AbCdEf',
  OUTBOX_DATABASE: 'orders',
  OUTBOX_INSTALLATION: 'orders',
  OUTBOX_DESTINATIONS: '{"bus":{"type":"eventbridge","eventBusName":"orders"}}',
}
const parse = (changes: Readonly<Record<string, string>> = {}) =>
  parseSettings(relaySettings, { ...environment, ...changes })

describe('settings from environment variables', () => {
  it('everything except the database, installation and destinations has a default', () => {
    expect(parse()).toMatchObject({
      schema: 'outbox',
      source: null,
      leaseSeconds: 15,
      passSeconds: 75,
      maxAttempts: 10,
      profile: 'continuous',
    })
    expect(Object.isFrozen(parse())).toBe(true)
  })

  it.each(Object.keys(environment))('an empty %s causes a one-line error', (name) => {
    expect(() => parse({ [name]: '' })).toThrow(new RegExp(`^${name} is not set\\. Set it to [^\\n]+$`))
  })

  it.each([
    [
      'OUTBOX_CLUSTER_ARN',
      'orders',
      'must be the ARN of an Aurora cluster (arn:aws:rds:<region>:<account>:cluster:<name>). Received: "orders"',
    ],
    ['OUTBOX_SCHEMA', 'public; DROP', 'must be a plain lower-case schema name. Received: "public; DROP"'],
    ['OUTBOX_SCHEMA', 'outbox ', 'Received: "outbox "'],
    ['OUTBOX_SCHEMA', 'outbox\r', 'Received: "outbox\\r"'],
    ['OUTBOX_LEASE_SECONDS', '5', '>=6. Received: "5"'],
    ['OUTBOX_LEASE_SECONDS', 'soon', 'must be an integer. Received: "soon"'],
    ['OUTBOX_PROFILE', 'fast', '"continuous"|"drain"|"on-demand". Received: "fast"'],
    ['OUTBOX_SOURCE', 'aws.orders', 'must not begin with "aws."'],
    [
      'OUTBOX_DESTINATIONS',
      '{',
      'must be JSON (check that your shell has not removed the double quotes). Received: "{"',
    ],
    ['OUTBOX_DESTINATIONS', '{}', 'must contain at least one destination. Received: {}'],
    ['OUTBOX_DESTINATIONS', '{"a b":{"type":"sqs","queueUrl":"https://x/1/q"}}', 'a b'],
    [
      'OUTBOX_DESTINATIONS',
      '{"q":{"type":"sqs","queueUrl":"https://x/1/q","fifo":true}}',
      'q: Unrecognized key: "fifo"',
    ],
  ])('%s = %s is rejected', (name, value, message) => {
    const attempt = (): unknown => parse({ [name]: value })

    expect(attempt).toThrow(message)
    expect(attempt).toThrow(new RegExp(`^${name} is invalid: `))
  })

  it.each([
    [
      { OUTBOX_LEASE_SECONDS: '15', OUTBOX_REQUEST_TIMEOUT_MS: '9000' },
      'OUTBOX_REQUEST_TIMEOUT_MS is 9000, but must be below 8000 so that requests finish before the 15 s lease expires. Reduce it or increase OUTBOX_LEASE_SECONDS',
    ],
    [
      { OUTBOX_RETRY_BASE_MS: '900', OUTBOX_RETRY_CAP_MS: '800' },
      'OUTBOX_RETRY_BASE_MS is 900, but must not exceed OUTBOX_RETRY_CAP_MS (800)',
    ],
  ] as const)('the conflicting values %j are rejected', (changes, message) => {
    expect(() => checkRelaySettings(parse(changes))).toThrow(message)
  })

  it('toEnvironment reproduces the parsed variables without adding defaults', () => {
    const OUTBOX_ROUTES =
      '[{"eventType":"Order*","to":["bus","queue"],"onFailure":"skip"},{"eventType":"*","to":"bus"}]'
    const values = parseSettings(migrateSettings, { ...environment, OUTBOX_ROUTES, OUTBOX_MIGRATE_SECONDS: '45' })
    const written = toEnvironment(migrateSettings, values)

    expect(written).toEqual({ ...environment, OUTBOX_ROUTES, OUTBOX_MIGRATE_SECONDS: '45' })
    expect(parseSettings(migrateSettings, written)).toEqual(values)
  })
})

describe('routing', () => {
  const route = { eventType: 'Order*', to: ['bus', 'orders'] }

  it('sends everything to a single destination if there are no routes', () => {
    expect(routing(['bus'], [])).toEqual({ destinations: ['bus'], routes: [{ eventType: '*', to: 'bus' }] })
  })

  it('adds no default route if there are routes or several destinations', () => {
    expect(routing(['bus'], [{ eventType: 'Order*', to: 'bus' }]).routes).toEqual([{ eventType: 'Order*', to: 'bus' }])
    expect(routing(['bus', 'orders'], []).routes).toEqual([])
    expect(routing(['bus', 'orders'], [route]).routes).toEqual([route])
  })

  it('rejects a route to a destination that is not configured', () => {
    expect(() => routing(['bus'], [route])).toThrow(
      'routes[0].to sends "Order*" to "orders", which is not configured. Configured destinations: bus',
    )
  })

  it('accepts 100 destinations and 1,000 routes, and no more', () => {
    const names = Array.from({ length: 100 }, (_, index) => `queue${index}`)
    const routes = Array.from({ length: 1000 }, (_, index) => ({ eventType: `Type${index}`, to: 'queue0' }))

    expect(routing(names, routes).routes).toHaveLength(1000)
    expect(() => routing([...names, 'bus'], routes)).toThrow(
      'destinations has 101 entries, which exceeds the limit of 100.',
    )
    // The extra route never applies, so this also shows that the routes aren't compared first.
    expect(() => routing(names, [...routes, { eventType: 'Type0', to: 'queue1' }])).toThrow(
      'routes has 1001 entries, which exceeds the limit of 1000.',
    )
  })

  it('rejects a route that follows a catch-all route', () => {
    expect(() => routing(['bus', 'orders'], [{ eventType: '*', to: 'bus' }, route])).toThrow(
      'routes[1] can never match because routes[0] matches all events ("*"). Move the catch-all route to the end',
    )
  })
})

describe('the relay version in the schema check', () => {
  it('matches the package version', () => {
    const { version } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')) as {
      version: string
    }

    expect(version.split('-')[0]).toBe(relayVersion)
  })
})
