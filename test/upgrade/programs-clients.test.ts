import { execFile } from 'node:child_process'
import { chmod, copyFile, mkdir, readFile, symlink } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import * as inboxModule from '../../src/compat/inbox.js'
import * as currentLocal from '../../src/local/index.js'
import * as writerModule from '../../src/compat/writer.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { runOutbox } from '../support/commands/outbox-command.js'
import { readQueue } from '../support/destinations/queue-reader.js'
import { buildLegacyEnvironment, firstRelease, loadReleased, runSql } from './programs-support.js'

const { createDataApiDatabase, createOutbox, createRdsDataClient, KeyBusyError } = writerModule
const releasedLocal = loadReleased('src/local/stack.js') as typeof currentLocal
const project = createSuiteFolder()
const example = path.join(project, 'place-order.mjs')
const event = { eventType: 'Paid', payload: {} }

beforeAll(async () => {
  await chmod(project, 0o755)
  await mkdir(path.join(project, 'node_modules'))
  await symlink(process.cwd(), path.join(project, 'node_modules/aurora-outbox-relay'))
  await copyFile(path.join(firstRelease, 'examples/javascript/place-order.mjs'), example)
})

it('the /writer and /inbox entry points have the same exports as in release 6b76a10', () => {
  expect(Object.keys(writerModule).sort()).toEqual(Object.keys(loadReleased('src/writer/index.js') as object).sort())
  expect(Object.keys(inboxModule).sort()).toEqual(Object.keys(loadReleased('src/inbox/index.js') as object).sort())
})

