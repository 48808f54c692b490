import { randomUUID } from 'node:crypto'
import { afterEach, describe, expect, test } from 'vitest'
import { changeConsumerEvents } from '../../../src/operations/consumers/change-events.js'
import { applyConsumerChange } from '../../../src/store/consumers/consumer-actions.js'
import { startConsumerRig } from '../../support/database/consumer-rig.js'
import { passTime } from '../../support/database/pass-time.js'
import { waitsForLock } from '../races/sessions.js'

const HOUR_MS = 3_600_000
const SKIP = ['', 'discarded:']

const rig = await startConsumerRig('consumer_repairs')
const { change, deliver, fail, outbox, readInbox, readStates, record } = rig
const handler = await rig.openSession()
const operator = await rig.openSession()

afterEach(() => handler.query('ROLLBACK'))

async function startHandling(id: string | undefined): Promise<void> {
  await handler.query('BEGIN')
  await handler.query(`INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ('stock', '${id}')`)
}

const readAudit = () => rig.query('SELECT action, reason, events FROM outbox.audit ORDER BY id')

describe('outbox discard --consumer', () => {
  test.each([
    { inbox: [], failures: [], after: SKIP },
    { inbox: [], failures: [{}], after: SKIP },
    { inbox: [], failures: [{ code: 'NotTried' }], after: SKIP },
    { inbox: [], failures: [{ replayId: 'r1' }], after: [...SKIP, 'discarded:r1', 'r1'] },
    { inbox: [''], failures: [{ replayId: 'r1' }], after: ['', 'discarded:r1', 'r1'] },
    { inbox: ['discarded:'], failures: [{}], after: SKIP },
    { inbox: ['', 'unfinished:'], failures: [{}], after: [''] },
  ])('turns the inbox rows $inbox into $after after the failures $failures', async ({ inbox, failures, after }) => {
    const [id = ''] = await deliver()
    if (inbox.length > 0) {
      await record(id, inbox)
    }
    for (const failure of failures) {
      await fail(id, failure)
    }

    expect(await change('discard', '--id', id)).toMatchObject({ code: 0 })

    expect(await readInbox(id)).toEqual(after)
    expect(await readStates([id])).toEqual([after.includes('discarded:') ? 'discarded' : 'handled'])
    expect(await readAudit()).toEqual([{ action: 'consumer-discard', reason: 'a test', events: 1 }])
    expect(await change('discard', '--id', id)).toMatchObject({
      code: 3,
      err: expect.stringContaining('already been') as string,
    })
  })

  test('shows the discard, and no handling, in the history', async () => {
    const [id = ''] = await deliver()
    await change('discard', '--id', id)

    const { out } = await outbox('show', id)

    expect(out).toMatch(/discard for consumer "stock" by .*: a test/)
    expect(out).toContain('discarded for a consumer named "stock"')
    expect(out).not.toContain('handled by')
  })

  test("selects only the consumer's failures whose handler ran and rolled back", async () => {
    const ids = await deliver('Placed', 7)
    await fail(ids[0])
    await fail(ids[1], { isLast: true })
    await fail(ids[2], { code: 'NotTried' })
    await fail(ids[3], { code: 'RecordLocked' })
    await fail(ids[4])
    await record(ids[4], ['', 'unfinished:'])
    await fail(ids[5], { consumer: 'email' })

    const { out, err } = await change('discard', '--all')

    expect(out).toBe('2 events discarded. "stock" skips them at its next attempt\n')
    expect(err).toContain('3 events were never tried, are locked or are partly handled')
    expect(err).toContain('1 event had given up and remains a dead letter')
    const unchanged = ['failing', 'failing', 'failing', 'unhandled', 'unhandled']
    expect(await readStates(ids)).toEqual(['discarded', 'discarded', ...unchanged])
  })

  test("leaves an event that's partly handled between the selection and the change", async () => {
    const [id = ''] = await deliver()
    await record(id, ['', 'unfinished:'])

    const audit = { actor: 'test', reason: 'test', request: randomUUID() }
    const changed = await applyConsumerChange(rig.executor, 'outbox', {
      action: 'discard',
      filter: { consumer: 'stock' },
      ids: [id],
      ...audit,
    })

    expect(changed.size).toBe(0)
    expect(await readInbox(id)).toEqual(['', 'unfinished:'])
  })

  test('leaves an event that first failed after the preview', async () => {
    const ids = await deliver('Placed', 2)
    await fail(ids[0])
    await passTime(rig, 1000)
    const intent = { action: 'discard', filter: { consumer: 'stock' }, limit: Infinity } as const
    const { failedUntilMs } = await changeConsumerEvents(rig.executor, 'outbox', intent, null)
    await fail(ids[1])

    const filter = { ...intent.filter, failedUntilMs: failedUntilMs - 500 }
    await changeConsumerEvents(rig.executor, 'outbox', { ...intent, filter }, { actor: 'test', reason: 'test' })

    expect(await readStates(ids)).toEqual(['discarded', 'failing'])
  })

  test('changes nothing in a dry run, and the oldest failures with a limit', async () => {
    const ids = await deliver('Placed', 3)
    for (const id of ids) {
      await fail(id)
    }

    const dryRun = await change('discard', '--all', '--dry-run')
    const limited = await change('discard', '--all', '--limit', '2')

    expect(dryRun.out).toBe(`3 events would be discarded for "stock"\n${ids.join('\n')}\n`)
    expect(limited).toMatchObject({ code: 0, err: expect.stringContaining('more events match') as string })
    expect(await readStates(ids)).toEqual(['discarded', 'discarded', 'failing'])
  })

  test('discards a failure whose event has been deleted, but not an unknown ID', async () => {
    const [deletedId, unknownId] = [randomUUID(), randomUUID()]
    await fail(deletedId)

    const { code, err } = await change('discard', '--id', deletedId, unknownId)

    expect(code).toBe(0)
    expect(err).toContain('1 event does not exist')
    expect(await readInbox(deletedId)).toEqual(SKIP)
    expect(await readInbox(unknownId)).toEqual([])
  })

  test('exits with 1 and discards the other events if a handler keeps running', async () => {
    const ids = await deliver('Placed', 3)
    for (const id of ids) {
      await fail(id)
    }
    await startHandling(ids[1])

    const { code, err } = await change('discard', '--all')

    expect(code).toBe(1)
    expect(err).toContain('1 event is being handled right now')
    expect(await readStates(ids)).toEqual(['discarded', 'failing', 'discarded'])
  })

  test('changes and audits nothing if the handler commits after the selection', async () => {
    const [id = ''] = await deliver()
    await fail(id)
    await startHandling(id)
    const executor = {
      ...rig.executor,
      async execute(statement) {
        const running = rig.executor.execute(statement)
        if (statement.sql.includes('act_for_consumer')) {
          await handler.query('COMMIT')
        }
        return running
      },
    } satisfies typeof rig.executor

    const intent = { action: 'discard', filter: { consumer: 'stock', ids: [id] }, limit: Infinity } as const
    const result = await changeConsumerEvents(executor, 'outbox', intent, { actor: 'test', reason: 'test' })

    expect(result).toMatchObject({ events: 0, running: [], unchanged: { handled: 1 } })
    expect(await readInbox(id)).toEqual([''])
    expect(await readAudit()).toEqual([])
  })

  test("doesn't repeat a request whose response was lost, even after a reopen", async () => {
    const [id = ''] = await deliver()
    const audit = { actor: 'test', reason: 'test', request: randomUUID() }
    const discard = () =>
      applyConsumerChange(rig.executor, 'outbox', {
        action: 'discard',
        filter: { consumer: 'stock' },
        ids: [id],
        ...audit,
      })
    await discard()
    await change('reopen', '--id', id)

    expect([...(await discard())]).toEqual([id])
    expect(await readInbox(id)).toEqual([])
  })

  test('accepts the loss of missed events in a period, except for one that was just replayed', async () => {
    const ids = await deliver('Placed', 3)
    await fail(ids[1])
    await passTime(rig, 3 * HOUR_MS)
    await rig.act('replay', { ids: [ids[2]] })
    ids.push(...(await deliver()))

    await change('discard', '--status', 'unhandled', '--from', '4h', '--until', '2h')

    expect(await readStates(ids)).toEqual(['discarded', 'failing', 'unhandled', 'unhandled'])
  })

  test.each([
    [[], 'discard requires a filter'],
    [['--status', 'unhandled', '--from', '4h'], 'requires --from and --until'],
    [['--status', 'unhandled', '--from', '4h', '--until', '30m'], 'still has time'],
    [['--status', 'pending'], 'the choices are failing, gave-up, unhandled'],
  ])('refuses %j', async (flags, message) => {
    expect(await change('discard', ...flags)).toMatchObject({
      code: 2,
      err: expect.stringContaining(message) as string,
    })
  })

  test('is only suggested without --consumer', async () => {
    const [id] = await deliver()
    await fail(id)

    const { code, err } = await outbox('discard', '--destination', 'stock', '--reason', 'a test')

    expect(code).toBe(3)
    expect(err).toContain('To discard those, use --consumer stock')
    expect(await readInbox(id)).toEqual([])
  })
})

