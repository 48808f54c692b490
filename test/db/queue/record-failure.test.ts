import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import { recordFailure } from '../../support/database/consumer-failures.js'
import { isMysql } from '../../support/database/engine.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('record_failure')
const session = await rig.openSession()
const QUEUE_ARN = 'arn:aws:sqs:eu-west-1:111111111111:stock'

let eventId: string
beforeEach(async () => {
  await session.query('ROLLBACK')
  await rig.clear(['a'], [{ eventType: '*', to: ['a'] }])
  eventId = (await rig.write('Made'))[0]!
})

async function readFailures(): Promise<Record<string, unknown>[]> {
  const rows = await rig.query(
    `SELECT event_id, consumer, replay_id, attempts, gave_up, error_code, location, message, queue_arn,
       last_at > first_at AS is_repeated
     FROM outbox.consumer_failures
     ORDER BY consumer, replay_id`,
  )
  return rows.map((row) => ({ ...row, gave_up: Boolean(row['gave_up']), is_repeated: Boolean(row['is_repeated']) }))
}

describe('record_failure', () => {
  test('stores every field', async () => {
    const fields = { replayId: 'r1', attempt: 3, isLast: true, location: 'stock.mjs:4:92', queueArn: QUEUE_ARN }
    await recordFailure(rig, eventId, { ...fields, message: `it's "Zoë" \\ 😀` })

    expect(await readFailures()).toEqual([
      {
        event_id: eventId,
        consumer: 'stock',
        replay_id: 'r1',
        attempts: 3,
        gave_up: true,
        error_code: 'TypeError',
        location: 'stock.mjs:4:92',
        message: `it's "Zoë" \\ 😀`,
        queue_arn: QUEUE_ARN,
        is_repeated: false,
      },
    ])
  })

  test.each([undefined, null])('uses defaults for optional fields that are %s', async (absent) => {
    const names = ['replayId', 'attempt', 'isLast', 'code', 'location', 'message', 'queueArn']
    await recordFailure(rig, eventId, Object.fromEntries(names.map((name) => [name, absent])))

    expect(await readFailures()).toMatchObject([
      { replay_id: '', attempts: 1, gave_up: false, error_code: 'Error', location: null, message: null },
    ])
  })

  test('keeps only the latest attempt, even if a redrive reset the receive count', async () => {
    await recordFailure(rig, eventId, { attempt: 5, isLast: true, location: 'a.js:1:1', queueArn: QUEUE_ARN })
    await recordFailure(rig, eventId, { attempt: 1, code: 'RangeError', message: undefined })

    expect(await readFailures()).toMatchObject([
      {
        attempts: 1,
        gave_up: false,
        error_code: 'RangeError',
        location: null,
        message: null,
        queue_arn: QUEUE_ARN,
        is_repeated: true,
      },
    ])
  })

  test('keeps a row for each consumer and replay', async () => {
    for (const fields of [{}, { replayId: 'r1' }, { consumer: 'Stock' }, { consumer: 'stock ' }]) {
      await recordFailure(rig, eventId, fields)
    }

    expect(await readFailures()).toHaveLength(4)
  })

  test.each([
    ['TypeError', 'NotTried', 'TypeError'],
    ['TypeError', 'RecordLocked', 'TypeError'],
    ['TypeError', 'PartlyHandled', 'TypeError'],
    ['PartlyHandled', 'RecordLocked', 'PartlyHandled'],
    ['RecordLocked', 'NotTried', 'RecordLocked'],
    ['RecordLocked', 'PartlyHandled', 'PartlyHandled'],
    ['NotTried', 'RecordLocked', 'RecordLocked'],
    ['NotTried', 'TypeError', 'TypeError'],
  ])('after %s and then %s, reports %s with the latest count', async (first, second, expected) => {
    await recordFailure(rig, eventId, { code: first, location: first, message: first })
    await recordFailure(rig, eventId, { code: second, location: second, message: second, attempt: 2, isLast: true })

    expect(await readFailures()).toMatchObject([
      { error_code: expected, location: expected, message: expected, attempts: 2, gave_up: true },
    ])
  })

  test('shortens long text instead of losing the failure', async () => {
    const text = '😀'.repeat(2000)
    await recordFailure(rig, eventId, { code: text, location: text, message: text, queueArn: text })

    expect(await readFailures()).toMatchObject([{ message: '😀'.repeat(1000), location: '😀'.repeat(300) }])
  })

  test("omits the message if the event isn't in the outbox", async () => {
    await recordFailure(rig, nextEventId())

    expect(await readFailures()).toMatchObject([{ error_code: 'TypeError', message: null }])
  })

  test("omits the message and doesn't wait if the event is being deleted", async () => {
    await session.query('BEGIN')
    await session.query('DELETE FROM outbox.events WHERE id = $1', [eventId])

    await recordFailure(rig, eventId)

    expect(await readFailures()).toMatchObject([{ error_code: 'TypeError', message: null }])
  })

  test.each(['order-42', '', 'x'.repeat(36), `${nextEventId()}0`])('ignores the foreign event ID "%s"', async (id) => {
    await recordFailure(rig, id)

    expect(await readFailures()).toEqual([])
  })

  test.each([
    ['no event ID', { eventId: undefined }],
    ['no consumer', { consumer: undefined }],
    ['an empty consumer', { consumer: '' }],
    ['a long consumer', { consumer: 'c'.repeat(256) }],
    ['a long replay ID', { replayId: 'r'.repeat(256) }],
  ])('rejects a failure with %s', async (_, fields) => {
    await expect(recordFailure(rig, eventId, fields)).rejects.toThrow('record_failure needs an eventId, a consumer')
  })

  test.each([
    ['COMMIT', 1],
    ['ROLLBACK', 0],
  ])("joins a caller's transaction that ends with %s", async (end, count) => {
    await session.query('BEGIN')
    await session.write('Other')
    await recordFailure(session, eventId)
    await session.query(end)

    expect(await readFailures()).toHaveLength(count)
    expect(await rig.query(`SELECT 1 FROM outbox.events WHERE event_type = 'Other'`)).toHaveLength(count)
  })

  test("doesn't block writers while a caller's transaction that recorded an unknown event is open", async () => {
    await session.query('BEGIN')
    await recordFailure(session, nextEventId())

    await rig.write('Other')

    expect(await rig.query('SELECT 1 FROM outbox.events')).toHaveLength(2)
  })

  test.each([
    ['table', isMysql ? 'LOCK TABLES outbox.consumer_failures READ' : 'LOCK outbox.consumer_failures IN SHARE MODE'],
    ['row', 'SELECT 1 FROM outbox.consumer_failures FOR UPDATE'],
  ])("gives up on a locked %s, and keeps the session's timeouts", async (_, lockSql) => {
    const timeoutsSql = isMysql ? 'SELECT @@lock_wait_timeout, @@innodb_lock_wait_timeout' : 'SHOW lock_timeout'
    const holder = await rig.openSession()
    await session.query(
      isMysql ? 'SET lock_wait_timeout = 600, innodb_lock_wait_timeout = 700' : 'SET lock_timeout = 0',
    )
    const timeouts = await session.query(timeoutsSql)
    await recordFailure(session, eventId)
    await holder.query('BEGIN')
    await holder.query(lockSql)
    onTestFinished(async () => {
      await holder.query('ROLLBACK')
      await holder.query(isMysql ? 'UNLOCK TABLES' : 'SELECT 1')
    })

    await expect(recordFailure(session, eventId)).rejects.toThrow(/lock (wait )?timeout/i)

    expect(await session.query(timeoutsSql)).toEqual(timeouts)
  })
})
