import { expect, test } from 'vitest'
import { delivered, ids, startQueueRig } from '../../support/queue-rig.js'

const rig = await startQueueRig('reroute')

test('an unrouted event that was woken while a claim waited for its locks is not overtaken within its key', async () => {
  await rig.reset(['q'], [])
  const [first] = await rig.write('A', 'k')
  const [second] = await rig.write('A', 'k')
  await rig.configure(['q'], [{ eventType: 'A', to: 'q' }])
  // The clock of a claim stands still from its start, so such an event seems to be due only in the future.
  await rig.query(`UPDATE outbox.queue SET next_at = UTC_TIMESTAMP(3) + INTERVAL 30 SECOND WHERE event_id = '${first}'`)
  expect(ids(await rig.claim('q'))).toEqual([])

  await rig.query(`UPDATE outbox.queue SET next_at = UTC_TIMESTAMP(3) WHERE event_id = '${first}'`)
  const events = await rig.claim('q')
  await rig.settle('q', events, delivered)
  expect(ids(events)).toEqual([first, second])
})
