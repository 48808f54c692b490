// Everyday changes to consumers and their event types.
import { runInNewContext } from 'node:vm'
import { addSubscriber, DECLARATION_STEP, deploySubscriber, GUIDE, IDLE, limitToTypes } from '../event-types.js'
import { nothing, type Reader, type Row } from '../row.js'
import { findCodeBlocks } from '../../manual/code-blocks.js'

/** Returns the routes in a section's example. The shop already has a `billing`, so `accounting` takes its place. */
function parseRoutes(text: string): Record<string, readonly string[]> {
  const block = findCodeBlocks(text, 'ts').find((code) => code.trimStart().startsWith('routes:'))!
  const code = block.replace('routes:', '').replaceAll('billing', 'accounting')
  const routes = runInNewContext(code) as { eventType: string; to: string | string[] }[]
  return Object.fromEntries(routes.map(({ eventType, to }) => [eventType, [to].flat()]))
}

export const changeRows: readonly Row[] = [
  {
    title: 'a consumer is added for a type that another consumer already receives',
    section: `${GUIDE}#Add a consumer`,
    async cause(shop) {
      await shop.replaceRoutes({ '*': ['bus', 'ordered'] })
      let firstIndex = 0
      const deployOutbox = async ({ text }: Reader) => {
        await shop.deploy({ accounting: await shop.targets.fifoQueue('accounting') })
        shop.consumer('accounting').isRunning = false
        await shop.replaceRoutes(parseRoutes(text))
        firstIndex = shop.committed.length
      }

      return {
        prose: [
          [/Deploy the outbox/, deployOutbox],
          [/Deploy the consumer and/, () => (shop.consumer('accounting').isRunning = true)],
          DECLARATION_STEP,
          // The rows for replay.md cover earlier events.
          [/pause that topic/, nothing],
          [/replay them/, nothing],
        ],
        intended: ({ n, type, consumers }) =>
          n >= firstIndex && type === 'OrderPlaced' ? ['stock', 'mail', 'accounting'] : consumers,
      }
    },
  },
  {
    title: 'an event type is added',
    section: `${GUIDE}#Add an event type`,
    async cause(shop) {
      await shop.replaceRoutes({ '*': ['bus'] })
      await addSubscriber(shop, 'warehouse', 'ordered', IDLE)

      return {
        prose: [
          [/deploy the outbox/, () => shop.replaceRoutes({ OrderPaid: ['ordered'], '*': ['bus'] })],
          [/deploy the consumers/, () => deploySubscriber(shop, 'warehouse', { OrderPaid: 'apply' })],
          DECLARATION_STEP,
          [/Deploy the service/, () => (shop.traffic = [...shop.traffic, { type: 'OrderPaid', key: 'order-1' }])],
        ],
        intended: (event) => (event.type === 'OrderPaid' ? ['mail', 'warehouse'] : limitToTypes('warehouse')(event)),
      }
    },
  },
  {
    title: 'a route is added for events that are already waiting',
    section: 'operate/runbook.md#An event type has no route',
    async cause(shop) {
      await addSubscriber(shop, 'warehouse', 'ordered', IDLE)
      shop.traffic = [...shop.traffic, { type: 'ParcelSent', key: 'parcel-1' }]

      return {
        prose: [
          [/deploy the consumers/, () => deploySubscriber(shop, 'warehouse', { ParcelSent: 'apply' })],
          [/add a route/, () => shop.deploy({}, { ParcelSent: ['ordered'] })],
        ],
        intended: (event) => (event.type === 'ParcelSent' ? ['mail', 'warehouse'] : limitToTypes('warehouse')(event)),
      }
    },
  },
  {
    title: 'an event type with its own route and scheduled events is renamed',
    section: `${GUIDE}#Rename an event type`,
    async cause(shop) {
      const routes = { OrderPlaced: ['ordered'], '*': ['bus'] }
      await shop.replaceRoutes(routes)
      await addSubscriber(shop, 'warehouse', 'ordered', { OrderPlaced: 'apply' })
      const bothNames = { OrderPlaced: 'apply', OrderCreated: 'apply' } as const
      const deployService = () => {
        shop.traffic = shop.traffic.map((event) => ({ ...event, type: event.type.replace('Placed', 'Created') }))
      }

      return {
        prose: [
          [/deploy the outbox/, () => shop.replaceRoutes({ OrderCreated: ['ordered'], ...routes })],
          [/deploy the consumers/, () => deploySubscriber(shop, 'warehouse', bothNames)],
          DECLARATION_STEP,
          [/Deploy the service/, deployService],
          [/including scheduled events/, () => shop.passADay()],
          [/remove it/, () => deploySubscriber(shop, 'warehouse', { OrderCreated: 'apply' })],
        ],
        intended: ({ type, consumers }) => (type === 'OrderCreated' ? ['mail', 'warehouse'] : consumers),
      }
    },
  },
  {
    title: 'an event type is retired while its consumer has a backlog',
    section: `${GUIDE}#Remove an event type`,
    async cause(shop) {
      const warehouse = await addSubscriber(shop, 'warehouse', 'ordered', { OrderPlaced: 'apply' })
      warehouse.isRunning = false

      return {
        prose: [
          [/deploy the service/, () => (shop.traffic = shop.traffic.filter(({ type }) => type !== 'OrderPlaced'))],
          [/including scheduled events/, () => shop.passADay()],
          DECLARATION_STEP,
          [/Remove the type from `events`/, () => shop.targets.setEvents('warehouse', Object.keys(IDLE))],
          [/have left the queue/, () => (warehouse.isRunning = true)],
          [/remove the handler/, () => (warehouse.handlers = IDLE)],
          [/Delete the type's route/, () => shop.replaceRoutes({ '*': ['bus'] })],
        ],
      }
    },
  },
  {
    title: 'a faulty release that added an event type is rolled back',
    section: 'operate/consumer-failures.md#Roll back a consumer',
    async cause(shop) {
      shop.traffic = [...shop.traffic, { type: 'OrderPaid', key: 'order-1' }]
      const warehouse = await addSubscriber(shop, 'warehouse', 'ordered', { OrderPlaced: 'throw', OrderPaid: 'throw' })
      const rollBack = ({ text }: Reader) => {
        const keepsType = /except .*`events` entry and handler/.test(text)
        return deploySubscriber(shop, 'warehouse', { OrderPlaced: 'apply', ...(keepsType && { OrderPaid: 'throw' }) })
      }

      return {
        prose: [
          [/Deploy the consumer/, rollBack],
          [/stop the consumer/, () => (warehouse.isRunning = false)],
          [/Deploy the fix/, () => deploySubscriber(shop, 'warehouse', { OrderPlaced: 'apply', OrderPaid: 'apply' })],
          [/start the consumer/, () => (warehouse.isRunning = true)],
        ],
      }
    },
  },
]
