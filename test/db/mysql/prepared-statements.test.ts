// Unlike the local Data API, Aurora's probably prepares every statement (docs/reference/support.md). Each test runs
// one component on a local stack and then asks MySQL to prepare the statements it sent.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { createConnection } from 'mysql2/promise'
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createProgram, runCli } from '../../../src/cli/main.js'
import {
  createDataApiDatabase,
  createInbox,
  createOutbox,
  createRdsDataClient,
  eraseEvents,
} from '../../../src/client/drivers/data-api.js'
import type { CallName } from '../../../src/console/contract.js'
import { handleCall } from '../../../src/console/handlers.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { parseSqlText } from '../../../src/db/mysql2/sql-text.js'
import { usingDatabase } from '../../../src/db/using-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import type { Faults } from '../../../src/local/faults/faults.js'
import { startMysql } from '../../../src/local/mysql/server.js'
import type { ServiceCall } from '../../../src/local/protocol/service-call.js'
import { dropServiceLogin, installServiceUser } from '../../../src/operations/install/service-user.js'
import { generatePassword } from '../../../src/secrets/login.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { longTimeouts } from '../../support/commands/relay-process.js'
import { createTestFolder } from '../../support/commands/temporary-folder.js'
import { MYSQL_FOR_DEBEZIUM } from '../../support/destinations/kafka-connect.js'
import { sdkOptions } from '../../support/local-stack/local-services.js'
import { startTestStack } from '../../support/local-stack/test-stack.js'

const config = {
  destinations: { bus: { type: 'eventbridge', create: {} }, queue: { type: 'sqs', create: {} } },
  routes: [{ eventType: '*', to: 'queue', onFailure: 'block' }],
  relay: longTimeouts,
} as const
// With a binary log, the checks for Debezium run too.
const server = await startMysql({ settings: MYSQL_FOR_DEBEZIUM })
afterAll(() => server.stop())
const options = {
  engine: 'mysql',
  mysqlUrl: server.url(''),
  relays: 0,
  inbox: 'off',
} as const
const { stack } = await startTestStack({ ...options, config })
const { environment } = stack
const { endpoint, resourceArn, secretArn, database: name, databaseUrl } = stack.description
const target = { resourceArn, secretArn, database: name }
const database = createDataApiDatabase({ ...target, client: createRdsDataClient(sdkOptions(endpoint)) })
const mysql = await createConnection(databaseUrl)
afterAll(() => mysql.end())

// The stack checks every request for injected faults, so this spy also sees requests from its functions.
const requests = vi.spyOn(stack.faults as Faults, 'plan')
beforeEach(() => {
  requests.mockClear()
  for (const [variable, value] of Object.entries(environment)) {
    vi.stubEnv(variable, value)
  }
})
afterEach(() => vi.unstubAllEnvs())

/**
 * Error 1064 means that a parameter isn't allowed in that position. Other errors refer to objects that no longer exist.
 */
const prepareErrorNumbers = new Set([1295, 1064])

/** Returns the statements of this test that MySQL cannot prepare. */
async function findUnpreparableStatements(): Promise<readonly string[]> {
  const calls = requests.mock.calls
    .map(([call]) => call as unknown as ServiceCall)
    .filter(({ operation }) => operation.endsWith('ExecuteStatement'))
  const statements = new Set(calls.map(({ request }) => (JSON.parse(request.body.toString()) as { sql: string }).sql))
  if (statements.size === 0) {
    throw new Error('No statement was sent through the Data API.')
  }
  const rejectedStatements: string[] = []

  for (const sql of statements) {
    const text = parseSqlText(sql).pieces.join('?')
    await mysql.prepare(text).then(
      () => mysql.unprepare(text),
      (error: unknown) => prepareErrorNumbers.has((error as { errno: number }).errno) && rejectedStatements.push(sql),
    )
  }
  return rejectedStatements
}

async function outbox(line: string): Promise<void> {
  const terminal = fakeTerminal({ environment })
  const code = await runCli(line.split(' '), terminal)
  // These two commands exit with 1 if they find a problem.
  if (code > (/^(status|doctor)/.test(line) ? 1 : 0)) {
    throw new Error(`outbox ${line}: ${terminal.errText()}`)
  }
}

