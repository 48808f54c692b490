import { randomUUID } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeEach, expect, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { SqlDatabase, SqlExecutor } from '../../../src/core/ports/index.js'
import { usingDatabase } from '../../../src/db/using-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { discardRefusedRows, sendRefusedRows } from '../../../src/operations/actions/refused-rows.js'
import { readMetrics } from '../../../src/operations/diagnostics/metrics.js'
import { createMonitor } from '../../../src/runtime/monitor.js'
import { listRefusedRows } from '../../../src/store/adoption/refused-rows.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { fakeTerminal, runOnDatabase } from '../../support/commands/fake-terminal.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('refused_rows')
const ownerUrl = rig.url
await rig.reset(['queue'], [{ eventType: '*', to: 'queue' }])
const folder = createSuiteFolder()

/** Creates a user with only this role and returns its connection URL. */
async function createUser(role: string): Promise<string> {
  const username = `refused_${randomUUID().slice(0, 8)}`
  const grant = rig.engine === 'mysql' ? `IDENTIFIED BY 'any' DEFAULT ROLE` : `PASSWORD 'any' IN ROLE`
  await rig.query(`CREATE USER ${username} ${grant} ${role}`)
  afterAll(() => rig.query(`DROP USER ${username}`))
  return Object.assign(new URL(ownerUrl), { username, password: 'any' }).href
}
const operatorUrl = await createUser('outbox_operator')
const monitorUrl = await createUser('outbox_monitor')

beforeEach(async () => {
  for (const table of ['events', 'queue', 'refused_rows', 'held_rows', 'audit']) {
    await rig.query(`DELETE FROM outbox.${table}`)
  }
})

const outbox = (...args: readonly (string | number)[]) => runOnDatabase(operatorUrl, args.map(String))
const send = (...flags: readonly (string | number)[]) => outbox('refused', 'send', '--reason', 'corrected', ...flags)

const containing = (text: string): unknown => expect.stringContaining(text)

const BARE_STRING = 'payload is a bare JSON string. It must be any other JSON value'

/** Inserts a refused row and returns its row number and event ID. */
async function insertRefusedRow(
  reason: string,
  values: Readonly<Record<string, string | null>>,
): Promise<{ row: number; id: string }> {
  const columns = {
    source: 'shop.outbox',
    source_id: '17',
    event_id: randomUUID(),
    event_type: 'Made',
    payload: '{}',
    reason,
    ...values,
  }

  const placeholders = Object.keys(columns).map((_, index) => `$${index + 1}`)
  await rig.query(
    `INSERT INTO outbox.refused_rows (${Object.keys(columns).join()}) VALUES (${placeholders.join()})`,
    Object.values(columns),
  )

  const [newest] = await rig.query<{ id: unknown }>('SELECT MAX(id) AS id FROM outbox.refused_rows')
  return { row: Number(newest?.id), id: columns.event_id }
}

const readRefusedRows = () => rig.query('SELECT * FROM outbox.refused_rows ORDER BY id')
const readAuditLog = () => rig.query('SELECT action, reason, events FROM outbox.audit ORDER BY id')
const readQueuedEvents = () =>
  rig.query<{ id: string; payload: string }>(
    `SELECT e.id, e.event_type, e.ordering_key, e.headers, e.payload
     FROM outbox.queue q JOIN outbox.events e ON e.id = q.event_id ORDER BY q.seq`,
  )

/** Runs the monitor as its database user and returns the RefusedRows metric values. */
async function runMonitor(): Promise<readonly number[]> {
  const values: number[] = []
  const telemetry = {
    metric(name: string, value: number) {
      if (name === 'RefusedRows') {
        values.push(value)
      }
    },
    log: () => undefined,
  }

  await usingDatabase({ kind: 'direct', url: monitorUrl }, (database) => {
    const store = createOutboxStore(database, { schema: 'outbox' })
    return createMonitor({ store, telemetry, settings: { installation: 'shop' } })({
      id: 'run',
      deadline: deadlineAfter(systemClock, 60_000),
    })
  })
  return values
}

