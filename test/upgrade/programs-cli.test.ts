import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import * as currentCli from '../../src/cli/main.js'
import * as currentLocal from '../../src/local/index.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { runOutbox } from '../support/commands/outbox-command.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { buildLegacyEnvironment, loadReleased, runSql } from './programs-support.js'

// The same script runs on both releases, and 6b76a10's output is the expectation.
const releasedCli = loadReleased('src/cli/main.js') as typeof currentCli
const releasedLocal = loadReleased('src/local/stack.js') as typeof currentLocal
const configFile = path.join(createSuiteFolder(), 'relay.json')
const id = (number: number): string => `0197f3a2-7c1e-7d33-9a3b-${String(number).padStart(12, '0')}`

/**
 * Only the presence of these is compared: they differ from run to run, are prose, or are listed on the upgrade page.
 */
const VARYING_FIELDS =
  /Ms$|Seconds$|Version$|^(schema|shard|seq|brokerMessageId|lastError|error|estimatedRows|tableBytes|indexBytes|held|attempts|checks)$/

function normalizeOutput(json: string): object {
  return JSON.parse(json, (key, value: unknown) => (VARYING_FIELDS.test(key) ? 'present' : value)) as object
}

async function startWithEvents(
  { startLocalStack }: typeof currentLocal,
  table: string,
  trigger: string,
): Promise<currentLocal.LocalStack> {
  const stack = await startLocalStack({ port: 0, relays: 0, configFile, log: () => undefined })
  const large = JSON.stringify({ text: 'x'.repeat(2000) })
  await runSql(
    stack,
    `INSERT INTO ${table} (id, event_type, ordering_key, payload, headers, destination)
     VALUES ('${id(1)}', 'Paid', 'a', '{}', '{"trace":"1"}', 'work'),
            ('${id(2)}', 'Large', 'b', '${large}', NULL, NULL),
            ('${id(3)}', 'Behind', 'b', '{}', NULL, 'work'),
            ('${id(4)}', 'Bulk', NULL, '${large}', NULL, NULL),
            ('${id(5)}', 'Bulk', NULL, '${large}', NULL, NULL),
            ('${id(6)}', 'Bulk', NULL, '${large}', NULL, NULL);
     ALTER TABLE ${table} DISABLE TRIGGER ${trigger};
     INSERT INTO ${table} (id, event_type, payload) VALUES ('${id(7)}', 'Unqueued', '{}');
     ALTER TABLE ${table} ENABLE ALWAYS TRIGGER ${trigger}`,
  )
  return stack
}

async function run(cli: typeof currentCli, stack: currentLocal.LocalStack, line: string): Promise<object> {
  const environment = buildLegacyEnvironment(stack)
  for (const [name, value] of Object.entries(environment)) {
    vi.stubEnv(name, value)
  }
  const terminal = fakeTerminal({ environment })
  const code = await cli.runCli([...line.split(' '), '--json'], terminal)
  expect(terminal.errText()).not.toContain('were omitted')
  return { code, output: normalizeOutput(terminal.outText() || '{}') }
}

