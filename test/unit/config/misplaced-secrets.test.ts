// People paste a secret where its ARN belongs, and platforms such as ECS put a secret's contents into a variable.
import { expect, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { parsePartialConfig } from '../../../src/config/file/parse.js'
import { parseSettings } from '../../../src/config/parse.js'
import { migrateSettings, relaySettings, type Setting } from '../../../src/config/settings.js'
import { classifyFailure } from '../../../src/db/data-api/classify.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'

const PASSWORD = 'Horse-7f3a'
const login = { username: 'admin', password: PASSWORD }
/** These values are recognizable as secrets in any setting. */
const recognizableSecrets = [
  JSON.stringify(login),
  `postgres://admin:${PASSWORD}@db/shop`,
  `host=db password=${PASSWORD}`,
  login,
  [login],
]
const allSecrets = [...recognizableSecrets, PASSWORD, `Bearer ${PASSWORD}`, { value: PASSWORD }]

type InputParser = (value: unknown) => unknown
const toText = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))
const createVariableParser =
  (setting: Setting<unknown>): InputParser =>
  (value) =>
    parseSettings({ setting }, { [setting.env]: toText(value) })
const clusterArn = 'arn:aws:rds:us-east-1:000000000000:cluster:shop'
const secretArn = 'arn:aws:secretsmanager:us-east-1:000000000000:secret:shop-AbCdEf'
const cluster =
  (key: string): InputParser =>
  (value) =>
    parsePartialConfig({ cluster: { clusterArn, secretArn, database: 'shop', [key]: value } })
const webhook = { type: 'webhook', url: 'https://example.com' }
const kafka = { type: 'kafka', bootstrapServers: 'broker:9092', topic: 'orders' }
const rabbitmq = { type: 'rabbitmq', url: 'amqps://broker', exchange: 'orders', secretEnv: 'LOGIN' }

function createDestinationParsers(base: { type: string }, ...keys: string[]): Record<string, InputParser> {
  const entries = keys.flatMap((key): [string, InputParser][] => [
    [
      `${base.type}.${key} in the file`,
      (value) => parsePartialConfig({ destinations: { one: { ...base, [key]: value } } }),
    ],
    [
      `${base.type}.${key} in a variable`,
      (value) => createVariableParser(relaySettings.destinations)({ one: { ...base, [key]: value } }),
    ],
  ])
  return Object.fromEntries(entries)
}

async function runFailingCommand(...args: string[]): Promise<never> {
  const terminal = fakeTerminal()
  await runCli(args, terminal)
  throw new Error(terminal.errText())
}

const secretInputs: Record<string, InputParser> = {
  OUTBOX_SECRET_ARN: createVariableParser(relaySettings.secretArn),
  OUTBOX_USER_SECRETS: (relay) => createVariableParser(migrateSettings.userSecrets)({ relay }),
  '--secret-arn': (value) => runFailingCommand('status', '--cluster-arn', clusterArn, '--secret-arn', toText(value)),
  '--user-secret': (value) => runFailingCommand('migrate', '--user-secret', `relay=${toText(value)}`),
  'cluster.secretArn': cluster('secretArn'),
  'cluster.secretKeyArn': cluster('secretKeyArn'),
  'cluster.password': cluster('password'),
  ...createDestinationParsers(webhook, 'secretArn', 'secretEnv', 'keyArn', 'secret', 'url', 'apiKey'),
  ...createDestinationParsers(kafka, 'secretArn', 'auth', 'sasl'),
  ...createDestinationParsers(rabbitmq, 'url'),
  'a header': (value) => parsePartialConfig({ destinations: { one: { ...webhook, headers: { 'x-api-key': value } } } }),
  'an invalid webhook with a header': (value) =>
    createVariableParser(relaySettings.destinations)({ one: { ...webhook, maxBytes: 1, headers: { a: value } } }),
  'truncated JSON': (value) =>
    createVariableParser(relaySettings.destinations)(JSON.stringify({ one: { secret: value } }).slice(0, -1)),
  "a Data API client's secretArn": (value) => {
    const serviceError = { name: 'InvalidSecretException', message: `Invalid secret ARN ${toText(value)}` }
    throw classifyFailure(serviceError, { resourceArn: clusterArn, secretArn: toText(value), database: 'shop' }).error
  },
}

const otherInputs: Record<string, InputParser> = {
  OUTBOX_CLUSTER_ARN: createVariableParser(relaySettings.resourceArn),
  OUTBOX_SCHEMA: createVariableParser(relaySettings.schema),
  OUTBOX_DESTINATIONS: createVariableParser(relaySettings.destinations),
  cluster: (value) => parsePartialConfig({ cluster: value }),
  'cluster.clusterArn': cluster('clusterArn'),
  'a destination': (one) => parsePartialConfig({ destinations: { one } }),
  ...createDestinationParsers(kafka, 'bootstrapServers', 'tls'),
}

const captureErrorMessage = (parseInput: InputParser, value: unknown): Promise<string> =>
  Promise.resolve(value)
    .then(parseInput)
    .then(
      () => '',
      (error: unknown) => (error as Error).message,
    )

test.each([
  ...Object.entries(secretInputs).map(([name, place]) => ({ name, place, values: allSecrets })),
  ...Object.entries(otherInputs).map(([name, place]) => ({ name, place, values: recognizableSecrets })),
])('an error about $name does not reveal a secret pasted into the value', async ({ place, values }) => {
  const errors = await Promise.all(values.map((value) => captureErrorMessage(place, value)))

  expect(errors.join('')).not.toBe('')
  expect(errors.filter((error) => error.includes(PASSWORD))).toEqual([])
})

const hook = `https://example.com/hooks/${PASSWORD}`
test.each([
  ['OUTBOX_DESTINATIONS', `{one:{type:webhook,url:${hook}}}`],
  ['OUTBOX_DESTINATIONS', `{one:{type:webhook,headers:{x-api-key:${PASSWORD}}}}`],
  ['OUTBOX_DESTINATIONS', hook],
  ['OUTBOX_DESTINATIONS', { one: hook }],
  ['a destination', hook],
  ['a destination', hook.replace('https://', '')],
  ['a destination', [`https://example.com?token=${PASSWORD}`]],
])('an error about %s does not reveal the webhook token in %j', async (name, value) => {
  const error = await captureErrorMessage(otherInputs[name]!, value)

  expect(error).toContain('Received')
  expect(error).not.toContain(PASSWORD)
})

test.each([
  ['OUTBOX_SECRET_ARN', clusterArn],
  ['--user-secret', clusterArn],
  ['cluster.secretArn', `${secretArn} `],
  ['kafka.auth in the file', 'SCRAM-SHA-512'],
  ['webhook.url in a variable', 'ftp://example.com'],
])('an error about %s shows the value %j because it does not look like a secret', async (name, value) => {
  expect(await captureErrorMessage(secretInputs[name]!, value)).toContain(value)
})