// The second stack opens the data of the first.
describe.each([
  { name: 'before the takeover', release: releasedLocal, data: 'kept' },
  { name: 'after the takeover', release: currentLocal, data: 'kept' },
  { name: 'on a fresh stack', release: currentLocal, data: 'fresh' },
])('a service written for release 6b76a10 that uses the current package, $name', ({ name, release, data }) => {
  const calls: string[] = []
  let stack: currentLocal.LocalStack
  let database: writerModule.DataApiDatabase
  let outbox: writerModule.Outbox

  const loseCommitReply = (): void =>
    stack.faults.set({
      seed: 1,
      rules: [
        { service: 'rds-data', operation: 'CommitTransaction', rate: 1, times: 1, fault: { kind: 'drop-reply' } },
      ],
    })

  beforeAll(async () => {
    stack = await release.startLocalStack({
      port: 0,
      relays: 0,
      dataDirectory: path.join(project, data),
      log: () => undefined,
    })
    const client = createRdsDataClient(sdkOptions(stack.description.endpoint))
    database = createDataApiDatabase({ ...stack.description, client, onCall: (outcome) => calls.push(outcome) })
    outbox = createOutbox({ database })
    await runSql(
      stack,
      'DROP TABLE IF EXISTS orders; CREATE TABLE orders (id bigint PRIMARY KEY, customer_id bigint, total numeric)',
    )
    if (release === releasedLocal) {
      await runSql(stack, await readFile(path.join(firstRelease, 'src/store/postgres/inbox.sql'), 'utf8'))
    }
  })

  afterAll(() => stack?.stop())

  it('delivers the events of the JavaScript and SQL examples', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [example, '41', '7', '19.90'], {
      env: buildLegacyEnvironment(stack),
    })
    await runSql(stack, await readFile(path.join(firstRelease, 'examples/sql/place-order.sql'), 'utf8'))

    await stack.invoke('relay')

    const rows = await runSql(stack, 'SELECT id, status FROM outbox_status ORDER BY created_at DESC LIMIT 3')
    expect(rows).toMatchObject([
      { status: 'published' },
      { status: 'published' },
      { status: 'published', id: stdout.trim() },
    ])
  })

  it('has concurrent writeEvents calls delivered in order, deduplicated by idempotency key', async () => {
    const keyed = { ...event, orderingKey: 'order', destination: 'fifo', unknownField: 1 }
    const ids = await outbox.transaction(async (tx) => {
      const once = { ...keyed, idempotencyKey: name }
      return (await Promise.all([keyed, once, once, keyed].map((newEvent) => tx.writeEvents([newEvent])))).flat()
    })
    expect(ids[2]).toBe(ids[1])

    await stack.invoke('relay')
    const received = await readQueue(
      stack.description.endpoint,
      stack.description.queues['fifo']!,
      ({ length }) => length >= 3,
    )

    expect(received.map(({ eventId }) => eventId)).toEqual([ids[0], ids[1], ids[3]])
  })

  it('detects a successful commit when the response is lost', async () => {
    loseCommitReply()
    const [id] = await outbox.transaction((tx) => tx.writeEvents([{ ...event, eventType: name }]))
    expect(await runSql(stack, `SELECT id FROM outbox WHERE event_type = '${name}'`)).toEqual([{ id }])

    loseCommitReply()
    await database.transaction((tx) => tx.execute('INSERT INTO orders (id) VALUES (1)'), {
      proof: () => ({ sql: 'SELECT id FROM orders WHERE id = 1', repeatable: true }),
    })
    expect(new Set(calls)).toEqual(new Set(['answered', 'failed']))
  })

  it('rolls back with KeyBusyError if an unawaited write uses a locked idempotency key', async () => {
    const busy = [{ ...event, idempotencyKey: 'busy' }]
    const holder = await database.begin()
    await outbox.writeEvents({ transactionId: holder.transactionId }, busy)
    const work = async (tx: writerModule.OutboxTransaction): Promise<void> => {
      await tx.execute("SET LOCAL lock_timeout = '50ms'")
      await tx.execute('INSERT INTO orders (id) VALUES (2)')
      void tx.writeEvents(busy)
    }

    await expect(outbox.transaction(work, { maxAttempts: 1 })).rejects.toBeInstanceOf(KeyBusyError)
    await holder.rollback()
    expect(await runSql(stack, 'SELECT id FROM orders WHERE id = 2')).toEqual([])
  })

  it('has its events validated against the destinations and routes passed to createOutbox', async () => {
    const warnings: writerModule.OutboxWarning[] = []
    const validatingOutbox = createOutbox({
      database,
      destinations: { bus: { type: 'eventbridge', eventBusName: 'bus', maxBytes: 1024 } },
      routes: [{ eventType: 'P?i*', to: 'bus' }],
      onWarning: (warning) => warnings.push(warning),
    })
    const write = (changes: Partial<writerModule.NewEvent>): Promise<unknown> =>
      validatingOutbox.transaction((tx) => tx.writeEvents([{ ...event, ...changes }]))

    await expect(write({ eventType: 'Other' })).rejects.toMatchObject({ field: 'eventType' })
    await expect(write({ destination: 'other' })).rejects.toMatchObject({ field: 'destination' })
    await expect(write({ payload: ['x'.repeat(1000)] })).rejects.toMatchObject({ field: 'payload' })

    await write({ orderingKey: 'later', availableAt: new Date() })
    expect(warnings).toMatchObject([{ code: 'ScheduledOrder', eventType: 'Paid' }])
  })

  it('handles each event once with handleOnce', async () => {
    const inbox = inboxModule.createInbox({ database })
    const effect = (): Promise<string> => Promise.resolve('done')
    await expect(inbox.handleOnce(name, () => Promise.reject(new Error('rolled back')))).rejects.toThrow('rolled back')

    loseCommitReply()
    expect(await inbox.handleOnce(name, effect)).toEqual({ handled: true, value: 'done' })
    expect(await outbox.transaction((tx) => inboxModule.handleOnce(tx, name, effect))).toEqual({ handled: false })
    expect(await inbox.handleOnce('before the takeover', effect)).toMatchObject({ handled: data === 'fresh' })
  })

  if (name === 'after the takeover') {
    it('can still run outbox status --schema public', async () => {
      const { out, err } = await runOutbox(['status', '--schema', 'public', '--json'], buildLegacyEnvironment(stack))
      expect(err).toBe('')
      expect(JSON.parse(out)).toMatchObject({ schema: 'outbox', problem: null })
    })
  }
})
