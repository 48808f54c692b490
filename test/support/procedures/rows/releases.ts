// The runbook's repairs of a faulty consumer release. Like a consumer from `addConsumer`, `orders` is a destination.
import { expect } from 'vitest'
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import { buildCopySql } from '../event-types.js'
import { nothing, type Reader, type Row, without } from '../row.js'
import type { Shop, ShopEvent } from '../shop.js'
import { followReplaySteps, REPLAY_STEPS } from './ordered-replays.js'

const runbook = 'operate/runbook.md'
const RETAINED_QUEUE = `${runbook}#A consumer was removed or replaced`

/** Routes that leave parcels unrouted. */
const OTHER_ROUTES = { 'Order*': ['orders'], 'Price*': ['orders'], 'Invoice*': ['billing'], 'Payment*': ['billing'] }

const addReplayDestination = (shop: Shop, consumer: string) => () =>
  shop.deploy({ [`${consumer}-replay`]: shop.targets.destinationOf(consumer) })

/** Adds the consumer `former`, which handles some parcels and then leaves others in its queue. */
async function abandonMessages(shop: Shop): Promise<void> {
  await shop.deploy({ former: await shop.targets.fifoQueue('former') }, { ParcelSent: ['former'] })
  shop.traffic = [...shop.traffic, { type: 'ParcelSent', key: 'parcel-1' }]
  await shop.work()

  shop.consumer('former').isRunning = false
  await shop.work()
}

/** Returns an `intended` function in which `successor` applies every parcel that `former` didn't. */
function handOverParcels(shop: Shop) {
  return ({ n, type, consumers }: ShopEvent) => {
    if (type !== 'ParcelSent') {
      return consumers
    }
    const wasApplied = shop.consumer('former').effects.some(({ data }) => data.n === n)
    return [...without(without(consumers, 'former'), 'successor'), wasApplied ? 'former' : 'successor']
  }
}

export const releaseRows: readonly Row[] = [
  {
    title: "a release makes a FIFO consumer's handler fail",
    section: 'operate/consumer-failures.md#Roll back a consumer',
    cause(shop) {
      const orders = shop.consumer('orders')
      orders.handlers = { OrderPlaced: 'throw', '*': 'apply' }

      return {
        prose: [
          [/stop the consumer/, () => (orders.isRunning = false)],
          [/Deploy the consumer/, () => (orders.handlers = { '*': 'apply' })],
          [/start the consumer/, () => (orders.isRunning = true)],
        ],
      }
    },
  },
  {
    title: "a release has moved a FIFO consumer's oldest messages to the dead-letter queue",
    section: ['operate/replay.md#Replay dead letters in order', REPLAY_STEPS],
    async cause(shop) {
      const orders = shop.consumer('orders')
      const start = await shop.now()
      await shop.work()

      // The purge stands for the move to the dead-letter queue. Newer events then wait in the queue.
      orders.handlers = { '*': 'throw' }
      await shop.work()
      await orders.purge()

      return {
        values: { '<name>': 'orders', '<target>': 'orders-replay', '<start>': start },
        prose: [
          [/stop the consumer/, () => (orders.isRunning = false)],
          [/including the purge/, nothing],
          ...followReplaySteps({
            isOrdered: true,
            fix: () => (orders.handlers = { '*': 'apply' }),
            addDestination: addReplayDestination(shop, 'orders'),
            purge: () => orders.purge(),
            start: () => (orders.isRunning = true),
          }),
        ],
      }
    },
  },
  {
    title: 'a release records events without applying them',
    section: `${runbook}#A release handled events incorrectly`,
    async cause(shop) {
      const orders = shop.consumer('orders')
      const readTime = async () => (await shop.now()).replace('Z', shop.database.isMysql ? '' : 'Z')
      const start = await readTime()
      orders.handlers = { OrderPlaced: 'ignore', '*': 'apply' }

      const values = { '<name>': 'orders', '<target>': 'orders', '<event ids>': '' }
      let handledIds: string[] = []
      const stopAndFix = () => Object.assign(orders, { isRunning: false, handlers: { '*': 'apply' } })
      const listHandled = async ({ commands }: Reader) => {
        const { code } = commands.find(({ language }) => language === 'sql')!
        const query = fillInPlaceholders(code, { consumer: 'orders', start, end: await readTime() })
        handledIds = (await shop.database.query<{ event_id: string }>(query)).map((row) => row.event_id)
      }
      const removeCorrectEvents = () => {
        const incorrectIds = handledIds.filter((id) => !orders.effects.some((effect) => effect.id === id))
        expect(incorrectIds).not.toEqual([])
        values['<event ids>'] = incorrectIds.join(' ')
      }

      return {
        values,
        prose: [
          [/Stop the consumer/, stopAndFix],
          [/SELECT event_id/, listHandled],
          [/Remove an event from your list/, removeCorrectEvents],
          [/Start the consumer/, () => (orders.isRunning = true)],
        ],
        reorderedAt: ['orders'],
      }
    },
  },
  {
    title: 'a consumer whose events have no other destination is restored with a new queue',
    section: 'operate/consumers.md#Restore a removed consumer or type',
    async cause(shop) {
      const start = await shop.now()
      await abandonMessages(shop)
      await shop.replaceRoutes(OTHER_ROUTES)
      await shop.deploy({ former: undefined })

      // `successor` stands for the new queue. The destination and the inbox keep their name.
      const restore = async () => {
        const queue = await shop.targets.fifoQueue('successor')
        shop.consumer('successor').inboxName = 'former'
        await shop.deploy({ former: queue, 'former-replay': queue }, { ParcelSent: ['former'] })
      }

      return {
        values: { stock: 'former', '--destination': 'former', '--type': 'ParcelSent', '<start>': start },
        prose: [
          [/Deploy the consumer with its original name/, restore],
          [/repeat the replay/, nothing],
          [/delete any retained queues/, nothing],
        ],
        intended: handOverParcels(shop),
      }
    },
  },
  {
    title: 'a renamed consumer has left messages in its retained queue and in the outbox',
    section: [RETAINED_QUEUE, REPLAY_STEPS],
    async cause(shop) {
      const start = await shop.now()
      await abandonMessages(shop)
      await shop.write({ type: 'ParcelSent', key: 'parcel-1', isScheduled: true })
      const successor = await shop.targets.fifoQueue('successor')
      await shop.deploy({ former: undefined, successor }, { ParcelSent: ['successor'] })

      return {
        values: { '<name>': 'former', '<target>': 'successor', '<start>': start },
        prose: [
          [/whether the events are still needed/, nothing],
          [/copy the old name's inbox records/, () => shop.database.query(buildCopySql('ParcelSent'))],
          [/`--destination` set to the old name/, nothing],
          [/\[Reroute\]/, () => shop.run('outbox reroute --destination former --to successor --reason renamed')],
          [/Delete both retained queues/, nothing],
          ...followReplaySteps({ isOrdered: false }),
        ],
        intended: handOverParcels(shop),
        // The new name has already handled newer events.
        reorderedAt: ['successor'],
      }
    },
  },
]
