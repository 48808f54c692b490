import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import { cleanupPass, type CleanupPassOptions } from '../../../src/core/relay/cleanup-pass.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { connect } from '../../support/database/adoption-rig.js'
import { recordFailure } from '../../support/database/consumer-failures.js'
import { cleanUpOnce, delivered, startQueueRig } from '../../support/database/queue-rig.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const rig = await startQueueRig('cleanup_failures')
const handler = await rig.openSession()
const { dialect } = rig
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

beforeEach(() => rig.clear(['a'], [{ eventType: '*', to: ['a'] }]))

function cleanUp(options: Partial<CleanupPassOptions> = {}) {
  const deadline = deadlineAfter(systemClock, 60_000)
  const timing = { clock: systemClock, deadline, hardDeadline: deadline }
  const telemetry = new RecordingTelemetry()
  return cleanupPass({
    id: 'pass',
    store: rig.store,
    retentionSeconds: 60,
    maxRows: 2,
    telemetry,
    ...timing,
    ...options,
  })
}

const readFailures = () => rig.query('SELECT event_id, message FROM outbox.consumer_failures ORDER BY event_id')

async function writeFailure(fields: object = {}): Promise<string> {
  const [id] = await rig.write('Made')
  await recordFailure(rig, id, fields)
  return id!
}

const ageFailure = (id: string, column: string, ms: number) =>
  rig.query(`UPDATE outbox.consumer_failures SET ${column} = ${column} - ${dialect.ms(ms)} WHERE event_id = $1`, [id])

describe('in a schema without an inbox, cleanup', () => {
  beforeAll(() => rig.reset([], []))

  test.each([null, 'key'])('clears the message with its event, whose idempotency key is %s', async (key) => {
    const expiredId = nextEventId()
    const insert = `INSERT INTO outbox.events (id, event_type, payload, idempotency_key) VALUES ($1, 'Made', '{}', $2)`
    await rig.query(insert, [expiredId, key])
    await recordFailure(rig, expiredId)
    await rig.settle('a', await rig.claim('a'), delivered)
    await rig.query(`UPDATE outbox.receipts SET at = at - ${dialect.ms(HOUR_MS)}`)
    const pendingId = await writeFailure()

    expect(await cleanUpOnce(rig.store, 60, 10)).toBe(1)

    expect(await readFailures()).toEqual([
      { event_id: expiredId, message: null },
      { event_id: pendingId, message: 'no stock for Ada' },
    ])
  })

  test('clears the message of an event that was deleted manually', async () => {
    const deletedId = await writeFailure()
    const keptId = await writeFailure()
    await rig.query('DELETE FROM outbox.events WHERE id = $1', [deletedId])

    await cleanUp()

    expect(await readFailures()).toEqual([
      { event_id: deletedId, message: null },
      { event_id: keptId, message: 'no stock for Ada' },
    ])
  })

  test('deletes failures 14 days after their last attempt, across multiple batches', async () => {
    const keptIds: string[] = []
    for (let index = 0; index < 4; index++) {
      const keptId = await writeFailure()
      await ageFailure(keptId, 'first_at', 20 * DAY_MS)
      await ageFailure(keptId, 'last_at', 14 * DAY_MS - HOUR_MS)
      keptIds.push(keptId)

      // Three rows don't fit in one batch.
      const expiredId = await writeFailure()
      await recordFailure(rig, expiredId, { consumer: 'mail' })
      await recordFailure(rig, expiredId, { replayId: 'r1' })
      await ageFailure(expiredId, 'last_at', 14 * DAY_MS + HOUR_MS)
    }

    expect(await cleanUp()).toEqual({ deleted: 0, behind: false })

    expect((await readFailures()).map((row) => row['event_id'])).toEqual(keptIds)
  })

  test("reports that it's behind if it runs out of time with failures left to check", async () => {
    for (let index = 0; index < 3; index++) {
      await writeFailure()
    }
    let batchesLeft = 1

    expect(await cleanUp({ deadline: { remainingMs: () => batchesLeft-- } })).toMatchObject({ behind: true })
  })
})

describe('in a schema with an inbox, cleanup', () => {
  beforeAll(async () => {
    await rig.reset([], [])
    const admin = await connect(rig.url)
    await admin.script(inboxSql({ schema: 'outbox', engine: rig.engine })).finally(admin.end)
  })

  const insertRecord = (id: string, replayId: string, { consumer = 'stock', ageMs = 0, session = rig.query } = {}) =>
    session(
      `INSERT INTO outbox.inbox_events (consumer, event_id, replay_id, handled_at)
       VALUES ($1, $2, $3, ${dialect.now} - ${dialect.ms(ageMs)})`,
      [consumer, id, replayId],
    )

  const SKIP = ['', 'discarded:']
  test.each([
    ['deletes a failure that was handled', {}, [''], {}, 0],
    ['deletes a failure that gave up and was handled', { isLast: true }, [''], {}, 0],
    ['deletes a failure that was discarded', {}, SKIP, {}, 0],
    ['deletes a failed replay that was handled', { replayId: 'r1' }, ['', 'r1'], {}, 0],
    ['deletes a dead letter that was discarded two hours ago', { isLast: true }, SKIP, { ageMs: 2 * HOUR_MS }, 0],
    ['keeps a dead letter that was just discarded, for its retry', { isLast: true }, SKIP, {}, 1],
    ['keeps a failure without a record', {}, [], {}, 1],
    ['keeps a partly handled failure', {}, ['', 'unfinished:'], {}, 1],
    ['keeps a partly handled replay', { replayId: 'r1' }, ['', 'r1', 'unfinished:r1'], {}, 1],
    ['keeps a failed replay whose original was handled', { replayId: 'r1' }, [''], {}, 1],
    ['keeps a failure that only another consumer handled', {}, [''], { consumer: 'mail' }, 1],
  ])('%s', async (_, failure, replayIds, options, expectedRows) => {
    const id = await writeFailure(failure)
    for (const replayId of replayIds) {
      await insertRecord(id, replayId, options)
    }

    await cleanUp()

    expect(await readFailures()).toHaveLength(expectedRows)
  })

  test("keeps a failure and doesn't wait while its handler is running", async () => {
    const id = await writeFailure()
    await handler.query('BEGIN')
    await insertRecord(id, '', { session: handler.query })

    await cleanUp().finally(() => handler.query('ROLLBACK'))

    expect(await readFailures()).toHaveLength(1)
  })
})