describe('a script written for the CLI of release 6b76a10', () => {
  let before: currentLocal.LocalStack
  let after: currentLocal.LocalStack

  beforeAll(async () => {
    const destinations = {
      work: { type: 'sqs', queueUrl: 'jobs.fifo', maxBytes: 1024 },
      news: { type: 'sns', topicArn: 'updates' },
      bus: { type: 'eventbridge', eventBusName: 'shop' },
    }
    await writeFile(
      configFile,
      JSON.stringify({ destinations, default: 'work', retryCapMs: 2000, keyRows: 10, retentionSeconds: 600 }),
    )
    before = await startWithEvents(releasedLocal, 'outbox', 'outbox_enqueue')
    after = await startWithEvents(currentLocal, 'outbox.events', 'enqueue')
  })

  afterAll(async () => {
    vi.unstubAllEnvs()
    await Promise.all([before?.stop(), after?.stop()])
  })

  it('gets the same local resources and relay result fields from its old configuration file', async () => {
    expect(Object.keys(after)).toEqual(expect.arrayContaining(Object.keys(before)))
    const { eventBusName, topics, database } = before.description
    expect(after.description).toMatchObject({ eventBusName, topics, database })
    expect(after.description.queues['work']).toMatch(/\/jobs\.fifo$/)

    const { result } = await before.invoke('relay')
    const response = await fetch(`${after.description.endpoint}/_local/invoke/relay`, { method: 'POST' })
    const invocation = (await response.json()) as { result: object }

    expect(Object.keys(invocation.result)).toEqual(expect.arrayContaining(Object.keys(result as object)))
    expect(invocation.result).toMatchObject({ published: 1, failed: 4 })
    const { depth, failed } = (await after.state()).backlog
    expect((await before.state()).backlog).toMatchObject({ depth, failed })
  })

  it.each([
    'status',
    'migrate',
    'doctor',
    'list --event-type Paid',
    'list --event-type Behind',
    'list --status published',
    'list --status failed',
    'list --status unknown',
    'list --blocked',
    'list --blocked --key a',
    'list --blocked --status failed',
    `show ${id(1)} --payload`,
    `show ${id(2)}`,
    `show ${id(7)}`,
    'redrive --key b --dry-run',
    'redrive --event-type Large --error-code PayloadTooLarge --dry-run',
    'redrive --error-code Other --reason test',
    'redrive --rate 5 --reason test',
    'redrive --all --event-type Bulk --reason test',
    'redrive --event-type Bulk --rate 2 --limit 20000 --reason test',
    'release --key b --reason test',
    'discard --event-type Large --reason test',
    // Four events are pending by now, and must survive this.
    'discard --all --yes --reason test',
    'replay --event-type Paid --reason test',
    'replay --key a --yes --reason test',
    `show ${id(1)}`,
    'status',
  ])('gets the same exit code and JSON fields from outbox %s', async (line) => {
    const expected = await run(releasedCli, before, line)
    expect(await run(currentCli, after, line)).toMatchObject(expected)
  })

  it('sees an unavailable destination as an open circuit in status --json', async () => {
    await runSql(
      after,
      `UPDATE outbox.destinations
       SET failures = 3, paused_until = now() + interval '1 hour', error_code = 'AccessDenied', error = 'denied'
       WHERE name = 'work'`,
    )

    expect(await run(currentCli, after, 'status')).toMatchObject({
      output: {
        backlog: { openCircuits: 1, misconfiguredDestinations: 1 },
        circuits: [{ destination: 'work', state: 'open', failures: 3, configuration: true, heldEvents: 5 }],
      },
    })
  })
})

it('the CLI defines every flag from release 6b76a10 while hiding deprecated flags from --help', () => {
  const context = { terminal: fakeTerminal(), finish: () => undefined, willChange: () => undefined }
  const listFlags = (cli: typeof currentCli): string[] =>
    cli
      .createProgram(context)
      .commands.flatMap((command) => command.options.map(({ long }) => `${command.name()} ${long}`))

  expect(listFlags(currentCli)).toEqual(expect.arrayContaining(listFlags(releasedCli)))
  for (const command of currentCli.createProgram(context).commands) {
    expect(command.helpInformation()).not.toMatch(
      /--(event-type|error-code|blocked|rate|yes|orders|outage-seconds|swallow)|"published"/,
    )
  }
})

it('outbox demo still supports the deprecated --orders and --outage-seconds flags', async () => {
  const { code, out, err } = await runOutbox(['demo', '--orders', '40', '--outage-seconds', '0', '--json'])

  expect(code, err).toBe(0)
  expect(JSON.parse(out)).toMatchObject({
    committed: 40,
    published: 40,
    consumed: 40,
    lost: 0,
    orderViolations: 0,
    failed: 0,
  })
})
