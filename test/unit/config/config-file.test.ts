import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { CloudEvent } from 'cloudevents'
import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { parsePartialConfig, type PartialConfig, parseStackConfig } from '../../../src/config/file/parse.js'
import { useConfigFile } from '../../../src/config/file/read.js'
import { findLikelyMistakes } from '../../../src/config/likely-mistakes.js'
import { routing } from '../../../src/config/routing.js'
import type { Route } from '../../../src/core/model/route.js'
import { readLocalConfig } from '../../../src/local/config/local-config.js'
import { renderConfigSchema } from '../../../scripts/config-schema.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'
import { routePairs } from '../../support/destinations/route-pairs.js'

const folder = createSuiteFolder()
const file = path.join(folder, 'outbox.json')

function read(contents: string | Buffer): { readonly config: PartialConfig; readonly warnings: readonly string[] } {
  writeFileSync(file, contents)
  const warnings: string[] = []
  return { config: useConfigFile(file, parsePartialConfig, (line) => warnings.push(line.slice(file.length))), warnings }
}

describe('takeOverFrom in a configuration file', () => {
  it('requires source', () => {
    expect(() => parsePartialConfig({ installation: 'orders', takeOverFrom: 'shop' })).toThrow('source is missing')
  })

  it.each([{ takeOverFrom: 'shop', source: 'shop' }, { takeOverFrom: 'orders' }])('is accepted in %j', (config) => {
    expect(parsePartialConfig({ installation: 'orders', ...config })).toMatchObject(config)
  })
})