const write = (count: number) =>
  database.transaction((tx) =>
    createOutbox().write(
      tx,
      Array.from({ length: count }, () => ({
        eventType: 'OrderPlaced',
        aggregateId: 'order',
        orderingKey: 'key',
        payload: {},
      })),
    ),
  )

test('MySQL can prepare every statement from DataApiUser', async () => {
  const login = {
    role: 'shop',
    name: 'shop_0123abcd',
    password: generatePassword(),
    hasInbox: true,
    timeoutSeconds: 30,
  }
  await usingDatabase({ kind: 'data-api', ...target }, async (opened) => {
    const context = {
      database: opened,
      schema: 'outbox',
      clock: systemClock,
      deadline: deadlineAfter(systemClock, 60_000),
    }
    await installServiceUser(context, login)
    await dropServiceLogin(context, login)
    await installServiceUser(context, login)
    await mysql.query(`CREATE DEFINER = ${login.name} VIEW own_view AS SELECT 1`)
    await dropServiceLogin(context, login)
  })

  expect(await findUnpreparableStatements()).toEqual([])
})

test('MySQL can prepare every statement from outbox.write, the inbox and eraseEvents', async () => {
  await outbox('migrate --inbox')
  await write(1)
  await write(3)
  const repeated = [{ eventType: 'OrderPaid', idempotencyKey: 'once', payload: {} }]

  for (const inbox of [
    createInbox({ database, consumer: 'stock' }),
    createInbox({ database, consumer: 'billing', ownsUnnamedInbox: true }),
  ]) {
    for (const id of ['first', 'first', 'second']) {
      await inbox.handle({ id }, (tx) => createOutbox().write(tx, repeated, { onDuplicate: 'skip' }))
    }
    await expect(inbox.handle({ id: 'failing' }, () => Promise.reject(new Error('no stock')))).rejects.toThrow(
      'no stock',
    )
    await database.transaction((tx) => inbox.once(tx, { id: 'third' }, () => Promise.resolve()))
    await inbox.prune({ olderThanDays: 30 })
  }
  await eraseEvents(database, { aggregateId: 'order', actor: 'support', reason: 'asked' })

  expect(await findUnpreparableStatements()).toEqual([])
})

test('MySQL can prepare every statement from the relay and the other functions', async () => {
  await write(2)
  // A payload of this size is read in pieces.
  await database.transaction((tx) =>
    createOutbox().write(tx, [{ eventType: 'Large', payload: { text: 'x'.repeat(900_000) } }]),
  )
  for (const handler of ['canary', 'monitor', 'relay', 'cleanup', 'monitor', 'migrate'] as const) {
    expect((await stack.invoke(handler)).error).toBeNull()
  }

  expect(await findUnpreparableStatements()).toEqual([])
})

const action = (words: string) => [`${words} --dry-run`, `${words} --reason test`]
const commands: Readonly<Record<string, (id: string) => readonly string[]>> = {
  migrate: () => ['migrate', 'migrate --inbox --schema consumer'],
  status: () => ['status'],
  list: () => [
    'list',
    'list --status failed --key list --oldest',
    'list --status delivered --from 1h --type OrderPlaced',
  ],
  show: (id) => [`show ${id}`, `show ${id} --payload`],
  retry: (id) => action(`retry --id ${id}`),
  send: () => action('send --type Later'),
  redrive: () => action('redrive --destination queue'),
  reroute: (id) => action(`reroute --id ${id} --to bus`),
  release: () => action('release --key release'),
  acknowledge: (id) => action(`acknowledge --id ${id}`),
  discard: (id) => action(`discard --id ${id}`),
  replay: () => action('replay --type OrderPlaced'),
  pause: () => ['pause --destination bus --reason test'],
  resume: () => ['resume --destination bus --reason test'],
  erase: (id) => [...action('erase --containing somebody'), ...action(`erase --id ${id}`)],
  doctor: () => ['doctor', 'doctor --repair --reason test'],
  metrics: () => ['metrics --once'],
}

