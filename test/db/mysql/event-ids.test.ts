import { beforeEach, expect, inject, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { findEventId } from '../../../src/operations/input/event-ids.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { delivered, ids, mysqlQueueRig } from '../../support/database/queue-rig.js'

const rig = mysqlQueueRig(inject('mysqlUrl'))
beforeEach(() => rig.clear(['a'], [{ eventType: '*', to: 'a' }]))

async function run(...args: readonly string[]): Promise<{ readonly code: number; readonly out: string }> {
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: inject('mysqlUrl') } })
  return { code: await runCli(args, terminal), out: terminal.outText() + terminal.errText() }
}

test.each(['17', 'Order/17 ü', '0197F3A2-7C1E-7D33-9A3B-6F0C8A1B2C3D'])(
  'outbox show, discard, list and replay accept the custom event ID %s',
  async (id) => {
    await rig.query(`INSERT INTO outbox.events (id, event_type, payload) VALUES ($1, 'E', '{"n":1}')`, [id])
    await rig.write('E')

    expect(await findEventId(rig.executor, 'outbox', id)).toBe(id)
    expect(await findEventId(rig.executor, 'outbox', '18')).toBeNull()
    expect(await run('show', '18')).toMatchObject({ code: 3 })
    expect(JSON.parse((await run('show', id, '--payload', '--json')).out)).toMatchObject({
      event: { id },
      payload: '{"n":1}',
    })

    expect(await run('discard', '--id', id, '--reason', 'r')).toEqual({ code: 0, out: '1 event discarded: 1 at "a"\n' })
    expect(JSON.parse((await run('list', '--id', id, '--json')).out)).toMatchObject({
      events: [{ id, status: 'discarded' }],
    })

    expect(await run('replay', '--id', id, '--status', 'discarded', '--reason', 'r')).toMatchObject({ code: 0 })
    expect(await rig.claim('a')).toMatchObject([{}, { id }])
  },
)

test.each([
  ['unfinished', 'held'],
  ['mode up', 'held'],
  ['mode up', 'lost'],
  ['mode paused', 'lost'],
])('settle() doesn\'t mistake the event ID "%s" for an internal status marker (lease %s)', async (id, lease) => {
  await rig.query(`INSERT INTO outbox.events (id, event_type, payload) VALUES ($1, 'E', '{}')`, [id])
  const written = [id, ...(await rig.write('E'))]
  const events = await rig.claim('a')
  expect(ids(events)).toEqual(written)

  if (lease === 'lost') {
    await rig.query('DELETE FROM outbox.leases')
  }
  const outcomes = events.map((event) => [event, delivered] as const)
  const { lost, modes } = await rig.store.settle([{ destination: 'a', outcomes, backoff: null }])
  expect(ids([...lost])).toEqual(lease === 'lost' ? written : [])
  expect(modes).toEqual(new Map([['a', 'up']]))
})
