import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import type { Check } from '../../src/operations/format/checks.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { ann, operatorRig } from '../support/commands/operator-rig.js'
import { failed, ids, retryAfter } from '../support/database/queue-rig.js'

const { run, json, write, claim, settle, query, environment } = await operatorRig()

test('outbox status shows who paused a destination and why', async () => {
  const eventIds = await write('OrderPlaced', 'k', 2)
  const typoResult = await run('pause', 'qeue', '--reason', 'maintenance')
  expect([typoResult.code, typoResult.err]).toEqual([2, expect.stringContaining('Did you mean "queue"?')])

  expect(await json('pause', '--destination', 'queue', '--reason', 'maintenance')).toMatchObject({
    changed: true,
    actor: ann,
  })
  expect(await run('pause', 'queue', '--reason', 'again')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^"queue" was already paused by arn:\S+ann /) as string,
  })
  expect(await claim('queue')).toEqual([])

  expect((await run('status')).out).toMatch(
    /paused by an operator[^]*user\/ann .*"maintenance"[^]*outbox resume --destination queue/,
  )
  const { checks } = await json<{ checks: Check[] }>('status')
  expect(checks.find(({ name }) => name === 'destinations')?.diagnostic).toMatchObject({
    cause: 'destination-paused',
    affected: { events: 2 },
    actions: [{ action: 'resume', filter: { destination: 'queue' } }],
  })

  expect(await json('resume', 'queue', '--reason', 'done')).toMatchObject({ changed: true })
  expect(ids(await claim('queue'))).toEqual(eventIds)
})

test('outbox status counts an ordering key as blocked while its events wait behind a retrying event', async () => {
  await write('OrderPlaced', 'k')
  await settle('queue', await claim('queue'), retryAfter(60_000))
  await write('OrderPaid', 'k', 2)

  const [header = [], ...rows] = (await run('status')).out
    .split('\n')
    .filter((line) => /^(DESTINATION|queue) /.test(line))
    .map((line) => line.split(/ {2,}/))

  expect(rows.map((row) => row[header.indexOf('BLOCKED KEYS')])).toEqual(['1'])
})

test('outbox pause warns if the destination was removed or renamed', async () => {
  await query(`UPDATE outbox.destinations SET configured = false WHERE name = 'bus'`)
  expect((await run('pause', 'bus', '--reason', 'maintenance')).err).toContain('"bus" was removed or renamed')
})

test('outbox release --dry-run reports how many events would overtake the failed event, even with uppercase filter values', async () => {
  const [id = ''] = await write('OrderPlaced', 'k')
  await settle('queue', await claim('queue'), failed)
  await write('OrderPaid', 'k', 2)

  const { err } = await run(
    'release',
    '--id',
    ` ${id.toUpperCase()}\n`,
    '--status',
    'FAILED',
    '--from',
    '1H',
    '--dry-run',
  )

  expect(err).toMatch(
    /^outbox: risk: .*\noutbox: 2 later events would be delivered ahead of it\noutbox: the filter matches events since \S+Z\n$/,
  )
})

test('outbox list does not truncate an aggregate ID or ordering key such as customer-<UUID>', async () => {
  const key = `customer-${randomUUID()}`
  await query(
    `INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload) VALUES ('A', '${key}', '${key}', '{}')`,
  )

  expect((await run('list')).out).toContain(`${key}  ${key}`)
})

test('outbox show --payload writes exact bytes to a pipe but truncates and escapes them on a terminal', async () => {
  const id = randomUUID()
  const payload = `["\u202E${'é'.repeat(400_000)}"]`
  await query(`INSERT INTO outbox.events (id, event_type, payload) VALUES ($1, 'OrderPlaced', $2)`, [id, payload])

  expect((await run('show', id, '--payload')).out === payload).toBe(true)

  const terminal = { ...fakeTerminal({ environment }), stdoutIsTerminal: true }
  await runCli(['show', id, '--payload'], terminal)

  expect(terminal.outText().slice(0, 1000)).toContain('["\\u202eé')
  expect(Buffer.byteLength(terminal.outText())).toBeLessThan(264_000)
  expect(terminal.errText()).toContain('showing 262144 of 800007 bytes')
})
