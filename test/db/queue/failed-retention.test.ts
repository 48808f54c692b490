import { beforeEach, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { cleanupPass } from '../../../src/core/relay/cleanup-pass.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { searchAuditLog } from '../../../src/store/actions/audit-log.js'
import { delivered, failed, ids, retryAfter, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('failed_retention')
const { dialect } = rig
const HOUR_SECONDS = 3600

beforeEach(() => rig.clear(['a', 'b'], [{ eventType: '*', to: ['a', 'b'] }]))

async function cleanUp(failedRetentionSeconds: number | null): Promise<object> {
  const logs: string[] = []
  const telemetry = { metric: () => undefined, log: (id: string) => void logs.push(id) }
  const deadline = deadlineAfter(systemClock, 60_000)
  const options = { id: 'pass', retentionSeconds: 60, maxRows: 2, clock: systemClock, deadline, hardDeadline: deadline }
  return { ...(await cleanupPass({ ...options, store: rig.store, failedRetentionSeconds, telemetry })), logs }
}

const ageEventsByTwoHours = (destination: string): Promise<unknown> =>
  rig.query(
    `UPDATE outbox.queue SET failed_at = failed_at - ${dialect.ms(7_200_000)}, due_at = due_at - ${dialect.ms(7_200_000)}
     WHERE destination = $1`,
    [destination],
  )

test('cleanup keeps failed events if no retention period is set for them', async () => {
  await rig.write('Made')
  await rig.settle('a', await rig.claim('a'), failed)
  await ageEventsByTwoHours('a')

  expect(await cleanUp(null)).toEqual({ deleted: 0, behind: false, logs: [] })
  expect(await rig.query('SELECT 1 FROM outbox.queue')).toHaveLength(2)
})

test('cleanup discards only expired failed events, unblocking their keys and writing audit entries', async () => {
  await rig.write('Made', 'key')
  await rig.write('Made', null, 2)
  for (const destination of ['a', 'b']) {
    await rig.settle(destination, await rig.claim(destination), failed)
  }

  await rig.write('Made')
  await rig.settle('a', await rig.claim('a'), retryAfter(600_000))
  const successor = await rig.write('Made', 'key')
  expect(await rig.claim('a')).toEqual([])
  await ageEventsByTwoHours('a')

  expect(await cleanUp(HOUR_SECONDS)).toEqual({
    deleted: 0,
    behind: false,
    discarded: 3,
    logs: ['failed-events-discarded'],
  })

  const claimed = await rig.claim('a')
  expect(ids(claimed)).toEqual(successor)

  await rig.settle('a', claimed, delivered)
  expect(await rig.query(`SELECT 1 FROM outbox.queue WHERE destination = 'a'`)).toHaveLength(1)
  expect(await rig.query(`SELECT 1 FROM outbox.queue WHERE destination = 'b' AND failed_at IS NOT NULL`)).toHaveLength(
    3,
  )

  const entry = { actor: 'cleanup', action: 'discard', reason: 'past failedRetentionDays' }
  expect(await searchAuditLog(rig.executor, 'outbox', { limit: 10 })).toMatchObject([
    { ...entry, events: 1 },
    { ...entry, events: 2 },
  ])
  expect(await cleanUp(HOUR_SECONDS)).toMatchObject({ discarded: 0, logs: [] })
})
