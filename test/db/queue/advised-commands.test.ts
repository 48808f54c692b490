// Tests the advice that `status` and `pause` print, and how following it affects other events.
import { randomUUID } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { handleCall } from '../../../src/console/handlers.js'
import { usingDatabase } from '../../../src/db/using-database.js'
import type { CallName } from '../../../src/console/contract.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { blocksBelow } from '../../support/commands/manual-steps.js'
import { delivered, failed, ids, retryAfter, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('advised_commands')
const { url, write, claim, settle, query, dialect, store } = rig

beforeEach(async () => {
  await rig.clear(['queue', 'bus'], [{ eventType: '*', to: ['queue', 'bus'] }])
  const id = randomUUID()
  for (const totals of [null, {}]) {
    await store.recordPass({ id, kind: 'relay', totals })
  }
})

const run = (...args: readonly string[]) => runOnDatabase(url, args)
const readOutput = async (...args: readonly string[]): Promise<string> => (await run(...args)).out

const callConsole = <Name extends CallName>(name: Name, request: object) =>
  usingDatabase({ kind: 'direct', url }, async (database) => {
    const context = { database, databaseName: 'shop', schema: 'outbox', actor: 'bob', mayWrite: true }
    return (await handleCall(context, name, request)).answer
  })

/** Returns the words of the command that `status` prints for this action. */
async function getSuggestedCommand(action: string): Promise<string[]> {
  const [, command = ''] = new RegExp(`^ +outbox (${action} .*)$`, 'm').exec(await readOutput('status')) ?? []
  expect(command).not.toBe('')
  return command.split(' ')
}

const countQueuedEvents = async (destination: string) =>
  (await query('SELECT 1 FROM outbox.queue WHERE destination = $1', [destination])).length
const invalid = { ...failed, errorCode: 'InvalidMessageContents', error: 'invalid' }

test('the discard command from outbox status removes all 1,001 failed events at one destination and nothing else', async () => {
  await write('A', null, 1001)
  await query(`UPDATE outbox.queue SET failed_at = ${dialect.now}, next_at = NULL, last_error_code = 'Invalid', last_error = 'invalid'
    WHERE destination = 'queue'`)
  await write('A')

  await readOutput(...(await getSuggestedCommand('discard')))

  expect(await countQueuedEvents('queue')).toBe(1)
  expect(await countQueuedEvents('bus')).toBe(1002)
})

test('the discard command from outbox status skips an event that another operator has since retried', async () => {
  await write('A')
  await settle('queue', await claim('queue'), invalid)
  const discard = await getSuggestedCommand('discard')
  await rig.act('redrive', {})

  await readOutput(...discard)

  expect(await countQueuedEvents('queue')).toBe(1)
  expect(await countQueuedEvents('bus')).toBe(1)
})

test('the reroute command from outbox status moves all due and scheduled events of a misspelled destination', async () => {
  await write('A', null, 1001, { destination: 'quue' })
  await write('A', null, 1, { destination: 'quue', inMs: 60_000 })

  await readOutput(...(await getSuggestedCommand('reroute')))

  expect(await countQueuedEvents('quue')).toBe(0)
  expect(await countQueuedEvents('queue')).toBe(1002)
})

test('outbox status names the event type that dominates a delayed backlog before giving other advice', async () => {
  const makeLate = () =>
    query(`UPDATE outbox.queue SET due_at = ${dialect.now} - ${dialect.ms(3_600_000)} WHERE event_type <> 'Later'`)
  await write('PriceChanged', null, 900, { destination: 'queue' })
  await write('OrderPlaced', null, 100, { destination: 'queue' })
  await write('Later', null, 200, { destination: 'queue', inMs: 60_000 })
  await makeLate()

  const status = await readOutput('status')
  expect(status).toMatch(
    /a sample of the oldest waiting events, 90% are of type PriceChanged\.[^]*Action required: if a service wrote/,
  )
  expect(status).toMatch(/^bus .* up\nqueue .* delayed$/m)
  expect((await callConsole('now', {})).states).toMatchObject([{ text: 'up' }, { text: 'delayed' }])

  await write('OrderPlaced', null, 700, { destination: 'queue' })
  await makeLate()
  expect(await readOutput('status')).not.toMatch(/are of type|have type/)
})

test('pausing a paused destination reports who paused it and why', async () => {
  const pause = { action: 'pause', destination: 'queue' }
  expect(await callConsole('pause', { ...pause, reason: 'upkeep', request: randomUUID() })).toEqual({ changed: true })
  expect(await readOutput('pause', 'queue', '--reason', 'wrong prices')).toMatch(
    /^"queue" was already paused by bob .* ago: "upkeep"\./,
  )

  const second = { changed: false, heldBy: { actor: 'bob', reason: 'upkeep' } }
  expect(JSON.parse(await readOutput('pause', 'queue', '--reason', 'wrong prices', '--json'))).toMatchObject(second)
  expect(await callConsole('pause', { ...pause, reason: 'wrong prices', request: randomUUID() })).toMatchObject(second)
})

test('outbox discard recommends pausing the destination only if relays could send matching events between batches', async () => {
  await write('A', 'k', 1, { destination: 'queue' })
  await settle('queue', await claim('queue'), invalid)
  await write('A', 'k', 3, { destination: 'queue' })
  await write('A', null, 2, { destination: 'nowhere' })
  await write('A', null, 2, { destination: 'bus', inMs: 60_000 })

  const discard = (flags: string) => run('discard', '--limit', '1', ...flags.split(' '))
  for (const flags of ['--key k --limit 4', '--destination nowhere', '--status scheduled', '--key other']) {
    expect((await discard(`${flags} --dry-run`)).err, flags).not.toContain('pause')
  }
  for (const flags of ['--dry-run', '--reason wrong']) {
    expect(await discard(`--key k ${flags}`)).toMatchObject({
      code: 0,
      err: expect.stringContaining('pause "queue" before') as string,
    })
  }

  await readOutput('pause', 'queue', '--reason', 'as advised')
  expect((await discard('--key k --dry-run')).err).not.toContain('pause')
})

test('outbox doctor and status warn that doctor --repair also sends discarded events whose receipts were deleted', async () => {
  await write('A')
  await rig.act('discard', {})
  await query('DELETE FROM outbox.receipts')

  for (const command of ['doctor', 'status']) {
    expect(await readOutput(command)).toMatch(
      /receipts table.* delivered or discarded[^]*outbox doctor --repair --reason "\.\.\."/,
    )
  }
})

const lockRow = "UPDATE outbox.destinations SET failures = 1 WHERE name = 'queue'"
const rebuild = { postgres: 'VACUUM FULL outbox.receipts', mysql: 'ALTER TABLE outbox.receipts FORCE' }[rig.engine]

test.for([
  { lock: 'row', holds: lockRow, waits: lockRow, commands: [] },
  { lock: 'table', holds: 'SELECT COUNT(*) FROM outbox.receipts', waits: rebuild, commands: ['status', 'doctor'] },
])(
  "the runbook's query for blocking sessions finds the session holding a $lock lock",
  async ({ holds, waits, commands }) => {
    const heading = '### A database lock blocks the outbox'
    const [postgres = '', mysql = ''] = blocksBelow('docs/operate/runbook.md', heading, 'sql')

    const [holder, waiter] = [await rig.openSession(), await rig.openSession()]
    await holder.query('BEGIN')
    await holder.query(holds)
    const waiting = waiter.query(waits)

    try {
      const findBlockers = () => query({ postgres, mysql }[rig.engine])
      await expect.poll(findBlockers, { interval: dialect.lockWaitEveryMs }).toMatchObject([{ id: holder.backend }])
      for (const { code, out, err } of await Promise.all(commands.map((command) => run(command, '--timeout', '2')))) {
        expect([code, out + err]).toEqual([1, expect.stringContaining(heading.replace('### ', ''))])
      }
    } finally {
      await holder.query('ROLLBACK')
      await waiting
    }
  },
)

test('the retry command from outbox status sends events awaiting a retry in order, ahead of the backlog', async () => {
  const keyedIds = await write('A', 'k', 3, { destination: 'queue' })
  const [other] = await write('A', null, 1, { destination: 'queue' })
  const request = await claim('queue')
  keyedIds.push(...(await write('A', 'k', 1, { destination: 'queue' })))
  await write('Backlog', null, 200, { destination: 'queue' })
  await settle('queue', request, retryAfter(0))
  await query(`UPDATE outbox.queue SET due_at = ${dialect.now} - ${dialect.ms(3_600_000)}`)

  const deliver = async () => {
    const events = await claim('queue', { maxRows: 2 })
    await settle('queue', events, delivered)
    return ids(events)
  }
  expect(await deliver()).not.toContain(other)
  // Without an earlier delivery, the destination would be catching up after an outage.
  await query(`UPDATE outbox.receipts SET at = ${dialect.now} - ${dialect.ms(3_580_000)}`)
  expect(await readOutput('status')).toMatch(/2 events are waiting for a retry[^]*unless the error was temporary/)

  const retry = await getSuggestedCommand('retry')
  expect(await readOutput(...retry, '--dry-run')).toMatch(/^2 events would be queued/)
  expect(await readOutput(...retry)).toMatch(/^2 events queued/)

  const sent = [...(await deliver()), ...(await deliver()), ...(await deliver()), ...(await deliver())]
  expect(sent).toContain(other)
  expect(sent.filter((id) => keyedIds.includes(id)).slice(0, 3)).toEqual(keyedIds.slice(0, 3))
})
