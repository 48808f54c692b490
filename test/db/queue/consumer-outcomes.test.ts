import { describe, expect, test } from 'vitest'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { describeSummary } from '../../../src/operations/consumers/outcome-text.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { readKnownConsumers } from '../../../src/store/consumers/known-consumers.js'
import { readOutcomes } from '../../../src/store/consumers/read-outcomes.js'
import { readConsumerSummaries } from '../../../src/store/consumers/summaries.js'
import { readTimePages } from '../../../src/store/consumers/time-pages.js'
import { createQuery } from '../../../src/store/consumers/query.js'
import { startConsumerRig } from '../../support/database/consumer-rig.js'
import { passTime } from '../../support/database/pass-time.js'

const MINUTE_MS = 60_000

const rig = await startConsumerRig('consumer_outcomes')
const { deliver, fail, list, outbox, record } = rig

const readSummary = async (name = 'stock') =>
  (await readConsumerSummaries(rig.executor, 'outbox', systemClock)).find((summary) => summary.name === name)

describe("an event's state at a consumer", () => {
  test.each([
    { state: 'unhandled', inbox: [], failures: [] },
    { state: 'handled', inbox: [''], failures: [] },
    { state: 'handled', inbox: [''], failures: [{ isLast: true }] },
    { state: 'handled', inbox: ['', 'discarded:', 'r1'], failures: [] },
    { state: 'discarded', inbox: [], failures: [{}] },
    { state: 'failing', inbox: [], failures: [{}] },
    { state: 'failing', inbox: [''], failures: [{ replayId: 'r1' }] },
    { state: 'failing', inbox: ['', 'unfinished:'], failures: [{}] },
    { state: 'failing', inbox: ['', 'unfinished:'], failures: [] },
    { state: 'failing', inbox: ['', 'r1', 'unfinished:r1'], failures: [{}] },
    { state: 'gave-up', inbox: ['', 'unfinished:'], failures: [{ isLast: true }] },
    { state: 'gave-up', inbox: [], failures: [{ isLast: true }] },
  ])(
    'is $state everywhere with the inbox rows $inbox and the failures $failures',
    async ({ state, inbox, failures }) => {
      const [id] = await deliver()
      if (inbox.length > 0) {
        await record(id, inbox)
      }
      for (const failure of failures) {
        await fail(id, failure)
      }
      if (state === 'discarded') {
        await rig.change('discard', '--all')
      }

      expect(await list()).toMatchObject([{ id, status: 'delivered', consumers: [{ name: 'stock', state }] }])
      expect(JSON.parse((await outbox('show', id!, '--json')).out)).toMatchObject({
        consumers: [{ name: 'stock', state }],
      })
      expect(await list('--consumer', 'stock')).toHaveLength(1)
      for (const status of ['unhandled', 'handled', 'discarded', 'failing', 'gave-up']) {
        expect(await list('--consumer', 'stock', '--status', status), status).toHaveLength(Number(status === state))
      }
      expect(await readSummary()).toMatchObject({
        failing: Number(state === 'failing'),
        gaveUp: Number(state === 'gave-up'),
        unhandled: Number(state === 'unhandled'),
      })
    },
  )

  test.each([
    { time: 'before it is read', recordedAt: 0, statements: 2 },
    { time: 'between the statements that read it', recordedAt: 3, statements: 4 },
  ])('is handled if the consumer records it $time', async ({ recordedAt, statements }) => {
    const [id = ''] = await deliver()
    const consumers = await readKnownConsumers(rig.executor, 'outbox')
    if (recordedAt === 0) {
      await record(id)
    }
    let count = 0
    const executor: SqlExecutor = {
      serverVersion: () => rig.executor.serverVersion(),
      async execute(statement) {
        if (++count === recordedAt) {
          await record(id)
        }
        return rig.executor.execute(statement)
      },
    }

    const results = await readOutcomes(executor, 'outbox', consumers, [id])

    expect(results.get(id)?.outcomes).toMatchObject([{ name: 'stock', state: 'handled' }])
    expect(count).toBe(statements)
  })

  test('is failing if only a marker says that it was partly handled', async () => {
    const [id] = await deliver()
    await record(id, ['', 'unfinished:'])
    await record('not an outbox event', ['', 'unfinished:'])

    expect(await list('--consumer', 'stock', '--error', 'PartlyHandled')).toMatchObject([{ id }])
    expect((await outbox('status')).out).toMatch(new RegExp(`1 {2}PartlyHandled .* such as ${id}`))
  })

  test('is handled if a handler recorded it after pruning left only the marker of a skip', async () => {
    const [id] = await deliver()
    await record(id, ['discarded:'])
    await passTime(rig, MINUTE_MS)
    await record(id)

    expect(await rig.readStates([id])).toEqual(['handled'])
  })

  test("appears in the row of the consumer's own destination, or else in every row", async () => {
    await deliver('Both')

    const rows = (await list()).map(({ destination, consumers }) => [destination, consumers.map(({ name }) => name)])
    expect(rows).toEqual([
      ['bus', ['email']],
      ['stock', ['email', 'stock']],
    ])
  })

  test('is unknown for an undeclared type, and before the delivery', async () => {
    await deliver('Other')
    await rig.write('Placed')

    expect((await list()).map(({ consumers }) => consumers)).toEqual([[], []])
  })

  test("isn't unhandled for other consumers if the event is addressed to one consumer's queue", async () => {
    await rig.write('Both', null, 1, { destination: 'stock' })
    await deliver('Other', 0)

    expect(await list()).toMatchObject([{ consumers: [{ name: 'stock', state: 'unhandled' }] }])
  })

  test("is unhandled at a new consumer's own destination before the check for missed events starts", async () => {
    await deliver('Other')
    await passTime(rig, 120 * MINUTE_MS)
    await rig.declare({ stock: ['Other'] })
    const [id] = await rig.write('Other', null, 1, { destination: 'stock' })
    await deliver('Other')

    expect(await list('--consumer', 'stock', '--status', 'unhandled')).toMatchObject([{ id }])
  })

  test("isn't unhandled after the monitor saw its record and the inbox pruned it", async () => {
    const [id] = await deliver()
    await rig.store.moveConsumerScan([{ consumer: 'stock', atMs: Date.now() + MINUTE_MS, lagMs: 0 }])
    await passTime(rig, 48 * 60 * MINUTE_MS)

    expect(await rig.readStates([id])).toEqual([undefined])
  })
})

