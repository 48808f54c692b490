import { Template } from 'aws-cdk-lib/assertions'
import { describe, expect, it } from 'vitest'
import { OutboxRelayStack, parseStackConfig } from '../../lib/index.js'
import { parseProcessConfig } from '../../src/config/file/process-config.js'
import { readLocalConfig } from '../../src/local/config/local-config.js'
import { readSections } from '../support/procedures/manual.js'
import { exampleConfig, exampleStack, temporaryApp } from './synthesis.js'
import { parseCodeBlocks } from '../support/manual/code-blocks.js'

type Json = Record<string, unknown>

/** Keys that identify a secret, a Lambda response or an event pattern. Any other JSON block counts as configuration. */
const OTHER_JSON_KEYS = ['signingSecret', 'batchItemFailures', 'detail-type']

const WEBHOOK = { type: 'webhook', url: 'https://partner.example.com/events' }
const BUS = { type: 'eventbridge', eventBusArn: 'arn:aws:events:eu-central-1:111122223333:event-bus/orders' }

/** The destination to complete in sections that show only its options. */
const DESTINATIONS: Readonly<Record<string, Json>> = {
  'guide/webhooks.md#Configure timeouts and rate limits': WEBHOOK,
  'reference/messages.md#Map headers': WEBHOOK,
  'reference/messages.md#Binary payloads': WEBHOOK,
  'reference/messages.md#Multiple sources': BUS,
}

const PROCESS_SECTIONS = ['guide/run-as-a-process.md#2. Choose a destination', 'guide/nestjs.md#Embed the relay']
const LOCAL_SECTION = 'operate/replay.md#Replay to one consumer'

function parseExamples(text: string): Json[] {
  // Blocks marked with an "example" comment are messages, which the publishers' tests check.
  const blocks = parseCodeBlocks(text)
    .filter(({ language, example }) => language === 'json' && example === undefined)
    .map(({ code }) => code.trim())
  const values = blocks.map((block) => JSON.parse(block.startsWith('"') ? `{${block}}` : block) as Json)

  return values.filter((value) => !OTHER_JSON_KEYS.some((key) => key in value))
}

/** Adds a fragment to the configuration page's first example, as that page instructs. */
function completeConfig(section: string, example: Json): Json {
  if ('installation' in example && 'cluster' in example) {
    return example
  }

  const base = exampleConfig()
  const isDestination = 'type' in example || section in DESTINATIONS
  const changes = isDestination ? { destinations: { example: { ...DESTINATIONS[section], ...example } } } : example
  return { ...base, ...changes, destinations: { ...(base.destinations as Json), ...(changes.destinations as Json) } }
}

describe("the manual's JSON configuration examples", () => {
  const sections = readSections()
  const stackExamples = [...sections]
    .filter(([section]) => !PROCESS_SECTIONS.includes(section) && section !== LOCAL_SECTION)
    .flatMap(([section, text]) => parseExamples(text).map((example) => [section, example] as const))

  it('examples are found in both the guides and the reference', () => {
    const pages = stackExamples.map(([section]) => section.split('#')[0])

    expect(pages).toContain('guide/webhooks.md')
    expect(pages).toContain('reference/configuration.md')
  })

  it.each(stackExamples)('the example in %s synthesizes a stack', (section, example) => {
    const config = parseStackConfig(completeConfig(section, example))

    const stack = new OutboxRelayStack(temporaryApp(), 'Example', { config })

    Template.fromStack(stack).hasResource('AWS::Scheduler::Schedule', {})
  })

  it.each(PROCESS_SECTIONS)('the example in %s is a valid configuration for outbox run', (section) => {
    const configs = parseExamples(sections.get(section)!).map(parseProcessConfig)

    expect(configs).toHaveLength(1)
  })

  it('the example in replay.md is a valid configuration for outbox local', () => {
    const examples = parseExamples(sections.get(LOCAL_SECTION)!)

    const configs = examples.map((destinations) => readLocalConfig({ destinations } as Json))

    expect(configs).toHaveLength(1)
  })
})

describe('the documented timing ranges', () => {
  it.each([
    ['a 13-minute schedule interval with 795-second runs', { tickMinutes: 13, relay: { passSeconds: 795 } }],
    ['a 60-minute schedule interval with the drain profile', { tickMinutes: 60, profile: 'drain', alarms: {} }],
    ['a request timeout of 7,999 ms with the default lease', { relay: { requestTimeoutMs: 7999 } }],
    ['a 30-second request timeout with a 49-second lease', { relay: { requestTimeoutMs: 30_000, leaseSeconds: 49 } }],
    ['an 11-second lease', { relay: { leaseSeconds: 11 } }],
  ])('synthesis accepts %s', (_, changes) => {
    expect(() => exampleStack(changes)).not.toThrow()
  })

  it.each([
    [
      'a 14-minute schedule interval',
      { tickMinutes: 14 },
      'from 1 to 13. For a longer interval, use the "drain" profile',
    ],
    ['a 10-second lease', { relay: { leaseSeconds: 10 } }, 'Reduce it or increase relay.leaseSeconds'],
  ])('synthesis rejects %s and suggests a fix', (_, changes, advice) => {
    expect(() => exampleStack(changes)).toThrow(advice)
  })
})
