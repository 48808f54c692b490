// Changes to how a consumer is connected. The shop keeps working while a deployment has disconnected the consumer.
import { CONNECTION_SECTION } from '../event-types.js'
import { nothing, type Row } from '../row.js'

export const connectionRows: readonly Row[] = [
  {
    title: 'a consumer with unread messages is reconnected in another stack',
    section: CONNECTION_SECTION,
    only: /^outbox/,
    cause(shop) {
      const stock = shop.consumer('stock')
      stock.isRunning = false
      const moveConsumer = async () => {
        stock.isRunning = false
        await shop.targets.disableRule('stock', 'bus')
        await shop.targets.deleteQueue('stock')
        await shop.work()
        await shop.targets.createQueue('stock')
        await shop.targets.addRule('stock', 'bus')
        stock.isRunning = true
      }

      return {
        values: { '<name>': 'bus' },
        prose: [
          [/are empty/, () => (stock.isRunning = true)],
          [/Deploy every affected stack/, moveConsumer],
          [/Check that every queue is subscribed/, nothing],
        ],
      }
    },
  },
  {
    title: "a consumer is reconnected to a new bus after the deployment skipped the consumer's stack",
    section: CONNECTION_SECTION,
    only: /^outbox/,
    cause: (shop) => ({
      values: { '<name>': 'bus' },
      prose: [
        [/are empty/, nothing],
        [/Deploy every affected stack/, async () => shop.deploy({ bus: await shop.targets.bus('next') })],
        [/deploy and check again/, () => shop.targets.addRule('stock', 'next')],
      ],
    }),
  },
]