describe('loading a configuration file', () => {
  const config = { source: 'https://example.com/*shop*/', routes: [{ eventType: 'Größe📦*', to: 'bus' }] }
  const clean = JSON.stringify(config, null, 2)

  it.each([
    ['a byte order mark', `\uFEFF${clean}`],
    ['UTF-16LE', Buffer.from(`\uFEFF${clean}`, 'utf16le')],
    ['UTF-16BE', Buffer.from(`\uFEFF${clean}`, 'utf16le').swap16()],
    ['comments', `// orders\r\n${clean.replace('[', '[ /* first */')}`],
    ['a Latin-1 comment', Buffer.concat([Buffer.from('// Größe\n', 'latin1'), Buffer.from(clean)])],
    ['trailing commas', clean.replace('}', ',},').replace(']', '],')],
    ['$schema', JSON.stringify({ $schema: './config.schema.json', ...config })],
  ])('succeeds without warnings for a file with %s', (_, contents) => {
    expect(read(contents)).toEqual({ config, warnings: [] })
  })

  it.each([
    ['no contents', '', ':1:1: the file is not valid JSON (expected a value)'],
    [
      'a missing comma',
      '{\r\n "relays": 1\r\n "source": "a" }',
      ':3:2: the file is not valid JSON (expected "," before this position)',
    ],
    [
      'curly quotes',
      '{ “source”: 1 }',
      ':1:3: the file is not valid JSON (unexpected U+201C; names and strings need straight',
    ],
    ['a Latin-1 value', Buffer.from('{\n"source": "ö"}', 'latin1'), ':2:11: this string has bytes that are not UTF-8'],
    ['a Latin-1 name', Buffer.from('{"ö": 1}', 'latin1'), ':1:2: this string has bytes that are not UTF-8'],
    ['an incomplete UTF-16 character', Buffer.from('\uFEFF["\uD83D"]', 'utf16le'), ':1:2: this string has bytes'],
    [
      'UTF-16 but no byte order mark',
      Buffer.from(clean, 'utf16le'),
      ':1:2: the file is not valid JSON (unexpected U+0000; save the file as UTF-8',
    ],
    ['a key named __proto__', '{"__proto__": {"source": "a"}}', ':1:2: __proto__ is not a valid property'],
    ['an out-of-range value', '{ "relays": 9,\n "relay": {} }', ':1:3: relays must be at most 8'],
    [
      'an invalid array item',
      '{"routes": [{"eventType": "a", "to": "b"},\n {"to": 1, "eventType": "b"}]}',
      ':2:3: routes[1].to must be',
    ],
    ['a missing property', '{"routes": [\n  {"to": "b"}]}', ':2:3: routes[0].eventType is missing'],
    ['an unknown type', '{"destinations": {"a-b": {\n "type": "x"}}}', ':2:2: destinations["a-b"].type must be'],
    [
      'an incomplete destination',
      '{"destinations": {\n "a-b": {"type": "sqs"}}}',
      ':2:2: destinations.a-b needs queueArn',
    ],
    ['a repeated key', '{ "routes": [],\n  "routes": [] }', ':2:3: the key "routes" is repeated'],
    ['a repeated key in a list', '{"routes": [{"to": "a",\n "t\\u006f": "b"}]}', ':2:2: the key "to" is repeated'],
    ['a key named constructor', '{"source": {"constructor": null}}', ':1:2: source must be a string'],
    ['a huge key', `{"${'k'.repeat(500_000)}": 1}`, `:1:2: ${'k'.repeat(120)}... is not a valid property`],
    ['deep nesting', '['.repeat(100_000), ':1:33: the file is nested deeper than the limit of 32 levels'],
    ['too many values', `[${'1,'.repeat(60_000)}]`, ':1:100000: the file exceeds the limit of 50000 values'],
    ['too many bytes', ' '.repeat(1024 * 1024 + 1), ': the file is larger than the limit of 1 MiB'],
  ])('fails with an error that names the file and the problem if the file has %s', (_, contents, message) => {
    expect(() => read(contents)).toThrow(file + message)
  })

  it('warns about a route pattern that ends with whitespace', () => {
    const routes = [{ eventType: 'Order* ', to: 'bus' }]

    expect(read(JSON.stringify({ routes }, null, 2))).toEqual({
      config: { routes },
      warnings: [
        expect.stringContaining(
          ':4:7: warning: routes[0].eventType is "Order* ", which begins or ends with whitespace',
        ),
      ],
    })
  })

  it("warns about a consumer's event types that begin or end with whitespace", () => {
    const consumers = { stock: ['Order Placed', ' Paid'], 'e-mail': ['Paid '] }

    expect(read(JSON.stringify({ alarms: { consumers } }, null, 2)).warnings).toEqual([
      expect.stringContaining(':6:9: warning: alarms.consumers.stock[1] is " Paid", which begins or ends with'),
      expect.stringContaining(':9:9: warning: alarms.consumers["e-mail"][0] is "Paid ", which begins or ends with'),
    ])
  })

  it.each(['${STAGE}', 'token-private/${STAGE}/events', '${STAGE:-private}', '${STAGE?}'])(
    'warns that the placeholder in %s is not expanded, without printing the rest of the value',
    (eventType) => {
      const routes = [{ eventType, to: 'bus' }]
      const { config, warnings } = read(JSON.stringify({ routes }, null, 2))

      expect(config).toEqual({ routes })
      expect(warnings).toEqual([
        expect.stringContaining(':4:7: warning: routes[0].eventType contains ${STAGE}, which is used literally'),
      ])
      expect(warnings[0]).not.toContain('private')
    },
  )

  it.each(['$STAGE', '{STAGE}', '${aws:username}', '${}'])('does not treat %s as a placeholder', (eventType) => {
    expect(read(JSON.stringify({ routes: [{ eventType, to: 'bus' }] })).warnings).toEqual([])
  })

  it('prints only the first 20 warnings and a count of the rest', () => {
    const routes = Array.from({ length: 100 }, (_, index) => ({ eventType: ` ${index}`, to: 'bus' }))

    expect(read(JSON.stringify({ routes })).warnings.slice(20)).toEqual([': warning: and 80 more'])
  })
})