describe('outbox reopen', () => {
  test.each([
    { inbox: SKIP, after: [], code: 0 },
    { inbox: ['', 'unfinished:'], after: [], code: 0 },
    { inbox: [...SKIP, 'r1', 'discarded:r1'], after: [], code: 0 },
    { inbox: ['', 'r1', 'discarded:r1'], after: [''], code: 0 },
    { inbox: ['', 'unfinished:', 'r1'], after: ['', 'r1'], code: 0 },
    { inbox: [...SKIP, 'r1'], after: [...SKIP, 'r1'], code: 3 },
    { inbox: [''], after: [''], code: 3 },
    { inbox: ['unfinished:'], after: ['unfinished:'], code: 3 },
  ])('turns the inbox rows $inbox into $after', async ({ inbox, after, code }) => {
    const [id = ''] = await deliver()
    await record(id, inbox)

    expect(await change('reopen', '--id', id)).toMatchObject({ code })

    expect(await readInbox(id)).toEqual(after)
    expect(await readAudit()).toEqual(code === 0 ? [{ action: 'consumer-reopen', reason: 'a test', events: 1 }] : [])
  })

  describe('while a handler runs a replay with --again of a discarded event', () => {
    /** Inserts the records as the library does. The first insert finds the skip, so it changes nothing. */
    async function insertRecord(id: string, replayId: string): Promise<void> {
      const row = `INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES ('stock', '${id}', '${replayId}')`
      await handler.query(rig.engine === 'mysql' ? `INSERT IGNORE ${row}` : `INSERT ${row} ON CONFLICT DO NOTHING`)
    }

    async function startReplay(place = 'is delivered'): Promise<string> {
      const [id = ''] = place === 'has been deleted' ? [randomUUID()] : await deliver()
      await record(id, SKIP)
      await rig.act('replay', { ids: [id], again: true })
      if (place === 'is delivered') {
        await deliver('Placed', 0)
      }

      await handler.query('BEGIN')
      await insertRecord(id, '')
      return id
    }

    const reopen = (id: string) =>
      applyConsumerChange(operator.executor, 'outbox', {
        action: 'reopen',
        filter: { consumer: 'stock', ids: [id] },
        ids: [id],
        actor: 'test',
        reason: 'test',
        request: randomUUID(),
      })

    test.each(['is delivered', 'is not settled yet', 'has been deleted'])(
      'keeps the skip if the handler commits and the event %s',
      async (place) => {
        const id = await startReplay(place)

        const reopening = reopen(id)
        await waitsForLock(rig, operator)
        await insertRecord(id, 'r1')
        await handler.query('COMMIT')

        expect([...(await reopening)]).toEqual([])
        expect(await readInbox(id)).toEqual([...SKIP, 'r1'])
      },
    )

    test('exits with 1 if the handler keeps running, and succeeds after its rollback', async () => {
      const id = await startReplay()

      expect(await change('reopen', '--id', id)).toMatchObject({ code: 1 })
      expect(await readInbox(id)).toEqual(SKIP)

      await handler.query('ROLLBACK')
      expect(await change('reopen', '--id', id)).toMatchObject({ code: 0 })
    })
  })

  test("doesn't wait for another event's handler if the event has no replay", async () => {
    const [id = '', otherId] = await deliver('Placed', 2)
    await record(id, SKIP)
    await startHandling(otherId)

    expect(await change('reopen', '--id', id)).toMatchObject({ code: 0 })
  })

  test('deletes the failure, and prints a replay that sends the event again', async () => {
    const [id = ''] = await deliver('Both')
    await fail(id, { isLast: true })
    await change('discard', '--id', id)

    const { err } = await change('reopen', '--id', id)

    expect(await readStates([id])).toEqual(['unhandled'])
    expect(err).toContain(`outbox replay --id ${id} --destination stock --reason <reason>`)
  })

  test('adds --again only for a replay whose event the consumer has already handled', async () => {
    const [handled = ''] = await deliver()
    const [skipped = ''] = await deliver()
    await record(handled, ['', 'r1', 'discarded:r1'])
    await record(skipped, [...SKIP, 'r1', 'discarded:r1'])

    const { err } = await change('reopen', '--id', handled, skipped)

    expect(err).toContain(`outbox replay --id ${handled} --destination stock --again --reason <reason>`)
    expect(err).toContain(`outbox replay --id ${skipped} --destination stock --reason <reason>`)
  })
})