test.each(Object.entries(commands))('MySQL can prepare every statement from outbox %s', async (key, buildLines) => {
  // The first event fails because SQS doesn't allow this character in an attribute. It blocks the second.
  const [id] = await database.transaction((tx) =>
    createOutbox().write(tx, [
      { eventType: 'Invalid\uFFFF', orderingKey: key, payload: {} },
      { eventType: 'OrderPlaced', orderingKey: key, payload: { name: 'somebody' } },
      { eventType: 'Later', availableAt: new Date('2100-01-01'), payload: {} },
    ]),
  )
  await stack.invoke('relay')
  requests.mockClear()
  for (const line of buildLines(id!)) {
    await outbox(line)
  }

  expect(await findUnpreparableStatements()).toEqual([])
})

test("MySQL can prepare every statement that shows or repairs a consumer's failure", async () => {
  await outbox('migrate --inbox')
  const [id] = await write(1)
  await stack.invoke('relay')
  await mysql.query('CALL outbox.record_failure(?)', [JSON.stringify({ eventId: id, consumer: 'picks' })])
  requests.mockClear()

  for (const line of [
    'status',
    'list --consumer picks',
    `show ${id} --payload`,
    ...action('discard --consumer picks --all'),
    'list --consumer picks --status discarded',
    ...action(`reopen --consumer picks --id ${id}`),
  ]) {
    await outbox(line)
  }

  expect(await findUnpreparableStatements()).toEqual([])
})

test('MySQL can prepare the queries that only outbox console uses', async () => {
  const [id] = await write(1)
  const calls = {
    now: {},
    groups: { filter: {} },
    events: { filter: {}, order: 'newest', limit: 10 },
    findEvent: { text: id },
    acts: { search: 'test', limit: 10 },
    auditedEvents: { auditIds: [1], offset: 0, limit: 10 },
    outcome: { requests: [id] },
  }
  await usingDatabase({ kind: 'data-api', ...target }, async (opened) => {
    const context = { database: opened, databaseName: name, schema: 'outbox', actor: 'ann', mayWrite: false }
    for (const [call, request] of Object.entries(calls)) {
      await handleCall(context, call as CallName, request)
    }
  })

  expect(await findUnpreparableStatements()).toEqual([])
})

test('MySQL can prepare every statement from the "outbox refused" command but not from "outbox adopt"', async () => {
  await mysql.query('CREATE TABLE messages (id SERIAL, event_type TEXT, payload TEXT)')
  await outbox('adopt --table messages')
  expect(await findUnpreparableStatements()).toContainEqual(expect.stringMatching(/^CREATE .*TRIGGER/))

  requests.mockClear()
  await mysql.query("INSERT INTO messages (event_type, payload) VALUES ('Broken', '{'), ('', '{}')")
  for (const line of [
    'refused',
    'refused show --row 1 --payload',
    ...action('refused send --row 2 --set event_type=Mended'),
    ...action('refused discard --all'),
    'doctor',
  ]) {
    await outbox(line)
  }

  expect(await findUnpreparableStatements()).toEqual([])
})

test('MySQL can prepare every statement for a Debezium destination except trigger changes', async () => {
  const folder = createTestFolder()
  const file = path.join(folder, 'outbox.json')
  writeFileSync(
    file,
    JSON.stringify({ installation: 'local', destinations: { cdc: { type: 'debezium', topic: 'orders' } } }),
  )
  await outbox('discard --destination queue --reason test')
  await outbox(`migrate --config ${file}`)

  // The migration creates a trigger, and so needs a direct connection.
  const migrationStatements = await findUnpreparableStatements()

  expect(migrationStatements.filter((sql) => !/^(CREATE|DROP) TRIGGER/.test(sql))).toEqual([])

  requests.mockClear()
  await write(1)
  for (const line of ['debezium', 'debezium --sql', `run --once --config ${file}`, 'status', 'doctor']) {
    await outbox(line)
  }
  expect((await stack.invoke('monitor')).error).toBeNull()

  expect(await findUnpreparableStatements()).toEqual([])
})

test('every CLI command has a prepared statement test or is explicitly exempt', () => {
  const otherCommands = {
    tried: ['reopen', 'adopt', 'refused', 'console', 'debezium', 'run'],
    createsRoutines: ['verify'],
    startsItsOwnDataApi: ['local', 'demo'],
  }
  const commandNames = createProgram({ terminal: fakeTerminal() } as never).commands.map((command) => command.name())

  expect(commandNames.sort()).toEqual([...Object.keys(commands), ...Object.values(otherCommands).flat()].sort())
})
