// Procedures that repair one consumer behind a shared bus or topic.
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import { DECLARATION_STEP } from '../event-types.js'
import { nothing, type Row } from '../row.js'
import type { Shop } from '../shop.js'
import { findCodeBlocks } from '../../manual/code-blocks.js'

const page = 'operate/replay.md'
const LONG_AGO = '2020-01-01'

const addDestination = (shop: Shop, name: string) => () => shop.deploy({ [name]: shop.targets.destinationOf(name) })

/** Deploys the entry of the configuration file that the section shows. */
const deployEntry = (shop: Shop, text: string) =>
  shop.deploy(JSON.parse(`{${findCodeBlocks(text, 'json')[0]!}}`) as never)

/** What the reader of "Dropped events" does for a consumer that has had no events from `source` since `start`. */
function droppedEvents(shop: Shop, source: string, consumer: string, start: string, reconnect: () => Promise<void>) {
  const values = { '<name>': source, '--to': consumer, '<start>': start, '<end>': '' }
  const repair = async () => {
    await reconnect()
    values['<end>'] = await shop.now()
  }
  const prose = [
    [/aws sqs get-queue-attributes/, nothing],
    [/Allow the bus or topic to send/, repair],
    [/Make the consumer's queue a destination/, addDestination(shop, consumer)],
  ] as const
  return { values, prose }
}

/** Gives the raw queue a second name. A reader copies its format only if the section says so. */
const addSecondName = (shop: Shop, text: string) =>
  shop.deploy({
    second: {
      ...shop.targets.destinationOf('shipping'),
      ...(text.includes('`format` and `headers`') && { format: 'raw' }),
    },
  })

export const consumerRows: readonly Row[] = [
  {
    title: 'a consumer missed events while its EventBridge rule was disabled',
    section: [`${page}#An event never arrived`, `${page}#Find all events that a consumer missed`],
    async cause(shop) {
      await shop.targets.disableRule('stock', 'bus')
      const [missed] = await shop.write({ type: 'OrderPlaced' }, { type: 'OrderCancelled' })
      await shop.deliver()
      await shop.targets.addRule('stock', 'bus')
      await shop.targets.subscribeToBus('search')

      return {
        values: { '<event id>': await shop.idOf(missed!) },
        prose: [
          [/make the consumer's queue a destination/, addDestination(shop, 'stock')],
          [
            /SELECT e\.id/,
            async ({ commands, run }) => {
              const query = commands.find(({ language }) => language === 'sql')!.code
              const missingEvents = await shop.database.query<{ id: string }>(
                fillInPlaceholders(query, { date: LONG_AGO }),
              )
              const replay = commands.find(({ code }) => code.startsWith('outbox replay'))!.code
              await run(replay.replace('"<event id>"', missingEvents.map(({ id }) => id).join(' --id ')))
            },
          ],
        ],
      }
    },
  },
  {
    title: "expired messages are replayed to only one of a bus's subscribers",
    section: `${page}#Replay to one consumer`,
    async cause(shop) {
      const stock = shop.consumer('stock')
      stock.isRunning = false
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'bus' })
      await shop.deliver()

      await stock.purge()
      stock.isRunning = true
      await shop.targets.subscribeToBus('search')

      return {
        values: { '<date>': LONG_AGO },
        prose: [[/add the queue to `destinations`/, ({ text }) => deployEntry(shop, text)]],
      }
    },
  },
  {
    title: "a bus has dropped one subscriber's events",
    section: 'operate/runbook.md#Dropped events',
    async cause(shop) {
      const start = await shop.now()
      await shop.targets.disableRule('stock', 'bus')
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'bus' })
      const { values, prose } = droppedEvents(shop, 'bus', 'stock', start, () => shop.targets.addRule('stock', 'bus'))
      return { values, prose: [...prose, [/outbox pause/, nothing], [/outbox resume/, nothing]] }
    },
  },
  {
    title: "a topic has dropped a FIFO consumer's events",
    section: 'operate/runbook.md#Dropped events',
    async cause(shop) {
      const start = await shop.now()
      const mail = shop.consumer('mail')
      // Messages sent before the repair never reach the consumer.
      mail.isRunning = false
      return droppedEvents(shop, 'ordered', 'mail', start, async () => {
        await mail.purge()
        mail.isRunning = true
      })
    },
  },
  {
    title: 'past events are replayed to a new FIFO consumer',
    section: `${page}#Keep the order on a FIFO queue`,
    async cause(shop) {
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'ordered' })
      const deploy = async () => {
        await shop.targets.subscribeToTopic('warehouse')
        await addDestination(shop, 'warehouse')()
      }
      return {
        values: { '<date>': LONG_AGO },
        prose: [[/Deploy the consumer and its destination/, deploy]],
        intended: ({ consumers }) => (consumers.includes('mail') ? [...consumers, 'warehouse'] : consumers),
      }
    },
  },
  {
    title: "a FIFO consumer's database is restored",
    section: `${page}#Restore a FIFO consumer`,
    async cause(shop) {
      await shop.targets.subscribeToTopic('warehouse')
      const warehouse = shop.consumer('warehouse')
      const date = await shop.now()
      await shop.work()

      const restore = warehouse.backUp()
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'ordered' })
      return {
        values: { '<date>': date },
        prose: [
          [/Stop the consumer/, () => (warehouse.isRunning = false)],
          [/restore its database/, restore],
          [/make its queue a destination/i, addDestination(shop, 'warehouse')],
          [/aws sqs purge-queue/, () => warehouse.purge()],
          [/Start the consumer/, () => (warehouse.isRunning = true)],
        ],
      }
    },
  },
  {
    title: 'expired messages are replayed to a raw-format consumer that has no inbox',
    section: `${page}#Replay to one consumer`,
    async cause(shop) {
      const shipping = shop.consumer('shipping')
      const date = await shop.now()

      shipping.isRunning = false
      await shop.write({ type: 'OrderPlaced' }, { type: 'OrderCancelled' })
      await shop.deliver()
      await shipping.purge()
      shipping.isRunning = true

      const values = { '<date>': date, '--destination': 'shipping', '--to': 'second' }
      const until = await shop.now()
      return {
        values,
        prose: [
          [/add the queue to `destinations`/, ({ text }) => addSecondName(shop, text)],
          [/without an inbox.*`--until`/, () => (values['--to'] += ` --until ${until}`)],
        ],
      }
    },
  },
  {
    title: 'a raw-format consumer that has no inbox is restored from a backup',
    section: `${page}#Restore a FIFO consumer`,
    async cause(shop) {
      const shipping = shop.consumer('shipping')
      const values = { '<date>': LONG_AGO, '--destination': 'shipping', '--to': 'second' }
      const lastEffectAt = await shop.now()
      const restore = shipping.backUp()
      return {
        values,
        prose: [
          [/Stop the consumer/, () => (shipping.isRunning = false)],
          [/restore its database/, restore],
          [/make its queue a destination/i, ({ text }) => addSecondName(shop, text)],
          [/aws sqs purge-queue/, () => shipping.purge()],
          [/without an inbox/, () => (values['<date>'] = lastEffectAt)],
          [/Start the consumer/, () => (shipping.isRunning = true)],
        ],
      }
    },
  },
  {
    title: 'a consumer is renamed and its events are later replayed',
    section: `${page}#Rename a consumer`,
    cause(shop) {
      const stock = shop.consumer('stock')
      return {
        values: { '<old name>': 'stock', '<new name>': 'inventory' },
        prose: [
          DECLARATION_STEP,
          [/Stop the consumer/, () => (stock.isRunning = false)],
          [/Deploy the consumer with the new name/, () => (stock.inboxName = 'inventory')],
          [/start it/, () => (stock.isRunning = true)],
        ],
        afterwards: () => shop.run('outbox replay --destination bus --reason "another subscriber has lost its data"'),
      }
    },
  },
]