test("metrics and outbox status report entries in refused_rows without their payloads until they're discarded", async () => {
  const { row } = await insertRefusedRow(BARE_STRING, { payload: '"secret"' })
  await insertRefusedRow('payload is not JSON', { payload: 'secret' })
  await insertRefusedRow('event_type is null', { source: 'shop.other', event_type: null })

  expect(await runMonitor()).toEqual([3])
  expect(await readMetrics(rig.executor as SqlDatabase, 'outbox', 'shop')).toContain(
    'outbox_refused_rows{installation="shop"} 3',
  )

  const { out } = await outbox('status')
  expect(out).toMatch(new RegExp(`2 refused rows from shop.outbox\n +- the oldest is row ${row} with source id 17`))
  expect(out).toMatch(
    /bare JSON string[^]*outbox refused --table shop.outbox --column payload\n\n.*1 refused row from shop.other/,
  )

  const json = (await outbox('status', '--json')).out
  expect(JSON.parse(json)).toMatchObject({
    refusedRows: [{ count: 2, oldest: { row, reason: BARE_STRING } }, { count: 1 }],
  })

  const list = (await outbox('refused', '--table', 'outbox', '--column', 'payload')).out
  expect(list.trimEnd().split('\n')).toHaveLength(3)
  expect(out + json + list + (await outbox('refused', 'show', '--row', row)).out).not.toContain('secret')

  await outbox('refused', 'discard', '--all', '--reason', 'tests')
  expect(await runMonitor()).toEqual([])
  expect((await outbox('status')).out).not.toContain('refused row')
})

test('a role that cannot read the refused_rows table still gets the other metrics', async () => {
  const denied = new SqlError('permanent', 'permission denied', { errorName: 'DatabaseError', sqlState: '42501' })
  const execute: SqlExecutor['execute'] = (statement, options) =>
    statement.sql.includes('refused_rows') ? Promise.reject(denied) : rig.executor.execute(statement, options)
  const database = { execute, serverVersion: () => rig.executor.serverVersion() } as SqlDatabase

  expect(await readMetrics(database, 'outbox', 'shop')).toContain('outbox_lost_events{installation="shop"} 0')
})

test('unsent rows held by an interrupted outbox adopt count toward RefusedRows after 15 minutes', async () => {
  for (const [isSent, minutes] of [
    [false, 1],
    [true, 16],
    [false, 16],
  ] as const) {
    const heldAt = `${rig.dialect.now} - ${rig.dialect.ms(minutes * 60_000)}`
    await rig.query(
      `INSERT INTO outbox.held_rows (source, is_sent, held_at) VALUES ('shop.outbox', ${isSent}, ${heldAt})`,
    )
  }

  expect(await runMonitor()).toEqual([1])
  expect((await outbox('status')).out).toContain('an unfinished adoption is holding back at least 1 row')
})

test('outbox refused send queues a corrected row once with its event ID and source ID, except in a dry run', async () => {
  const { row, id } = await insertRefusedRow('event_type is null', {
    event_type: null,
    ordering_key: '',
    headers: '{"a":"b"}',
  })
  const correction = ['--row', row, '--set', 'event_type=Zoë=📦', '--unset', 'ordering_key']
  const before = await readRefusedRows()

  expect(await outbox('refused', 'send', '--dry-run', ...correction)).toMatchObject({
    code: 0,
    out: containing('1 row would be sent'),
    err: containing('risk: the recovered events arrive after'),
  })
  expect(await readRefusedRows()).toEqual(before)
  expect(await readQueuedEvents()).toEqual([])
  expect(await readAuditLog()).toEqual([])

  expect(await send(...correction)).toEqual({
    code: 0,
    out: `1 row sent\nrow ${row}: shop.outbox, source id 17\n`,
    err: containing('risk: the recovered events'),
  })
  expect(await send(...correction)).toMatchObject({ code: 3 })
  expect(await readQueuedEvents()).toEqual([
    { id, event_type: 'Zoë=📦', ordering_key: null, headers: '{"a":"b","source-id":"17"}', payload: '{}' },
  ])
  expect(await readRefusedRows()).toEqual([])
  expect(await readAuditLog()).toEqual([{ action: 'send-refused', reason: 'corrected', events: 1 }])
  expect((await outbox('show', id)).out).toMatch(/send-refused by database user refused_\w+.*: corrected/)
})

