// Procedures that repair one consumer behind a shared bus or topic.
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import { DECLARATION_STEP } from '../event-types.js'
import { nothing, type Row } from '../row.js'
import type { Shop } from '../shop.js'

const page = 'operate/replay.md'
const LONG_AGO = '2020-01-01'

const addDestination = (shop: Shop, name: string) => () => shop.deploy({ [name]: shop.targets.destinationOf(name) })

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
