// Finds out whether SQS counts a FIFO message in its age metric while it keeps failing and nothing waits behind it.
import assert from 'node:assert'
import { parseNotification } from '../notification.js'
import type { Check } from '../runner.js'
import { BLOCKED_KEY } from '../slow-failures.js'
import type { Context } from './context.js'

/** The alarm needs three minutes above its one-minute threshold, and SQS metrics can be three minutes late. */
const MIN_FAILING_SECONDS = 420
const READ_SECONDS = 120

export function buildLoneFailureCheck(context: Context): Check {
  const { slowFailures } = context

  async function addWaitingEvents(): Promise<string> {
    await slowFailures.writeWaitingEvents()
    return 'two later events now wait behind the failing one'
  }

  return {
    name: 'Lone failure',
    minutes: 1,
    isMeasurement: true,
    probes: [
      {
        expected: 'whether "Consumer lag" fires for a failing FIFO message that has none behind it, for us to review',
        requires: 'a lone failure',
        run: () => readLagAlarm(context),
      },
      {
        expected: 'the writer adds events to the blocked key',
        requires: 'a lone failure',
        provides: 'a blocked key',
        run: addWaitingEvents,
      },
    ],
  }
}

/** Uses the alarm's latest state because another check's slow message can fire it briefly. */
async function readLagAlarm({ outbox, service, slowFailures }: Context): Promise<string> {
  await outbox.poll('enough time for the alarm', MIN_FAILING_SECONDS + READ_SECONDS, () =>
    Promise.resolve(slowFailures.blockedSeconds >= MIN_FAILING_SECONDS || undefined),
  )

  const deliveries = await service.listDeliveries(BLOCKED_KEY)
  const receiveCount = deliveries.at(-1)?.receiveCount ?? 0
  assert(receiveCount > 3, `the message was received only ${receiveCount} times, so any queue would count it`)

  const messages = await outbox.poll('the notifications', READ_SECONDS, () => outbox.drainMessages('alarm'))
  assert(messages.length > 0, 'no alarm has notified the topic, so silence means nothing')
  const latest = messages
    .toSorted((a, b) => a.sentAtMs - b.sentAtMs)
    .map(({ body }) => parseNotification(body))
    .findLast(({ AlarmName }) => AlarmName === outbox.getOutput('LagAlarmName'))

  const verdict = latest?.NewStateValue === 'ALARM' ? 'counts' : "doesn't count"
  const minutes = Math.floor(slowFailures.blockedSeconds / 60)
  return `The age metric ${verdict} a lone failing FIFO message after ${minutes} min and ${receiveCount} receives`
}
