// The runbook's section for the missed events alarm. The reader takes each value from `outbox status`.
import { expect } from 'vitest'
import type { Check } from '../../../../src/operations/format/checks.js'
import { nothing, type Row, without } from '../row.js'
import type { Shop } from '../shop.js'

const runbook = 'reference/runbook.md'

async function readMissedCheck(shop: Shop): Promise<Check> {
  const { checks } = JSON.parse(await shop.run('outbox status --json')) as { checks: Check[] }
  return checks.find(({ name }) => name === 'missed')!
}

/** Declares `stock` with no grace period, and loses events between handled ones. Returns the lost events. */
async function loseEvents(shop: Shop) {
  const types = [{ eventType: 'OrderPlaced', sinceMs: Date.parse(await shop.now()) }]
  const declaration = { installation: 'shop', afterSeconds: 0, consumers: [{ name: 'stock', types }], removed: [] }
  // The shop's deployments remove the declaration because its configuration has no alarms.
  const declare = () =>
    shop.database.query('UPDATE outbox.meta SET expected_consumers = $1', [JSON.stringify(declaration)])
  await declare()

  await shop.targets.disableRule('stock', 'bus')
  const lost = await shop.writeBacklog({ type: 'OrderPlaced', destination: 'bus' })
  await shop.deliver()
  await shop.now()
  await shop.targets.addRule('stock', 'bus')

  const { diagnostic } = await readMissedCheck(shop)
  expect(diagnostic).toMatchObject({ cause: 'events-missed', count: lost.length })
  const { fromMs, untilMs } = (diagnostic as Extract<Check['diagnostic'], { cause: 'events-missed' }>).groups[0]!
  return { lost, declare, from: new Date(fromMs).toISOString(), until: new Date(untilMs).toISOString() }
}

const expectCleared = (shop: Shop) => async () => expect(await readMissedCheck(shop)).toMatchObject({ ok: true })

export const missedEventsRows: readonly Row[] = [
  {
    title: 'the events that a consumer missed are replayed to its queue',
    section: `${runbook}#Missed events`,
    async cause(shop) {
      const { from, until, declare } = await loseEvents(shop)
      const addDestination = async () => {
        await shop.deploy({ stock: shop.targets.destinationOf('stock') })
        await declare()
      }
      // This subscriber has no records of the events, so a replay to the bus would apply them.
      await shop.targets.subscribeToBus('search')

      return {
        values: { '<destination>': 'bus', '<target>': 'stock', '<from>': from, '<until>': until },
        prose: [
          [/Fix the cause/, nothing],
          [/a destination for the consumer's own queue/, addDestination],
          [/Wait for the consumer/, expectCleared(shop)],
        ],
      }
    },
  },
  {
    title: 'the loss of events that a consumer missed is accepted',
    section: `${runbook}#Accept a loss`,
    async cause(shop) {
      const { lost, from, until } = await loseEvents(shop)
      // These events are waiting in the consumer's queue when the reader accepts the loss.
      shop.consumer('stock').isRunning = false
      const formatTime = (time: string) => (shop.database.isMysql ? time.replace('Z', '') : time)

      return {
        values: {
          '<consumer>': 'stock',
          '<event type>': 'OrderPlaced',
          '<destination>': 'bus',
          '<from>': formatTime(from),
          '<until>': formatTime(until),
        },
        async afterwards() {
          shop.consumer('stock').isRunning = true
          await shop.deliver()
          await expectCleared(shop)()
        },
        intended: (event) => (lost.includes(event) ? without(event.consumers, 'stock') : event.consumers),
      }
    },
  },
]
