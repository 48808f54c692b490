import { beforeEach, describe, expect, test } from 'vitest'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import { erasureCalls, finish, stepUntil } from '../../support/database/erasure.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('erasure_failures')
const { insert, beginErasure, erase, readStoredIds, findTablesContaining } = erasureCalls(rig)
const MARKER = 'jane@example.com'

beforeEach(async () => {
  await rig.clear(['a'], [{ eventType: 'Made', to: 'a' }])
  await rig.query('DELETE FROM outbox.consumer_failures')
})

async function insertFailures(eventIds: readonly string[], message: string, consumer = 'stock'): Promise<void> {
  const rows = eventIds.map((id) => `('${id}', '${consumer}', '', 1, now(), now(), false, 'TypeError', '${message}')`)
  await rig.query(`INSERT INTO outbox.consumer_failures
    (event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, message) VALUES ${rows.join(', ')}`)
}

const readFailures = () =>
  rig.query('SELECT event_id, consumer, message FROM outbox.consumer_failures ORDER BY event_id, consumer')

describe("an erasure of consumers' failures", () => {
  test("clears an erased event's messages and keeps its rows", async () => {
    const id = await insert({ aggregate_id: 'customer-7' })
    const other = await insert({})
    await insertFailures([id], 'no such street', 'mail')
    await insertFailures([id, other], 'no such street')

    await erase({ aggregateId: 'customer-7' })

    expect(await readFailures()).toEqual([
      { event_id: id, consumer: 'mail', message: null },
      { event_id: id, consumer: 'stock', message: null },
      { event_id: other, consumer: 'stock', message: 'no such street' },
    ])
  })

  test("doesn't let a consumer store a message during or after the erasure", async () => {
    const id = await insert({ aggregate_id: 'customer-7' })
    const consumer = await rig.openSession()
    const record = () =>
      consumer.query(`${rig.engine === 'mysql' ? 'CALL' : 'SELECT'} outbox.record_failure($1)`, [
        JSON.stringify({ eventId: id, consumer: 'stock', message: 'no such street' }),
      ])
    const step = beginErasure({ aggregateId: 'customer-7' })

    // The erasure can't see the uncommitted row, so it has to wait for the consumer.
    await consumer.query('BEGIN')
    await record()
    expect(await step()).toMatchObject({ erased: 0, waiting: 1 })

    await consumer.query('COMMIT')
    await finish(step)
    expect(await readFailures()).toEqual([{ event_id: id, consumer: 'stock', message: null }])

    await record()
    expect(await readFailures()).toEqual([{ event_id: id, consumer: 'stock', message: null }])
  })

  test('clears the message of a manually deleted event by its ID', async () => {
    const id = nextEventId()
    await insertFailures([id], 'no such street')

    await erase({ ids: [id] })

    expect(await readFailures()).toEqual([{ event_id: id, consumer: 'stock', message: null }])
  })

  test.each([
    { selector: { containing: MARKER }, message: `cannot reach ${MARKER.toUpperCase()}`, expected: '[erased]' },
    { selector: { aggregateId: 'c-1042' }, message: 'c-1042 is blocked', expected: '[erased]' },
    { selector: { aggregateId: 'c-1042' }, message: 'c-10421 is blocked', expected: 'c-10421 is blocked' },
    { selector: { aggregateId: '500' }, message: 'HTTP 500', expected: 'HTTP 500' },
  ])("turns another event's message $message into $expected", async ({ selector, message, expected }) => {
    const other = await insert({})
    await insertFailures([other], message)

    await erase(selector)

    expect(await readFailures()).toEqual([{ event_id: other, consumer: 'stock', message: expected }])
  })

  test('searches more messages than one step reads', async () => {
    // A step reads up to 10,000 rows.
    await insertFailures(
      Array.from({ length: 10_010 }, () => nextEventId()),
      'timeout',
    )
    await insertFailures([nextEventId()], `cannot reach ${MARKER}`)

    await erase({ containing: MARKER })

    expect(await findTablesContaining(MARKER)).toEqual([])
  })

  test.each([
    { whose: 'an erased event', payload: `["${MARKER}"]` },
    { whose: 'another event', payload: '{}' },
  ])('stays unfinished without blocking while a consumer has locked the failure of $whose', async ({ payload }) => {
    const id = await insert({ payload })
    await insertFailures([id], `cannot reach ${MARKER}`)
    const consumer = await rig.openSession()
    await consumer.query('BEGIN')
    await consumer.query('UPDATE outbox.consumer_failures SET attempts = 2')
    const step = beginErasure({ containing: MARKER })

    expect(await stepUntil(step, ({ waiting }) => waiting > 0)).toMatchObject({ done: false, waiting: 1 })
    expect(await readStoredIds()).toEqual([id])

    await consumer.query('COMMIT')
    await finish(step)
    expect(await findTablesContaining(MARKER)).toEqual([])
  })
})
