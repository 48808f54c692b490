// Collects the results of the failures that earlier checks started.
import assert from 'node:assert'
import type { DeployedOutbox } from '../deployed-outbox.js'
import { checkSingleEffects } from '../deployed-service.js'
import { formatNotification, parseNotification, type AlarmNotification } from '../notification.js'
import type { Check, NoteDifference } from '../runner.js'
import { DECLARED_CONSUMERS, DIRECT_CONSUMER, VISIBILITY_SECONDS } from '../service/contract.js'
import { BLOCKED_KEY, BLOCKED_LABELS, PERMANENT_LABEL } from '../slow-failures.js'
import type { Context } from './context.js'

const READ_SECONDS = 120

export function buildSlowFailuresCheck(context: Context): Check {
  const { service } = context

  async function countEffects(): Promise<string> {
    const effects = await service.listEffects('')
    checkSingleEffects(effects)
    assert(!effects.includes(PERMANENT_LABEL), 'the event that fails permanently had an effect')
    return `${effects.length} events had one effect each`
  }

  return {
    name: 'Slow failures',
    minutes: 2,
    probes: [
      {
        expected: 'the event that fails permanently reaches the dead-letter queue',
        requires: 'a permanent failure',
        provides: 'a dead letter',
        run: (note) => findDeadLetter(context, note),
      },
      {
        expected: '"Dead letters" notifies the alarm topic',
        requires: 'a permanent failure',
        run: () => waitForAlarm(context, 'DeadLetterAlarmName'),
      },
      {
        expected: '"Consumer lag" notifies the alarm topic while a key is blocked',
        requires: 'a blocked key',
        run: () => waitForAlarm(context, 'LagAlarmName'),
      },
      {
        expected: "the blocked key's events are applied in order after the failure ends",
        requires: 'a blocked key',
        run: () => releaseKey(context),
      },
      { expected: 'no event has had multiple effects', requires: 'a working consumer', run: countEffects },
      {
        expected: '"Missed events" stays OK',
        requires: 'a working consumer',
        run: () => checkNothingMissed(context),
      },
      {
        expected: 'a list of the alarms that fired, for us to review',
        requires: 'a deployed stack',
        run: () => listFiredAlarms(context),
      },
    ],
  }
}

async function findDeadLetter({ outbox, service, slowFailures }: Context, note: NoteDifference): Promise<string> {
  await outbox.poll('the dead letter', slowFailures.remainingSeconds, async () => {
    const bodies = await outbox.peekMessages('deadLetters')
    return bodies.find((body) => body.includes(slowFailures.permanentEventId))
  })

  const times = (await service.listDeliveries(PERMANENT_LABEL)).map(({ receivedAtSeconds }) => receivedAtSeconds)
  assert(times.length > 0, 'the event reached the dead-letter queue without reaching the handler')
  const seconds = Math.round(Math.max(...times) - Math.min(...times))

  const seen = `${times.length} attempts took ${seconds} s`
  if (seconds >= VISIBILITY_SECONDS) {
    note({ subject: 'A handler throws NonRetryableError.', expected: 'the attempts take less than a minute', seen })
  }
  return seen
}

async function waitForAlarm({ outbox, slowFailures }: Context, outputName: string): Promise<string> {
  const alarmName = outbox.getOutput(outputName)
  const body = await outbox.poll(`a notification from ${alarmName}`, slowFailures.remainingSeconds, () =>
    outbox.findMessage('alarm', (text) => {
      const { AlarmName, NewStateValue } = parseNotification(text)
      return AlarmName === alarmName && NewStateValue === 'ALARM'
    }),
  )
  return formatNotification(parseNotification(body))
}

async function releaseKey({ service }: Context): Promise<string> {
  const earlyEffects = await service.listEffects(BLOCKED_KEY)
  await service.releaseBlockedEvents()
  assert(earlyEffects.length === 0, `these events overtook the failing one: ${earlyEffects.join(', ')}`)

  const effects = await service.waitForEffects(BLOCKED_KEY, BLOCKED_LABELS)
  assert(effects.join() === BLOCKED_LABELS.join(), `the effects were ${effects.join(', ')}`)
  return `the effects were ${effects.join(', ')}`
}

async function readNotifications(outbox: DeployedOutbox): Promise<readonly AlarmNotification[]> {
  const messages = await outbox.drainMessages('alarm')
  return messages.map(({ body }) => parseNotification(body))
}

const isFiring = ({ NewStateValue }: AlarmNotification): boolean => NewStateValue === 'ALARM'

/** An alarm changes to OK at its first data point, so silence means that the monitor's metric doesn't reach it. */
async function checkNothingMissed({ outbox, slowFailures }: Context): Promise<string> {
  const description = 'a notification from each consumer\'s "Missed events" alarm'
  const changes = await outbox.poll(description, slowFailures.remainingSeconds, async () => {
    const notifications = await readNotifications(outbox)
    const changesByConsumer = [DIRECT_CONSUMER, ...Object.keys(DECLARED_CONSUMERS)].map((consumer) =>
      notifications.filter(({ AlarmName }) => AlarmName.includes(`MissedEventsAlarm${consumer}`)),
    )
    return changesByConsumer.every(({ length }) => length > 0) ? changesByConsumer.flat() : undefined
  })

  const seen = changes.map(formatNotification).join('\n')
  assert(!changes.some(isFiring), seen)
  return seen
}

/** A false alarm is worth a report, but it can't fail the run because the planted failures can fire other alarms. */
async function listFiredAlarms({ outbox }: Context): Promise<string> {
  const notifications = await outbox.poll('the notifications', READ_SECONDS, () => readNotifications(outbox))
  return notifications.filter(isFiring).map(formatNotification).join('\n') || 'none'
}
