// Tests that the CLI's actions finish, and that they report what really happened.
import { beforeEach, describe, expect, test } from 'vitest'
import { runAction } from '../../../src/cli/commands/run-action.js'
import { runCli } from '../../../src/cli/main.js'
import { withInterruption } from '../../../src/cli/output/interruption.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { SqlDatabase, SqlResult } from '../../../src/core/ports/index.js'
import { commandLine } from '../../../src/operations/format/command-line.js'
import { fakeTerminal, runOnDatabase } from '../../support/commands/fake-terminal.js'
import { delivered, failed, retryAfter, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('action_outcomes')
const { write, claim, settle, query, act } = rig

beforeEach(() => rig.clear(['a', 'b'], [{ eventType: '*', to: 'a' }]))

const outbox = (command: string) => runOnDatabase(rig.url, command.split(' '))
const countQueued = async () => (await query('SELECT 1 FROM outbox.queue')).length
const attempt = async (outcome: typeof failed, key: string | null = null) => {
  await write('E', key)
  await settle('a', await claim('a'), outcome)
}

test('a discard and a replay without --limit change more than 1,000 events', async () => {
  await write('E', 'k', 1001)

  expect(await outbox('discard --key k --reason r')).toMatchObject({ code: 0 })
  expect(await countQueued()).toBe(0)

  expect(await outbox('replay --status discarded --reason r')).toMatchObject({ code: 0 })
  expect(await countQueued()).toBe(1001)
})

test('a printed command for unacknowledged events leaves an acknowledged event alone', async () => {
  await attempt(failed)
  await act('acknowledge', {})
  await attempt(failed)
  const command = commandLine({ action: 'discard', filter: { unacknowledged: true } }, 'r')

  const { out } = await outbox(command.replace('outbox ', ''))

  expect(out).toBe('1 event discarded: 1 at "a"\n')
})

test('a replay reports the matching events that were already queued', async () => {
  await attempt(delivered)
  await attempt(delivered)
  await outbox('replay --all --limit 1 --reason r')

  expect((await outbox('replay --all --reason r')).err).toContain('skipped 1 matching event (replay skips')
})

describe.each(['', ' --limit 5'])('a real run%s', (limit) => {
  test.each([
    ['discard --all', () => write('E')],
    ['send --all', () => write('E', null, 1, { inMs: 60_000 })],
    ['reroute --all --to b', () => write('E', 'k')],
    ['release --all', () => attempt(failed, 'k')],
    ['retry --all', () => attempt(failed, 'k').then(() => act('release', {}))],
    ['replay --from 1h', () => attempt(delivered, 'k')],
  ])('of %s starts its notes with the risk that its dry run prints', async (command, setUp) => {
    await setUp()
    const [risk] = (await outbox(`${command} --dry-run`)).err.split('\n')

    const { err } = await outbox(`${command}${limit} --reason r`)

    expect(risk).toMatch(/^outbox: risk: /)
    expect(err.split('\n')[0]).toBe(risk)
  })
})

describe('events that are not delivered yet', () => {
  const PAUSED = 'outbox: "a" is paused, so its events wait until it is resumed\n'

  test.each([
    ['retry --all', () => attempt(failed)],
    ['retry --status pending', () => attempt(retryAfter(60_000))],
    ['send --all', () => write('E', null, 1, { inMs: 60_000 })],
    ['release --all', () => attempt(failed, 'k')],
    ['reroute --all --to a', () => write('E', null, 1, { destination: 'b' })],
    ['replay --all', () => attempt(delivered)],
  ])('are explained by %s if their destination is paused', async (command, setUp) => {
    await setUp()
    await outbox('pause a --reason r')

    expect((await outbox(`${command} --reason r`)).err).toContain(PAUSED)
  })

  test('are not blamed on the pause of the destination that they leave', async () => {
    await write('E')
    await outbox('pause a --reason r')

    expect(await outbox('reroute --all --to b --reason r')).toMatchObject({ code: 0, err: '' })
  })

  test('are explained if a replay queues them for a removed destination', async () => {
    await attempt(delivered)
    await rig.configure(['b'], [{ eventType: '*', to: 'b' }])

    expect((await outbox('replay --all --reason r')).err).toMatch(/^outbox: "a" is not configured, so its events wait/)
  })

  test.each([
    ['reroute --all --to b', () => Promise.resolve()],
    ['replay --status discarded', () => act('discard', {})],
  ])('are counted by %s if they stay scheduled', async (command, setUp) => {
    await write('E')
    await write('E', null, 2, { inMs: 3_600_000 })
    await setUp()
    await write('E', null, 1, { destination: 'b', inMs: 3_600_000 })

    expect((await outbox(`${command} --reason r`)).err).toContain('2 events are scheduled and wait until they are due')
  })

  test('are called scheduled by a retry that skips them', async () => {
    await write('E', null, 1, { inMs: 3_600_000 })

    expect((await outbox('retry --all --reason r')).err).toMatch(/1 scheduled at "a".*\n.*use outbox send\n$/)
  })

  test('appear in the JSON output', async () => {
    await write('E', 'k', 1, { destination: 'b', inMs: 3_600_000 })
    await outbox('pause a --reason r')

    const { out } = await outbox('reroute --all --to a --reason r --json')

    expect(JSON.parse(out)).toMatchObject({ events: 1, paused: ['a'], scheduled: 1 })
  })
})

describe.each([5, Infinity])('an action with the limit %s', (maxRows) => {
  const lostResponse = new SqlError('ambiguous', 'the connection was lost', { errorName: 'Test' })

  /** Runs an action on all events. `onChange` replaces each statement that changes events. */
  async function run(
    action: 'discard' | 'retry' | 'replay',
    onChange: (execute: () => Promise<SqlResult>, interrupt: () => void) => Promise<SqlResult>,
  ) {
    const stop = new AbortController()
    const execute: SqlDatabase['execute'] = (statement) =>
      /\.`?(act|replay)(_\w{8})?`?\(/.test(statement.sql)
        ? onChange(
            () => rig.executor.execute(statement),
            () => stop.abort(),
          )
        : rig.executor.execute(statement)

    const lines: string[] = []
    const outcome = await withInterruption(
      fakeTerminal({ stop: stop.signal }),
      { ...rig.executor, execute } as SqlDatabase,
      (database) =>
        runAction(
          { action, filter: {}, done: 'changed', limit: maxRows },
          { actor: 'test', reason: 'test', maxRows },
          { database, schema: 'outbox', say: (line) => lines.push(line) },
        ),
    ).catch((error: unknown) => error)
    return { outcome, lines }
  }

  test('returns the real count if it committed but its response was lost', async () => {
    await write('E', null, 2)

    const { outcome } = await run('discard', (execute) => execute().then(() => Promise.reject(lostResponse)))

    expect(outcome).toMatchObject({ result: { events: 2, destinations: [{ destination: 'a', events: 2 }] } })
  })

  test('says that the outcome is unknown if the audit log does not have its request yet', async () => {
    await write('E')

    const { outcome } = await run('discard', () => Promise.reject(lostResponse))

    expect(String(outcome)).toMatch(/may or may not have taken effect; .* audit log for request [\da-f-]{36}/)
  })

  test('returns the real count if it is interrupted during its last statement', async () => {
    await write('E', null, 2)

    const { outcome } = await run('discard', (execute, interrupt) => execute().finally(interrupt))

    expect(outcome).toMatchObject({ result: { events: 2 }, isUnfinished: false })
  })

  test('stops and counts its changes if it is interrupted before its last statement', async () => {
    await attempt(failed)
    await attempt(retryAfter(60_000))

    // A retry changes pending events first, and then failed ones.
    const { outcome, lines } = await run('retry', (execute, interrupt) => execute().finally(interrupt))

    expect(outcome).toMatchObject({ name: 'InterruptedError' })
    expect(lines).toEqual([expect.stringMatching(/^not finished: 1 event changed so far/)])
    expect(await query('SELECT action FROM outbox.audit')).toEqual([{ action: 'send' }])
  })

  test.runIf(maxRows === Infinity)(
    'prints flags that continue a replay without repeating or adding events',
    async () => {
      await attempt(delivered)
      const { outcome } = await run('replay', (execute, interrupt) =>
        execute()
          .finally(interrupt)
          .then(() => Promise.reject(lostResponse)),
      )
      const [, flags] = /rerun the command with (--until \S+ --replay-id \S+)$/.exec(String(outcome)) ?? []
      await attempt(delivered)

      expect(await outbox(`replay ${flags} --reason r`)).toMatchObject({ code: 3, out: '' })
    },
  )
})

test.each(['discard --all', 'pause a', 'refused discard --all'])(
  'outbox %s exits with 130 and changes nothing if it is interrupted at the start',
  async (command) => {
    await write('E')
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: rig.url }, stop: AbortSignal.abort() })

    expect(await runCli([...command.split(' '), '--reason', 'r'], terminal)).toBe(130)
    expect(await query('SELECT action FROM outbox.audit')).toEqual([])
  },
)