describe('outbox status', () => {
  test('counts the states, groups the failures and prints the next steps', async () => {
    const ids = await deliver('Placed', 6)
    await fail(ids[0], { location: 'stock.mjs:4:92' })
    await fail(ids[1], { location: 'stock.mjs:4:92', isLast: true })
    await fail(ids[2], { code: 'RangeError' })
    await record(ids[3])
    await passTime(rig, 14.5 * MINUTE_MS)

    const { code, out } = await outbox('status')

    expect(code).toBe(0)
    expect(out).toContain(
      [
        'email     up to date',
        'stock     2 failing for 14 minutes, 1 gave up, 2 not handled yet',
        `  2  TypeError at stock.mjs:4:92, last seen 14 minutes ago, such as ${ids[1]}`,
        `  1  RangeError, last seen 14 minutes ago, such as ${ids[2]}`,
      ].join('\n'),
    )
    expect(out).toContain('outbox retry --consumer stock --reason <reason>')
  })

  test.each([
    { minutes: 0, isRecording: false, advice: null },
    { minutes: 2, isRecording: false, advice: 'Check that its function starts' },
    { minutes: 2, isRecording: true, advice: null },
    { minutes: 11, isRecording: true, advice: 'the consumer is behind' },
  ])(
    'advises $advice after $minutes minutes if recording is $isRecording',
    async ({ minutes, isRecording, advice }) => {
      await deliver('Paid')
      await passTime(rig, minutes * MINUTE_MS)
      if (isRecording) {
        await record('another event', [''], 'email')
      }

      const { out } = await outbox('status')

      const section = /^email +1 not handled yet, the oldest for .*\n([^]*)^stock/m.exec(out)?.[1]
      expect(section).toEqual(advice === null ? '' : expect.stringContaining(advice))
    },
  )

  test('examines fewer deliveries once its time is up, and says so', async () => {
    await deliver('Placed', 1)
    await passTime(rig, MINUTE_MS)
    await deliver('Placed', 500)
    await rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id)
      SELECT 'stock', CONCAT(event_id, '') FROM outbox.receipts ORDER BY at DESC LIMIT 500`)
    let nowMs = 0
    const slowClock = { ...systemClock, nowMs: () => (nowMs += 1000) }

    const summary = (await readConsumerSummaries(rig.executor, 'outbox', slowClock)).at(-1)!

    expect(summary).toMatchObject({ name: 'stock', unhandled: 0, hasMoreUnhandled: true })
    expect(describeSummary(summary, Date.now())).toContain('older ones were not checked')
    expect(await readSummary()).toMatchObject({ unhandled: 1, hasMoreUnhandled: false })
  })

  test("shows an undeclared consumer's failures", async () => {
    const [id] = await deliver('Other')
    await fail(id, { consumer: 'search' })

    expect((await outbox('status')).out).toMatch(/^search +1 failing/m)
  })

  test('suggests a retry instead of a replay for missed events that have failed', async () => {
    const [id] = await deliver()
    await fail(id, { isLast: true })
    await passTime(rig, 120 * MINUTE_MS)

    const { out } = await outbox('status')

    expect(out).toMatch(/consumer "stock" missed 1 event[^]*outbox retry --consumer stock/)
    expect(out).not.toContain('replay')
  })
})

describe('outbox list --consumer', () => {
  test.each([
    { flags: ['--error', 'RangeError'], expected: [1] },
    { flags: ['--location', 'a.js:1:1'], expected: [0] },
    { flags: ['--location', ''], expected: [1] },
    { flags: ['--key', 'b'], expected: [1, 2] },
    { flags: ['--key', 'b', '--status', 'failing'], expected: [1] },
    { flags: ['--type', 'Both', '--status', 'failing'], expected: [1] },
    { flags: ['--from', '5m'], expected: [1, 2] },
    { flags: ['--until', '5m', '--status', 'failing'], expected: [0] },
    { flags: ['--written-until', '5m'], expected: [0] },
  ])('selects the events $expected with $flags', async ({ flags, expected }) => {
    const ids = await deliver('Placed', 1, 'a')
    await fail(ids[0], { location: 'a.js:1:1' })
    await passTime(rig, 10 * MINUTE_MS)
    ids.push(...(await deliver('Both', 1, 'b')), ...(await deliver('Placed', 1, 'b')))
    await fail(ids[1], { code: 'RangeError' })

    const events = await list('--consumer', 'stock', ...flags)

    expect(events.map(({ id }) => ids.indexOf(id))).toEqual(expected)
  })

  test('is suggested if no delivery has failed', async () => {
    expect((await outbox('list', '--status', 'failed')).err).toContain('use --consumer with --status failing')
  })

  test('lists a failure whose event has been deleted', async () => {
    const id = crypto.randomUUID()
    await fail(id)

    expect((await outbox('list', '--consumer', 'stock', '--status', 'failing')).out).toMatch(
      new RegExp(`${id} .* not in this outbox .* stock: failing, attempt 1: TypeError`),
    )
    expect(await outbox('show', id)).toMatchObject({
      code: 3,
      err: expect.stringContaining('stock: failing') as string,
    })
  })

  test.each([
    [['--consumer', 'stok'], 'Did you mean "stock"?'],
    [['--status', 'failing'], '--status failing requires --consumer'],
    [['--consumer', 'stock', '--status', 'failed'], 'the choices are failing, gave-up'],
    [['--consumer', 'stock', '--destination', 'stock'], '--destination'],
    [['--location', 'a.js:1:1'], '--location requires --consumer'],
  ])('refuses %j', async (flags, message) => {
    expect(await outbox('list', ...flags)).toMatchObject({ code: 2, err: expect.stringContaining(message) as string })
  })
})

describe("an error's message", () => {
  test('appears only with the payload, and never in redirected output', async () => {
    const [id = ''] = await deliver()
    await fail(id, { message: 'no stock for Ada\u001B[2J' })

    for (const args of [['status'], ['list'], ['show', id]]) {
      expect(JSON.stringify([await outbox(...args), await outbox(...args, '--json')])).not.toContain('Ada')
    }
    const { out, err } = await outbox('show', id, '--payload')
    expect(out).toBe('{}')
    expect(err).toContain('Error from stock: TypeError: no stock for Ada')
    expect(err).not.toContain('\u001B')
    expect(JSON.parse((await outbox('show', id, '--payload', '--json')).out)).toMatchObject({
      errorMessages: [{ consumer: 'stock', errorCode: 'TypeError', message: 'no stock for Ada\u001B[2J' }],
    })
  })
})

test.each(['oldest', 'newest'] as const)(
  'pages of receipts have each row once, starting with the %s',
  async (order) => {
    const batches = [await deliver('Placed', 3), await deliver(), await deliver(), await deliver('Placed', 2)]
    const range = { table: 'receipts', index: 'receipts_at', time: 's.at', buildBounds: () => 'TRUE' } as const

    const pages: string[][] = []
    for await (const { select } of readTimePages(rig.executor, 'outbox', range, { order, pageRows: 1 })) {
      const query = await createQuery(rig.executor, 'outbox')
      pages.push(
        (await query.read(select(query, "CONCAT(s.event_id, '') AS id", 'TRUE'))).map((row) => String(row['id'])),
      )
    }

    expect(pages.length).toBeGreaterThan(2)
    expect(pages.flat().toSorted()).toEqual(batches.flat().toSorted())
    expect(batches.at(order === 'oldest' ? 0 : -1)).toContain(pages[0]![0])
  },
)
