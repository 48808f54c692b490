import { beforeAll, expect, test } from 'vitest'
import type { Intent } from '../../../src/console/contract.js'
import { handleCall } from '../../../src/console/handlers.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { failed, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('other_statuses')
const outbox = {
  database: rig.executor as SqlDatabase,
  databaseName: '',
  schema: 'outbox',
  actor: 'ann',
  mayWrite: false,
}
const preview = async (intent: Intent) => (await handleCall(outbox, 'preview', intent)).answer

beforeAll(async () => {
  await rig.clear(['a', 'b'], [{ eventType: '*', to: 'a' }])
  const write = (type: string, due = 'NULL') =>
    rig.query(`INSERT INTO outbox.events (event_type, payload, available_at) VALUES ('${type}', '{}', ${due})`)
  await write('Price')
  await rig.settle('a', await rig.claim('a'), failed)
  for (const type of ['Price', 'Price', 'Price', 'Order']) {
    await write(type)
  }
  for (const type of ['Price', 'Price', 'Order']) {
    await write(type, `${rig.dialect.now} + ${rig.dialect.ms(3_600_000)}`)
  }
})

test.for([
  ['discard', 'pending', { scheduled: 2, failed: 1 }, 6],
  ['reroute', 'failed', { scheduled: 2, pending: 3 }, 6],
  ['acknowledge', 'scheduled', { pending: 3, failed: 1 }, 6],
  ['redrive', 'failed', { pending: 3 }, undefined],
  ['send', 'pending', { failed: 1 }, undefined],
  ['release', 'failed', {}, undefined],
  ['replay', 'discarded', {}, undefined],
  ['discard', undefined, {}, undefined],
] as const)(
  "the console's preview of %s with the status filter %s counts only relevant events that this filter excludes",
  async ([action, status, others, all]) => {
    const filter = { eventType: 'Price', status, to: action === 'reroute' ? 'b' : undefined }
    const { otherStatuses, filterForAll } = await preview({ action, filter })
    expect(Object.fromEntries(otherStatuses.map((other) => [other.status, other.events]))).toEqual(others)
    expect(filterForAll && (await preview({ action, filter: filterForAll })).events).toBe(all)
  },
)
