import { describe, expect, onTestFinished, test } from 'vitest'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { diagnose } from '../../../src/operations/diagnostics/diagnose.js'
import { readResumes } from '../../../src/store/monitor/resumes.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { delivered, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('catch_up')
const outbox = (...args: readonly string[]) => runOnDatabase(rig.url, args)

const now = rig.engine === 'mysql' ? 'UTC_TIMESTAMP(3)' : 'now()'
const secondsAgo = (seconds: number) => `${now} - INTERVAL '${seconds}' SECOND`

async function startWithRelay(destinations: string[]): Promise<void> {
  await rig.clear(destinations, [{ eventType: '*', to: destinations }])
  await rig.query('DELETE FROM outbox.passes')
  await rig.query(`INSERT INTO outbox.passes (id, kind, version, started_at, ended_at, totals)
    VALUES ('1', 'relay', '1.0.0', ${now}, ${now}, '{}')`)
}

test('outbox status says that only the resumed destination is catching up', async () => {
  await startWithRelay(['a', 'b', 'c'])
  await rig.write('E')
  await rig.query(`UPDATE outbox.queue SET due_at = ${secondsAgo(120)}`)

  for (const [command, destination] of [
    ['pause', 'a'],
    ['resume', 'a'],
    ['pause', 'b'],
    ['resume', 'b'],
    ['pause', 'b'],
  ] as const) {
    await outbox(command, destination, '--reason', 'test')
  }
  const { out } = await outbox('status')

  expect(await readResumes(rig.executor, 'outbox')).toMatchObject([{ destination: 'a' }])
  expect(out).toContain('"a" is catching up after a pause')
  expect(out).toContain('"b" is paused')
  expect(out).toContain('events are late at "c"')
})

describe('a destination whose events were rejected two minutes ago', () => {
  const missing = {
    kind: 'retry',
    charge: false,
    delayMs: 0,
    errorCode: 'ResourceNotFoundException',
    error: 'no bus',
  } as const

  async function rejectEvents(): Promise<void> {
    await startWithRelay(['a'])
    await rig.write('E', null, 5)
    await rig.settle('a', await rig.claim('a'), missing)
    await rig.query(`UPDATE outbox.queue SET due_at = ${secondsAgo(120)}, tried_at = ${secondsAgo(60)}`)
  }

  const recoveries = {
    'a pause': async () => {
      await outbox('pause', 'a', '--reason', 'test')
      await outbox('resume', 'a', '--reason', 'test')
      await rig.query(`UPDATE outbox.audit SET at = ${secondsAgo(5)}`)
    },
    'an outage': async () => {
      await rig.settle('a', await rig.claim('a', { maxRows: 1 }), delivered)
      await rig.query(`UPDATE outbox.receipts SET at = ${secondsAgo(5)}`)
    },
  }

  test.each(['a pause', 'an outage'] as const)('is only catching up after %s until it fails again', async (stop) => {
    await rejectEvents()
    await recoveries[stop]()

    const { out: recovered } = await outbox('status')
    await rig.settle('a', await rig.claim('a'), missing)
    const { out: brokenAgain } = await outbox('status')

    expect(recovered).toContain(`"a" is catching up after ${stop}`)
    expect(recovered).not.toMatch(/Action required|ResourceNotFound/)
    expect(brokenAgain).toMatch(/ResourceNotFoundException at "a"[^]*Action required/)
  })

  test.each(['retrying events', 'backing off'])(
    'requires no action if it has been recreated and the relay is %s',
    async (state) => {
      await rejectEvents()
      await recoveries['a pause']()
      await rig.settle('a', await rig.claim('a'), { ...missing, errorCode: 'DestinationRecreated', error: 'it exists' })
      await rig.query(`UPDATE outbox.queue SET due_at = ${secondsAgo(3600)}`)
      if (state === 'backing off') {
        await rig.query(`UPDATE outbox.destinations
        SET failures = 1, paused_until = ${secondsAgo(-30)}, error_code = 'DestinationRecreated', error = 'it exists'
        WHERE name = 'a'`)
      }

      const { out } = await outbox('status')

      expect(out).toContain('DestinationRecreated at "a"')
      expect(out).not.toContain('Action required')
      expect(out).toContain('replay the events')
      expect(out).toContain('pause it until they are')

      await outbox('pause', 'a', '--reason', 'test')
      const { out: paused } = await outbox('status')

      expect(paused).toMatch(/subscribe its consumers before you resume it/i)
      expect(paused).not.toContain('create it again')
    },
  )

  test('has not had an outage if it kept accepting other events', async () => {
    await rejectEvents()
    await rig.settle('a', await rig.claim('a', { maxRows: 1 }), delivered)
    await rig.query(`UPDATE outbox.receipts SET at = ${secondsAgo(100)}`)

    expect((await outbox('status')).out).toMatch(/ResourceNotFoundException at "a"[^]*Action required/)
  })

  test('keeps its error and the remaining steps while it is paused', async () => {
    await rejectEvents()
    await outbox('pause', 'a', '--reason', 'test')

    const { out } = await outbox('status')

    expect(out).toMatch(/"a" is paused after ResourceNotFoundException[^]*replay the events[^]*last error: no bus/)
    expect(out).toMatch(/if the problem is not fixed yet, create[^]*Subscribe its consumers before you resume it/)
  })
})

test('a resume between two reads is not reported as an outage', async () => {
  await startWithRelay(['a'])
  await outbox('pause', 'a', '--reason', 'test')
  const handle = openDatabase({ kind: 'direct', url: rig.url })
  onTestFinished(() => handle.close())
  const database: SqlDatabase = {
    serverVersion: (options) => handle.serverVersion(options),
    begin: (options) => handle.begin(options),
    execute: async (statement, options) => {
      const result = await handle.execute(statement, options)
      if (result.rows.some((row) => 'blocked_keys' in row)) {
        await outbox('resume', 'a', '--reason', 'test')
      }
      return result
    },
  }

  const diagnostics = diagnose(await readDeliveryState(database, 'outbox'))

  expect(diagnostics).toEqual([])
})
