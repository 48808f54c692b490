// Procedures that repair one consumer behind a shared bus or topic.
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import { DECLARATION_STEP, GUIDE } from '../event-types.js'
import { nothing, type Row } from '../row.js'
import type { Shop } from '../shop.js'
import { followReplaySteps, REPLAY_STEPS } from './ordered-replays.js'

const page = 'operate/replay.md'
const LONG_AGO = '2020-01-01'

const addDestination = (shop: Shop, name: string) => () => shop.deploy({ [name]: shop.targets.destinationOf(name) })

const DROPPED_EVENTS = ['operate/runbook.md#Dropped events', REPLAY_STEPS]
const SKIP_QUEUE_ATTRIBUTES = [/aws sqs get-queue-attributes/, nothing] as const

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
    section: DROPPED_EVENTS,
    async cause(shop) {
      const start = await shop.now()
      await shop.targets.disableRule('stock', 'bus')
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'bus' })

      return {
        values: { '<name>': 'bus', '<target>': 'stock', '<start>': start },
        prose: [
          SKIP_QUEUE_ATTRIBUTES,
          ...followReplaySteps({
            isOrdered: false,
            fix: () => shop.targets.addRule('stock', 'bus'),
            addDestination: addDestination(shop, 'stock'),
          }),
        ],
      }
    },
  },
  {
    title: "a topic has dropped a FIFO consumer's events",
    section: DROPPED_EVENTS,
    async cause(shop) {
      const start = await shop.now()
      const mail = shop.consumer('mail')
      // Messages sent before the repair never reach the consumer.
      mail.isRunning = false
      const fix = async () => {
        await mail.purge()
        mail.isRunning = true
      }

      return {
        values: { '<name>': 'ordered', '<target>': 'mail', '<start>': start },
        prose: [
          SKIP_QUEUE_ATTRIBUTES,
          ...followReplaySteps({ isOrdered: true, fix, addDestination: addDestination(shop, 'mail') }),
        ],
      }
    },
  },
  {
    title: 'a consumer is renamed and its events are later replayed',
    section: `${GUIDE}#Rename a subscriber`,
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