describe('a route after a broader pattern', () => {
  const check = (routes: readonly Route[]) => () => routing(['bus', 'billing'], routes)

  it('is refused with its location, the earlier route and the destinations that miss its events', () => {
    const destinations = { bus: { type: 'sqs', create: {} }, billing: { type: 'sqs', create: {} } }
    const routes = [
      { eventType: 'Order*', to: 'bus' },
      { eventType: 'OrderPaid', to: ['bus', 'billing'] },
    ]
    writeFileSync(file, JSON.stringify({ routes, destinations }, null, 2))

    expect(() => readLocalConfig(file)).toThrow(
      `${file}:7:5: routes[1] never applies because routes[0] ("Order*") matches first, so it sends nothing to "billing". ` +
        "Move it before that route, and include that route's destinations if they still need these events",
    )
  })

  it.each(routePairs.filter(({ isRefused }) => isRefused))('is refused if it loses something: %j', ({ routes }) => {
    expect(check(routes)).toThrow('routes[1] never applies because routes[0]')
  })

  it.each(routePairs.filter(({ isRefused }) => !isRefused))(
    'is accepted if it applies or is harmless: %j',
    ({ routes }) => {
      expect(check(routes)).not.toThrow()
    },
  )

  it('is accepted if its pattern is a CDK token', () => {
    const routes = [
      { eventType: '*[*', to: 'bus' },
      { eventType: '${Token[TOKEN.1]}', to: 'billing' },
    ]

    expect(check(routes)).not.toThrow()
  })
})

describe('the source setting', () => {
  it.each(['Order Service', 'größe', '100%', 'a[1]', 'a#b#c'])(
    '%s causes a warning, since the CloudEvents SDK rejects it',
    (source) => {
      expect(() => new CloudEvent({ type: 'Paid', source })).toThrow('invalid payload')
      expect(findLikelyMistakes({ source })).toMatchObject([{ id: 'sourceNotUri' }])
    },
  )

  it.each(['shop_outbox', 'urn:shop:orders', '/a%20b?c#d', 'https://[::1]/shop'])('%s causes no warning', (source) => {
    expect(new CloudEvent({ type: 'Paid', source }).validate()).toBe(true)
    expect(findLikelyMistakes({ source })).toEqual([])
  })
})

describe('config.schema.json', () => {
  it('accepts every example', () => {
    const schema = z.fromJSONSchema(JSON.parse(renderConfigSchema()) as z.core.JSONSchema.JSONSchema)

    for (const name of readdirSync('examples/config')) {
      const example = JSON.parse(readFileSync(path.join('examples/config', name), 'utf8')) as object
      // This validator compiles patterns without the Unicode flag, which the tag patterns require.
      expect(schema.safeParse({ ...example, tags: {} }).error, name).toBeUndefined()
    }
  })

  it.each([{ rout: [] }, { relay: { maxAttempts: 0 } }, { destinations: { a: { type: 'unknown' } } }])(
    'rejects %j',
    (mistake) => {
      const schema = z.fromJSONSchema(JSON.parse(renderConfigSchema()) as z.core.JSONSchema.JSONSchema)

      expect(schema.safeParse(mistake).success).toBe(false)
    },
  )
})

it('a stack rejects a configuration without a cluster', () => {
  const config = { installation: 'shop', destinations: { orders: { type: 'sqs', create: {} } } }

  expect(() => parseStackConfig(config)).toThrow(/^cluster is missing/)
})

it.each([
  [
    { OTEL_EXPORTER_OTLP_HEADERS: { 'api-key': 'private' } },
    'openTelemetry.OTEL_EXPORTER_OTLP_HEADERS must be a string',
  ],
  [['OTEL_EXPORTER_OTLP_HEADERS=api-key=private'], 'openTelemetry must be an object'],
])('the error for the invalid openTelemetry value %j does not reveal the API key', (openTelemetry, problem) => {
  expect(() => parsePartialConfig({ openTelemetry })).toThrow(problem)
  expect(() => parsePartialConfig({ openTelemetry })).not.toThrow('private')
})