test('outbox refused send --unquote queues the valid rows in order but leaves an invalid row unchanged', async () => {
  await insertRefusedRow(BARE_STRING, { payload: JSON.stringify('{"n": 1, "text": "a\\"📦"}') })
  const { row } = await insertRefusedRow(BARE_STRING, { payload: '"secret"' })
  await insertRefusedRow(BARE_STRING, { payload: JSON.stringify('[2]') })
  const [, invalid] = await readRefusedRows()

  for (const flags of [['--dry-run'], []]) {
    const { code, out, err } = await send('--all', '--unquote', ...flags)
    expect([code, out]).toEqual([2, expect.stringMatching(/^2 rows/)])
    expect(err).toContain(`still refused and left unchanged: 1 row\nrow ${row}: payload is not JSON`)
    expect(err).toContain('(--wrap <field> or --payload-file <file>)')
  }
  expect((await send('--row', row)).err).toContain('(--unquote, --wrap <field> or --payload-file <file>)')
  expect(await readRefusedRows()).toEqual([invalid])
  expect((await readQueuedEvents()).map(({ payload }) => payload)).toEqual(['{"n": 1, "text": "a\\"📦"}', '[2]'])
})

test('outbox refused send --wrap nests valid JSON as is and any other text as a string', async () => {
  for (const payload of ['"text"', '<a b="c"/>\n', '']) {
    await insertRefusedRow('payload is not JSON', { payload })
  }
  expect(await send('--column', 'payload', '--wrap', 'the "body"', '--limit', 2)).toMatchObject({
    code: 0,
    err: containing('rerun the command'),
  })

  await send('--column', 'payload', '--wrap', 'the "body"')
  const bodies = (await readQueuedEvents()).map(
    ({ payload }) => (JSON.parse(payload) as Record<string, unknown>)['the "body"'],
  )
  expect(bodies).toEqual(['text', '<a b="c"/>\n', ''])
})

test('outbox refused show --payload and refused send --payload-file preserve a payload byte for byte', async () => {
  const payload = `{ "text":  "${'📦ë\\\\'.repeat(7000)}", "n": 1.0`
  const { row } = await insertRefusedRow('payload is not JSON', { payload })
  expect((await outbox('refused', 'show', '--row', row, '--payload')).out).toBe(payload)
  expect(await readAuditLog()).toEqual([{ action: 'read', reason: 'the payload', events: 1 }])

  const file = path.join(folder, 'event.json')
  await writeFile(file, `${payload}}\r\n`)
  await insertRefusedRow('payload is not JSON', { payload: 'another' })

  expect((await outbox('refused', 'send', '--all', '--payload-file', file, '--dry-run')).err).toContain(
    'the same payload to all 2 rows',
  )
  expect(await send('--row', row, '--payload-file', file)).toMatchObject({ code: 0, err: containing('risk: ') })
  expect(await readQueuedEvents()).toMatchObject([{ payload: `${payload}}\r\n` }])
})

test('outbox refused send rejects a row whose ordering_key could not be computed until --set provides it', async () => {
  const { row } = await insertRefusedRow('ordering_key could not be computed', { source_row: '{"key":"x"}' })
  expect(await send('--row', row, '--set', 'event_type=Other')).toMatchObject({
    code: 2,
    err: containing('--unset ordering_key'),
  })
  expect(await readQueuedEvents()).toEqual([])
  expect((await outbox('refused', 'show', '--row', row, '--source-row')).out).toBe('{"key":"x"}')

  await send('--row', row, '--set', 'ordering_key=x')
  expect(await readQueuedEvents()).toMatchObject([{ ordering_key: 'x' }])
})

test("outbox refused send requires --new-id if another event has the row's event ID", async () => {
  const [id = ''] = await rig.write('Other')
  const { row } = await insertRefusedRow('event_type is null', { event_type: null, event_id: id })

  expect(await send('--row', row, '--set', 'event_type=Made')).toMatchObject({
    code: 2,
    err: containing('--new-id'),
  })
  expect(await send('--row', row, '--set', 'event_type=Made', '--new-id')).toMatchObject({ code: 0 })
  expect(await readQueuedEvents()).toMatchObject([{ id }, { event_type: 'Made', headers: '{"source-id":"17"}' }])
})

