import { expect, onTestFinished, test } from 'vitest'
import { ann, operatorRig } from '../support/commands/operator-rig.js'
import { delivered } from '../support/database/queue-rig.js'

const { run, json, write, claim, settle, query } = await operatorRig()
const MARKER = 'jane@example.com'

test('outbox erase removes matching events and prints the matched value only in a dry run', async () => {
  await write('OrderPlaced', MARKER)
  await settle('queue', await claim('queue'), delivered)
  await write('OrderPaid', MARKER, 2)

  const preview = await run('erase', '--containing', MARKER, '--dry-run')
  expect(preview.out).toMatch(/^3 events would be erased: 2 never delivered, 2 still queued/)
  expect(preview.out).toMatch(/^ +3 {2}ordering_key: jane@example.com {2}\S{36} {2}Order/m)

  const erasure = await run('erase', '--key', MARKER, '--reason', `${MARKER} asked`)
  expect(erasure).toEqual({
    code: 0,
    out: '3 events erased, 2 of them never delivered. No matching events remain\n',
    err: '',
  })
  expect(await query('SELECT actor, reason FROM outbox.audit')).toEqual([{ actor: ann, reason: '[erased] asked' }])

  expect((await run('erase', '--key', MARKER, '--dry-run')).code).toBe(3)
  expect(await run('erase', '--key', MARKER, '--reason', 'again')).toEqual({
    code: 0,
    out: '0 events erased, 0 of them never delivered. No event matched\n',
    err: expect.stringContaining('no event matches. An aggregate ID or') as unknown,
  })
  expect(await json('erase', '--key', MARKER, '--reason', 'again')).toMatchObject({ done: true, events: 0 })
})

test('outbox erase warns that adopted tables keep their rows, including in a dry run', async () => {
  await query(`INSERT INTO outbox.adoptions (source, state, revision, definition)
    VALUES ('shop.outbox', 'forwarding', '1', '{}'), ('shop.former', 'undone', '1', '{}')`)
  onTestFinished(async () => {
    await query('DELETE FROM outbox.adoptions')
  })
  await write('OrderPlaced', MARKER)
  const note =
    'outbox: an erasure does not change the adopted table shop.outbox, so delete the matching rows there yourself\n'

  expect((await run('erase', '--key', MARKER, '--dry-run')).err).toBe(note)
  expect((await run('erase', '--key', MARKER, '--reason', 'request 88')).err).toBe(note)
})

test('outbox erase exits with 1 while a matching event is in flight', async () => {
  const [id = ''] = await write('OrderPlaced')
  const claimed = await claim('queue')
  const args = ['erase', '--id', id.toUpperCase(), '--reason', 'request 88']

  expect(await run(...args, '--max-seconds', '1')).toMatchObject({
    code: 1,
    err: expect.stringContaining('1 event in flight') as unknown,
  })

  await settle('queue', claimed, delivered)
  expect(await json(...args)).toMatchObject({ done: true, events: 1, undelivered: 0 })
})

test.each([
  [
    'a --containing value that is too short',
    ['--containing', 'jane', '--dry-run'],
    '--containing must be at least 6 characters',
  ],
  [
    '--key combined with --aggregate',
    ['--key', MARKER, '--aggregate', MARKER, '--dry-run'],
    'exactly one of --id, --aggregate, --key or --containing',
  ],
  [
    '--aggregate-type without --aggregate',
    ['--key', MARKER, '--aggregate-type', 'customer', '--dry-run'],
    '--aggregate-type needs --aggregate',
  ],
  ['an empty --aggregate', ['--aggregate', '', '--dry-run'], '--aggregate must be a string of 1 to 255 characters'],
  ['an --id that is not a UUID', ['--id', MARKER, '--dry-run'], '--id must be a UUID'],
  ['--key without --reason', ['--key', MARKER], '--reason is not set'],
])('outbox erase rejects %s as a usage error that contains no personal data', async (_, args, message) => {
  const { code, err } = await run('erase', ...args)

  expect([code, err]).toEqual([2, expect.stringContaining(message)])
  expect(err).not.toContain('jane')
})
