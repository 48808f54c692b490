// Repairs changes that dropped events because they didn't follow the guide.
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import {
  addSubscriber,
  buildCopySql,
  deploySubscriber,
  IDLE,
  limitToTypes,
  splitBetweenConsumers,
} from '../event-types.js'
import { type Incident, nothing, type Reader, type Row } from '../row.js'
import type { Shop } from '../shop.js'
import { followReplaySteps, REPLAY_STEPS } from './ordered-replays.js'

interface Mistake extends Pick<Incident, 'intended' | 'reorderedAt'> {
  /** The consumer that missed events. */
  readonly consumer: string
  /** A destination that received them. */
  readonly destination: string
  readonly correct: () => unknown
  readonly copyRecords?: (reader: Reader) => unknown
}

function buildRepairRow(title: string, makeMistake: (shop: Shop) => Promise<Mistake>): Row {
  return {
    title: `a mistake is repaired after ${title}`,
    section: ['operate/replay.md#Repair a mistake', REPLAY_STEPS],
    async cause(shop) {
      const date = await shop.now()
      const { consumer, destination, correct, copyRecords = nothing, ...expectations } = await makeMistake(shop)
      const values = { '<name>': destination, '<start>': date, '<target>': consumer }
      const addTypes = () => {
        const types = Object.keys(shop.consumer(consumer).handlers).filter((type) => type !== '*')
        values['<target>'] += types.map((type) => ` --type ${type}`).join('')
      }
      let repeatReplay: () => unknown = nothing
      const planSecondReplay = ({ commands, run }: Reader) => {
        repeatReplay = () => run(commands.find(({ code }) => code.startsWith('outbox replay'))!.code)
      }

      return {
        ...expectations,
        values,
        prose: [
          [/correct the routes/, correct],
          [/copy its inbox records/, copyRecords],
          [/repeat the replay/, planSecondReplay],
          ...followReplaySteps({
            isOrdered: false,
            addDestination: () => shop.deploy({ [consumer]: shop.targets.destinationOf(consumer) }),
            addOptions: addTypes,
          }),
          [/Add `--type` for each/, nothing],
        ],
        async afterwards() {
          await shop.passADay()
          await repeatReplay()
        },
      }
    },
  }
}

/** Lets `former` apply some events before the caller takes the type away from it. */
async function startMove(shop: Shop): Promise<Mistake> {
  await addSubscriber(shop, 'former', 'bus', { OrderPlaced: 'apply' })
  await addSubscriber(shop, 'successor', 'bus', IDLE)
  const intended = splitBetweenConsumers(shop, 'OrderPlaced')
  await shop.work()

  const correct = async () => {
    await deploySubscriber(shop, 'former', IDLE)
    await deploySubscriber(shop, 'successor', { OrderPlaced: 'apply' })
  }
  return { consumer: 'successor', destination: 'bus', correct, intended }
}

export const mistakeRows: readonly Row[] = [
  buildRepairRow('a new route cut off an existing consumer', async (shop) => {
    await shop.replaceRoutes({ OrderPlaced: ['invoices'], '*': ['bus'] })
    return {
      consumer: 'stock',
      destination: 'invoices',
      correct: () => shop.deploy({}, { OrderPlaced: ['bus', 'invoices'] }),
      intended: ({ type, consumers }) => (type === 'OrderPlaced' ? [...consumers, 'stock'] : consumers),
    }
  }),
  buildRepairRow('a service wrote a new type name too early', async (shop) => {
    await addSubscriber(shop, 'search', 'bus', { OrderPlaced: 'apply' })
    shop.traffic = [...shop.traffic, { type: 'OrderCreated' }]
    return {
      consumer: 'search',
      destination: 'bus',
      correct: () => deploySubscriber(shop, 'search', { OrderPlaced: 'apply', OrderCreated: 'apply' }),
      intended: limitToTypes('search', 'OrderPlaced', 'OrderCreated'),
    }
  }),
  buildRepairRow("a rollback's filter dropped a type's events", async (shop) => {
    shop.traffic = [...shop.traffic, { type: 'OrderPaid', key: 'order-1' }]
    await addSubscriber(shop, 'warehouse', 'ordered', { OrderPlaced: 'apply', OrderPaid: 'throw' })
    await shop.work()
    await deploySubscriber(shop, 'warehouse', { OrderPlaced: 'apply' })
    return {
      consumer: 'warehouse',
      destination: 'ordered',
      correct: () => deploySubscriber(shop, 'warehouse', { OrderPlaced: 'apply', OrderPaid: 'apply' }),
      reorderedAt: ['warehouse'],
    }
  }),
  buildRepairRow('a type left one consumer before it reached the other', async (shop) => {
    const move = await startMove(shop)
    await deploySubscriber(shop, 'former', IDLE)
    return { ...move, copyRecords: () => shop.database.query(buildCopySql('OrderPlaced')) }
  }),
  buildRepairRow("the old consumer's catch-all handler ignored a moved type", async (shop) => {
    const move = await startMove(shop)
    const time = (await shop.now()).replace('Z', '+00:00')
    shop.consumer('former').handlers = { '*': 'ignore' }

    const copyRecords = ({ text }: Reader) => {
      const condition = fillInPlaceholders(/add `(AND .*?)`/.exec(text)![1]!, { time })
      return shop.database.query(buildCopySql('OrderPlaced').replace(';', ` ${condition}`))
    }
    return { ...move, copyRecords }
  }),
]