test('each entry in refused_rows is sent or discarded once despite retried calls and concurrent operators', async () => {
  const executeTwice: SqlExecutor['execute'] = async (statement) => {
    await rig.executor.execute(statement)
    return rig.executor.execute(statement)
  }
  const retryingExecutor = { ...rig.executor, execute: executeTwice }
  const audit = { actor: 'ann', reason: 'test' }

  for (let count = 0; count < 8; count++) {
    await insertRefusedRow(BARE_STRING, { payload: '"a"' })
  }
  const rows = await listRefusedRows(rig.executor, 'outbox', {}, 8)
  const correction = { values: {}, wrap: 'text', newId: true } as const
  const sendAs = async (executor: SqlExecutor, start: number, end: number): Promise<number> =>
    (await sendRefusedRows(executor, 'outbox', { rows: rows.slice(start, end), correction }, audit)).sent.length

  expect(await sendAs(retryingExecutor, 0, 1)).toBe(1)

  const [first, second] = await Promise.all([sendAs(rig.executor, 1, 6), sendAs(rig.executor, 1, 6)])
  expect(first + second).toBe(5)
  expect(await discardRefusedRows(retryingExecutor, 'outbox', { rows, filter: {} }, audit)).toBe(2)
  expect(await readQueuedEvents()).toHaveLength(6)
  // There's one entry for each of the six sent rows and one for the discard.
  expect(await readAuditLog()).toHaveLength(7)
})

test('outbox refused discard deletes only the matching rows, with one entry in the audit log', async () => {
  const { row } = await insertRefusedRow('headers is not a JSON object', {})
  for (let count = 0; count < 2; count++) {
    await insertRefusedRow(BARE_STRING, {})
  }
  const discard = ['refused', 'discard', '--column', 'payload']
  const preview = await outbox(...discard, '--dry-run')

  expect(preview.out).toMatch(/^2 rows would be discarded/)
  expect(preview.err).toContain('cannot be undone')
  expect(await readRefusedRows()).toHaveLength(3)
  expect(JSON.parse((await outbox(...discard, '--reason', 'tests', '--json')).out)).toMatchObject({
    count: 2,
    more: false,
  })
  expect(await outbox(...discard, '--reason', 'tests')).toMatchObject({
    code: 3,
    err: containing('no refused rows'),
  })
  expect(await listRefusedRows(rig.executor, 'outbox', {}, 10)).toMatchObject([{ row }])
  expect(await readQueuedEvents()).toEqual([])
  expect(await readAuditLog()).toEqual([{ action: 'discard-refused', reason: 'tests', events: 2 }])
})

test("outbox refused send keeps the event ID that an adopted table's trigger assigned to the row", async () => {
  const table = rig.engine === 'mysql' ? 'outbox.refusing' : 'public.refusing'
  await rig.query(`CREATE TABLE ${table} (id bigint PRIMARY KEY, event_type text, payload text)`)
  const terminal = fakeTerminal()
  const code = await runCli(['adopt', '--table', table, '--database-url', ownerUrl], terminal)

  expect(code).toBe(0)

  await rig.query(`INSERT INTO ${table} VALUES (5, 'Made', 'plain text')`)
  const [row] = await listRefusedRows(rig.executor, 'outbox', { table: 'refusing', column: 'payload' }, 1)
  expect(await send('--all', '--wrap', 'text')).toMatchObject({ code: 0 })
  expect(await readQueuedEvents()).toMatchObject([
    { id: row?.eventId, headers: '{"source-id":"5"}', payload: '{"text":"plain text"}' },
  ])
})

test.each([
  ['discard --reason x', 'discard requires a filter'],
  ['discard --all', '--reason is not set'],
  ['--all --unquote', '--unquote cannot be used with "refused list". The action must be send'],
  ['show', 'show requires --row'],
  ['send --all --dry-run --set id=1', 'The column must be one of event_type,'],
  ['send --all --dry-run --set headers={} --unset headers', 'headers has more than one new value'],
  ['send --all --dry-run --payload-file missing.json', 'must be a readable UTF-8 file'],
])('the command "outbox refused %s" exits with a usage error', async (line, message) => {
  expect(await outbox('refused', ...line.split(' '))).toEqual({ code: 2, out: '', err: containing(message) })
})
