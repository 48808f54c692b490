// An erasure must not delete another person's data without asking, or skip the person's data without saying so.
import { beforeEach, describe, expect, test } from 'vitest'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import type { ErasureSelector } from '../../../src/core/model/erasure.js'
import { searchAuditLog } from '../../../src/store/actions/audit-log.js'
import { previewErasure } from '../../../src/store/erasure/erasure.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { erasureCalls, finish, runEraseCommand, stepUntil } from '../../support/database/erasure.js'
import { failed, ids, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('erasure_other_people')
const { insert, beginErasure, erase, readStoredIds, findTablesContaining } = erasureCalls(rig)
const NAME = 'Erik Lund'
const EMAIL = 'ola@example.com'
const NEEDS_CHOICE = { code: 'Configuration', setting: 'partialMatches' }

beforeEach(() => rig.clear(['a'], [{ eventType: 'Made', to: 'a' }]))

const preview = (selector: ErasureSelector) => previewErasure(rig.executor, 'outbox', selector)
const insertName = (name: string, columns = {}) => insert({ payload: JSON.stringify({ name }), ...columns })
const escapeNonAscii = (json: string): string =>
  json.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

async function insertMany(count: number, columns: string, values: string): Promise<void> {
  const rows = Array.from({ length: count }, () => `('${nextEventId()}', 'Made', ${values})`)
  await rig.query(`INSERT INTO outbox.events (id, event_type, ${columns}) VALUES ${rows.join(', ')}`)
}

async function discardWithReason(reason: string, orderingKey = 'unrelated'): Promise<void> {
  await insert({ ordering_key: orderingKey })
  await rig.act('discard', { orderingKey }, { reason })
}

const readDiscards = () => searchAuditLog(rig.executor, 'outbox', { search: 'discard', limit: 10 })

test.each([
  [NAME, 'Erik Lundgren', 'partial'],
  [NAME, 'Frederik Lund', 'partial'],
  [NAME, 'Erik Lundén', 'partial'],
  [NAME, 'ÅErik Lund', 'partial'],
  [NAME, 'Erik Lund\u0301', 'partial'],
  [NAME, 'Erik Lund%C3%A9n', 'partial'],
  [NAME, 'Karl-Erik Lund', 'partial'],
  [NAME, 'Erik Lund-Olsen', 'partial'],
  [NAME, 'Erik LundErik Lund', 'partial'],
  [NAME, 'Erik Lundgren and Erik Lund', 'whole'],
  [NAME, "ERIK LUND's order", 'whole'],
  [NAME, 'c/o\nErik Lund\nStorgatan 1', 'whole'],
  [NAME, '7\tErik Lund\t3', 'whole'],
  [NAME, '“Erik Lund”', 'whole'],
  [NAME, 'Herr\u00a0Erik Lund×2', 'whole'],
  [NAME, '😀Erik Lund😀', 'whole'],
  [NAME, 'invoice_Erik Lund_2026.pdf', 'whole'],
  [NAME, '7-Erik Lund-2026', 'whole'],
  [NAME, '注文者Erik Lund様', 'whole'],
  ['Björn Berg', 'Björn Bergman', 'partial'],
  ['Björn Berg', 'to Björn Berg.', 'whole'],
  ['Erik "E" Lund', 'Erik "E" Lundgren', 'partial'],
  ['Erik "E" Lund', 'c/o\nErik "E" Lund', 'whole'],
  [EMAIL, 'nicola@example.com', 'partial'],
  [EMAIL, 'anna.ola@example.com', 'partial'],
  [EMAIL, 'andré.ola@example.com', 'partial'],
  [EMAIL, 'anna-ola@example.com', 'partial'],
  [EMAIL, 'anna_ola@example.com', 'partial'],
  [EMAIL, 'anna+ola@example.com', 'partial'],
  [EMAIL, 'ola@example.com.au', 'partial'],
  [EMAIL, 'ola@example.com-mail.net', 'partial'],
  [EMAIL, 'ola@example.com_2027', 'partial'],
  [EMAIL, 'Write to ola@example.com. Thanks', 'whole'],
  [EMAIL, 'Ola <ola@example.com>', 'whole'],
  [EMAIL, 'next=email%3Dola@example.com&x', 'whole'],
  ['@example.com', EMAIL, 'partial'],
  ['example.com', EMAIL, 'partial'],
  ['nils.berg', 'nils.berg@example.com', 'partial'],
  ['nils.berg', 'CORP\\nils.berg', 'whole'],
  ['ulla.berg', 'CORP\\ulla.berg', 'whole'],
  ['c-1042', 'c-10421', 'partial'],
  ['c-1042', 'customer-c-1042.json', 'whole'],
  ['2025550147', '+12025550147', 'partial'],
  ['+46701234567', 'tel+46701234567', 'whole'],
  ['иван петров', 'иван петрова', 'partial'],
  ['محمد علي', 'محمد عليان', 'partial'],
  ['محمد علي', 'محمد علي، شكرا', 'whole'],
  ['Nguyen Th', 'Nguyen Thị', 'partial'],
  ['山田太郎左衛門', 'ご注文者山田太郎左衛門様', 'whole'],
  ['สมชายใจดี', 'คุณสมชายใจดีมาก', 'whole'],
])('%j in %j is a %s match, however it is escaped', async (containing, value, kind) => {
  const json = JSON.stringify({ value })
  const escaped = escapeNonAscii(json).replaceAll('<', '\\u003c').replaceAll('/', '\\/')
  const payloads = [json, escaped, JSON.stringify({ json }), JSON.stringify({ escaped })]
  for (const payload of payloads) {
    await insert({ payload })
  }
  await discardWithReason(`see ${value}`)
  const isPartial = kind === 'partial'

  const { events, partial } = await preview({ containing })
  await erase({ containing, partialMatches: 'keep' })

  expect(events).toBe(payloads.length)
  expect(partial.events).toBe(isPartial ? payloads.length : 0)
  // The discarded event always remains.
  expect(await readStoredIds()).toHaveLength(isPartial ? payloads.length + 1 : 1)
  expect((await readDiscards())[0]?.reason.includes('[erased]')).toBe(!isPartial)
})

test('finds a whole match after 50,000 partial ones', async () => {
  await insertName(`${'Erik Lundgren, '.repeat(50_000)}${NAME}`)

  expect(await erase({ containing: NAME })).toMatchObject({ done: true, erased: 1 })
})

describe.each([
  { place: 'an event', write: () => insertName('Erik Lundgren'), table: 'events' },
  { place: "an event's key", write: () => insert({ idempotency_key: 'for Erik Lundgren' }), table: 'events' },
  {
    place: 'a held row',
    write: () => rig.query(`INSERT INTO outbox.held_rows (source, source_row) VALUES ('shop.outbox', 'Erik Lundgren')`),
    table: 'held_rows',
  },
  {
    place: 'a refused row',
    write: () =>
      rig.query(`INSERT INTO outbox.refused_rows (source, event_id, reason, payload)
        VALUES ('shop.outbox', '${nextEventId()}', 'payload', 'Erik Lundgren')`),
    table: 'refused_rows',
  },
  { place: "an audit entry's reason", write: () => discardWithReason('Erik Lund, not Erik Lundgren'), table: 'audit' },
  {
    place: "an audit entry's filter",
    write: async () => {
      const id = await insert({ aggregate_id: 'Erik Lundgren' })
      await rig.act('discard', { aggregateId: 'Erik Lundgren' })
      // As after cleanup, only the entry has the name.
      await rig.query('DELETE FROM outbox.events WHERE id = $1', [id])
    },
    table: 'audit',
  },
])('a partial match in $place', ({ write, table }) => {
  test('stops the erasure before it deletes anything', async () => {
    await write()
    // The search finds these first, in more than one batch.
    await insertMany(300, 'payload', `'["${NAME}"]'`)
    const before = await readStoredIds()

    await expect(erase({ containing: NAME })).rejects.toMatchObject(NEEDS_CHOICE)

    expect(await readStoredIds()).toEqual(before)
    expect(await findTablesContaining('Lundgren')).toContain(table)
    expect((await preview({ containing: NAME })).partial.matches).toMatchObject([
      { events: 1, value: expect.stringContaining('Erik Lundgren') as unknown },
    ])
  })

  test('stops an erasure that has already started', async () => {
    await insertName(NAME)
    const step = beginErasure({ containing: NAME })
    await stepUntil(step, ({ erased }) => erased > 0)
    await write()

    await expect(finish(step)).rejects.toThrow('the erasure stopped after erasing 1 event')
    expect(await findTablesContaining('Lundgren')).toContain(table)
  })

  test.each(['erase', 'keep'] as const)('follows the choice to %s it, even if it is new', async (partialMatches) => {
    const id = await insertName(NAME)
    const step = beginErasure({ containing: NAME, partialMatches })
    await step()
    await write()

    await finish(step)

    expect(await findTablesContaining(id, '"Erik Lund"', 'Erik Lund,')).toEqual([])
    expect((await findTablesContaining('Erik Lundgren')).includes(table)).toBe(partialMatches === 'keep')
  })
})

describe('an erasure by text', () => {
  test("keeps partial matches in other events' errors and delivers the events that it unblocks", async () => {
    await insertName(NAME, { ordering_key: 'key' })
    await insert({})
    await rig.settle('a', await rig.claim('a'), { ...failed, error: 'Erik Lundgren has no address' })
    const follower = await insertName('Erik Lundgren', { ordering_key: 'key' })

    expect(await preview({ containing: NAME, partialMatches: 'keep' })).toMatchObject({
      events: 1,
      unblocked: 1,
      partial: { events: 1 },
    })
    await erase({ containing: NAME, partialMatches: 'keep' })

    expect(await findTablesContaining('Erik Lundgren has')).toContain('queue')
    expect(ids(await rig.claim('a'))).toEqual([follower])
  })

  test('erases more matches than its check remembers', async () => {
    await insertMany(800, 'payload', `'["${NAME}"]'`)
    const step = beginErasure({ containing: NAME })

    // The check remembers two batches of 250, and the search continues after them.
    expect(await stepUntil(step, ({ erased }) => erased > 0)).toMatchObject({ erased: 500 })
    expect(await step()).toMatchObject({ erased: 750 })
    expect(await finish(step)).toMatchObject({ erased: 800 })
  })

  test('removes the IDs that an abandoned check remembered', async () => {
    const id = await insertName(NAME)
    await beginErasure({ containing: NAME })()
    expect(await findTablesContaining(id)).toContain('audit')

    await erase({ containing: NAME, partialMatches: 'keep' })

    expect(await findTablesContaining(id)).toEqual([])
  })

  test('lists the partial matches in the CLI until the operator chooses', async () => {
    await insertName(NAME)
    const other = await insertName('Erik Lundén')
    await discardWithReason('asked by Erik Lundgren')
    const run = (...flags: string[]) =>
      runOnDatabase(rig.url, ['erase', '--containing', NAME, '--reason', 'request 88', ...flags])

    const stopped = await run()
    expect(stopped.code).toBe(2)
    expect(stopped.out).toContain('in 1 event and 1 audit entry')
    expect(stopped.out).toMatch(new RegExp(`name: Erik Lundén +${other}`))
    expect(stopped.out).toMatch(/audit log: … Erik Lundgren +audit entry \d+/)
    expect(stopped.err).toMatch(/^outbox: nothing was erased .* set --partial-matches to "erase" or "keep"\n$/)
    expect(stopped.err).not.toContain('Erik')

    expect(JSON.parse((await run('--json')).out)).toMatchObject({
      done: false,
      partial: { events: 1, auditEntries: 1 },
    })
    expect(await run('--dry-run')).toMatchObject({ code: 0, out: expect.stringContaining(stopped.out) as unknown })

    expect(await run('--partial-matches', 'keep')).toEqual({
      code: 0,
      out: '1 event erased, 1 of them never delivered. No whole matches remain. Any partial matches were kept\n',
      err: '',
    })
    expect(await run('--partial-matches', 'erase')).toMatchObject({ code: 0 })
    expect(await findTablesContaining('Erik')).toEqual([])
  })
})

describe('an erasure by aggregate ID', () => {
  const insertAggregate = (type: string, id = '77') => insert({ aggregate_type: type, aggregate_id: id })

  test('refuses a number with multiple types before it deletes anything, and lists all of them', async () => {
    await insert({ aggregate_id: '77' })
    await insertAggregate('order')
    await rig.query(
      `INSERT INTO outbox.held_rows (source, aggregate_type, aggregate_id) VALUES ('s.o', 'parcel', '77')`,
    )
    await insertMany(300, 'payload, aggregate_type, aggregate_id', `'{}', 'customer', '77'`)
    const problem = 'multiple aggregate types: "customer", "order", "parcel" and events without a type'

    expect(await runEraseCommand(rig.url, '--aggregate', '77', '--dry-run')).toEqual([
      0,
      expect.stringContaining(problem),
    ])
    expect(await runEraseCommand(rig.url, '--aggregate', '77')).toEqual([2, expect.stringContaining(problem)])
    expect(await readStoredIds()).toHaveLength(302)
    expect(await erase({ aggregateId: '77', aggregateType: 'customer' })).toMatchObject({ erased: 300 })
  })

  test('stops if another type is written during the erasure', async () => {
    await insertAggregate('customer')
    const step = beginErasure({ aggregateId: '77' })
    await stepUntil(step, ({ erased }) => erased > 0)
    const order = await insertAggregate('order')

    await expect(finish(step)).rejects.toMatchObject({ code: 'Configuration', setting: 'aggregateType' })
    expect(await readStoredIds()).toEqual([order])
  })

  test('erases a number with one type, including the events without a type', async () => {
    await insertAggregate('customer')
    await insert({ aggregate_id: '77' })

    const [code, text] = await runEraseCommand(rig.url, '--aggregate', '77')

    expect(code).toBe(0)
    expect(text).toMatch(/^2 events erased.* Erased aggregate types: "customer" and events without a type/)
  })

  test("erases every type of an ID that isn't a number", async () => {
    await insertAggregate('customer', 'c-77')
    await insertAggregate('profile', 'c-77')

    expect(await erase({ aggregateId: 'c-77' })).toMatchObject({ erased: 2, aggregateTypes: ['customer', 'profile'] })
  })

  test("doesn't change an audit entry that selected another type with the same ID", async () => {
    await insertAggregate('order')
    await rig.act('discard', { aggregateId: '77' }, { reason: 'order 77 was a test' })
    await insertAggregate('customer')
    await rig.act('discard', { aggregateId: '77' }, { reason: 'customer 77 left' })

    await erase({ aggregateId: '77', aggregateType: 'customer' })

    expect(await readDiscards()).toMatchObject([
      { reason: 'customer [erased] left', filter: { aggregateId: '[erased]' } },
      { reason: 'order 77 was a test', filter: { aggregateId: '77' } },
    ])
  })
})
