// What `status` and `pause` tell an operator, and what happens to other events if the operator follows it.
import { randomUUID } from 'node:crypto'
import { beforeEach, expect, inject, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { handleCall } from '../../../src/console/handlers.js'
import { usingDatabase } from '../../../src/db/open-database.js'
import type { CallName } from '../../../src/console/contract.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { freshDatabase } from '../../support/database/postgres.js'
import { failed, mysqlQueueRig, queueRig } from '../../support/database/queue-rig.js'

const mysqlUrl = inject('mysqlUrl') as string | undefined
const url = mysqlUrl ?? (await freshDatabase('advised_commands')).url()
const rig = mysqlUrl === undefined ? queueRig(url) : mysqlQueueRig(url)
const { write, claim, settle, query, dialect, store } = rig

beforeEach(async () => {
  await rig.clear(['queue', 'bus'], [{ eventType: '*', to: ['queue', 'bus'] }])
  const id = randomUUID()
  for (const totals of [null, {}]) await store.recordPass({ id, kind: 'relay', totals })
})

async function outbox(...args: readonly string[]): Promise<string> {
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })
  await runCli(args, terminal)
  return terminal.outText()
}

const callConsole = <Name extends CallName>(name: Name, request: object) =>
  usingDatabase({ kind: 'direct', url }, async (database) => {
    const context = { database, databaseName: 'shop', schema: 'outbox', actor: 'bob', mayWrite: true }
    return (await handleCall(context, name, request)).answer
  })

/** Returns the words of the command that `status` prints for this action. */
async function advised(action: string): Promise<string[]> {
  const [, command = ''] = new RegExp(`^ +outbox (${action} .*)$`, 'm').exec(await outbox('status')) ?? []
  expect(command).not.toBe('')
  return command.split(' ')
}

const countAt = async (destination: string) =>
  (await query('SELECT 1 FROM outbox.queue WHERE destination = $1', [destination])).length
const invalid = { ...failed, errorCode: 'InvalidMessageContents', error: 'invalid' }

test('the advised discard takes more than 1,000 invalid events, and spares their copies and the waiting events', async () => {
  await write('A', null, 1001)
  await query(`UPDATE outbox.queue SET failed_at = ${dialect.now}, next_at = NULL, last_error_code = 'Invalid', last_error = 'invalid'
    WHERE destination = 'queue'`)
  await write('A')
  await outbox(...(await advised('discard')))
  expect([await countAt('queue'), await countAt('bus')]).toEqual([1, 1002])
})

test('the advised discard of one event spares it once a colleague has retried it', async () => {
  await write('A')
  await settle('queue', await claim('queue'), invalid)
  const discard = await advised('discard')
  await rig.act('redrive', {})
  await outbox(...discard)
  expect([await countAt('queue'), await countAt('bus')]).toEqual([1, 1])
})

test('the advised reroute takes the whole backlog of a misspelt destination, with its scheduled events', async () => {
  await write('A', null, 1001, { destination: 'quue' })
  await write('A', null, 1, { destination: 'quue', inMs: 60_000 })
  await outbox(...(await advised('reroute')))
  expect([await countAt('quue'), await countAt('queue')]).toEqual([0, 1002])
})

test('status names the type that makes up a backlog before it advises anything else, and the console agrees', async () => {
  const makeLate = () =>
    query(`UPDATE outbox.queue SET due_at = ${dialect.now} - ${dialect.ms(3_600_000)} WHERE event_type <> 'Later'`)
  await write('PriceChanged', null, 900, { destination: 'queue' })
  await write('OrderPlaced', null, 100, { destination: 'queue' })
  await write('Later', null, 200, { destination: 'queue', inMs: 60_000 })
  await makeLate()
  const status = await outbox('status')
  expect(status).toMatch(/- 90 % of the oldest waiting events have the type PriceChanged\n[^]*Action required: if a service has/)
  expect(status).toMatch(/^bus .* up\nqueue .* delayed$/m)
  expect((await callConsole('now', {})).states).toMatchObject([{ text: 'up' }, { text: 'delayed' }])

  await write('OrderPlaced', null, 700, { destination: 'queue' })
  await makeLate()
  expect(await outbox('status')).not.toContain('have the type')
})

test('a second pause says who holds the first, and why', async () => {
  const pause = { action: 'pause', destination: 'queue' }
  expect(await callConsole('pause', { ...pause, reason: 'upkeep', request: randomUUID() })).toEqual({ changed: true })
  expect(await outbox('pause', 'queue', '--reason', 'wrong prices')).toMatch(
    /^"queue" was already paused by bob .* ago: "upkeep"\./,
  )
  const second = { changed: false, heldBy: { actor: 'bob', reason: 'upkeep' } }
  expect(JSON.parse(await outbox('pause', 'queue', '--reason', 'wrong prices', '--json'))).toMatchObject(second)
  expect(await callConsole('pause', { ...pause, reason: 'wrong prices', request: randomUUID() })).toMatchObject(second)
})
