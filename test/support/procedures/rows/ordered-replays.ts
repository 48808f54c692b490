// The steps to pause, fix, replay and resume, which every repair of one consumer follows.
import { findCodeBlocks } from '../../manual/code-blocks.js'
import { type Incident, nothing, type Reader, type Row } from '../row.js'
import type { Shop } from '../shop.js'

const page = 'operate/replay.md'
const TARGET_SECTION = `${page}#Replay to one consumer`
const RESTORE_SECTION = "operate/restore.md#Restore a consumer's database"
const LONG_AGO = '2020-01-01'

export const REPLAY_STEPS = `${page}#Pause, fix, replay and resume`

type Action = (reader: Reader) => unknown

interface ReplayActions {
  /** Whether the reader pauses and resumes the destination. */
  readonly isOrdered: boolean
  readonly fix?: Action
  /** Deploys `<target>`. */
  readonly addDestination?: Action
  readonly purge?: Action
  /** Runs just before the replay, so it can still change the incident's values. */
  readonly addOptions?: Action
  /** Replaces the replay command. */
  readonly replay?: Action
  /** Starts a stopped consumer. */
  readonly start?: Action
}

/** Returns the prose for `REPLAY_STEPS`. The incident's values must include `<name>`, `<target>` and `<start>`. */
export function followReplaySteps(actions: ReplayActions): NonNullable<Incident['prose']> {
  const prose: [RegExp, Action][] = [
    [/Fix the cause, add/, actions.fix ?? nothing],
    [/add `<target>` if/, actions.addDestination ?? nothing],
    [/aws sqs purge-queue/, actions.purge ?? nothing],
    [/\[Choose a start time\]\(#/, actions.addOptions ?? nothing],
    [/If you stopped the consumer, start it/, actions.start ?? nothing],
  ]
  if (actions.replay !== undefined) {
    prose.push([/outbox replay --destination <name> --to <target>/, actions.replay])
  }
  if (!actions.isOrdered) {
    prose.push([/outbox pause .*repairing/, nothing], [/outbox resume .*has been delivered/, nothing])
  }
  return prose
}

/** Deploys the entry of the configuration file that the section shows. */
const deployEntry = (shop: Shop, text: string) =>
  shop.deploy(JSON.parse(`{${findCodeBlocks(text, 'json')[0]!}}`) as never)

/** Gives the raw queue a second name. A reader copies its format only if the section says so. */
const addSecondName = (shop: Shop, text: string) =>
  shop.deploy({
    second: {
      ...shop.targets.destinationOf('shipping'),
      ...(text.includes('`format` and `headers`') && { format: 'raw' }),
    },
  })

export const orderedReplayRows: readonly Row[] = [
  {
    title: "expired messages are replayed to only one of a bus's subscribers",
    section: [TARGET_SECTION, REPLAY_STEPS],
    async cause(shop) {
      const stock = shop.consumer('stock')
      stock.isRunning = false
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'bus' })
      await shop.deliver()

      await stock.purge()
      stock.isRunning = true
      await shop.targets.subscribeToBus('search')

      return {
        values: { '<name>': 'bus', '<target>': 'stock-replay', '<start>': LONG_AGO },
        prose: followReplaySteps({ isOrdered: false, addDestination: ({ text }) => deployEntry(shop, text) }),
      }
    },
  },
  {
    title: 'past events are replayed to a new FIFO consumer',
    section: REPLAY_STEPS,
    async cause(shop) {
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'ordered' })
      return {
        values: { '<name>': 'ordered', '<target>': 'warehouse', '<start>': LONG_AGO },
        prose: followReplaySteps({
          isOrdered: true,
          fix: () => shop.targets.subscribeToTopic('warehouse'),
          addDestination: () => shop.deploy({ warehouse: shop.targets.destinationOf('warehouse') }),
        }),
        intended: ({ consumers }) => (consumers.includes('mail') ? [...consumers, 'warehouse'] : consumers),
      }
    },
  },
  {
    title: "a FIFO consumer's database is restored",
    section: [RESTORE_SECTION, REPLAY_STEPS],
    async cause(shop) {
      await shop.targets.subscribeToTopic('warehouse')
      const warehouse = shop.consumer('warehouse')
      const start = await shop.now()
      await shop.work()

      const restore = warehouse.backUp()
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'ordered' })
      return {
        values: { '<name>': 'ordered', '<target>': 'warehouse', '<start>': start },
        prose: [
          [/Stop the consumer/, () => (warehouse.isRunning = false)],
          [/restore its database/, restore],
          ...followReplaySteps({
            isOrdered: true,
            addDestination: () => shop.deploy({ warehouse: shop.targets.destinationOf('warehouse') }),
            purge: () => warehouse.purge(),
            start: () => (warehouse.isRunning = true),
          }),
        ],
      }
    },
  },
  {
    title: 'expired messages are replayed to a raw-format consumer that has no inbox',
    section: [TARGET_SECTION, REPLAY_STEPS],
    async cause(shop) {
      const shipping = shop.consumer('shipping')
      const start = await shop.now()

      shipping.isRunning = false
      await shop.write({ type: 'OrderPlaced' }, { type: 'OrderCancelled' })
      await shop.deliver()
      await shipping.purge()
      shipping.isRunning = true

      const values = { '<name>': 'shipping', '<target>': 'second', '<start>': start }
      const until = await shop.now()
      return {
        values,
        prose: [
          ...followReplaySteps({
            isOrdered: false,
            addDestination: ({ text }) => addSecondName(shop, text),
            addOptions: () => (values['<target>'] += ` --until ${until}`),
          }),
          [/has no inbox.*`--until`/, nothing],
        ],
      }
    },
  },
  {
    title: 'a raw-format consumer that has no inbox is restored from a backup',
    section: [RESTORE_SECTION, `${page}#Choose the start time of a replay`, TARGET_SECTION, REPLAY_STEPS],
    async cause(shop) {
      const shipping = shop.consumer('shipping')
      const values = { '<name>': 'shipping', '<target>': 'second', '<start>': LONG_AGO }
      const lastEffectAt = await shop.now()
      const restore = shipping.backUp()
      return {
        values,
        prose: [
          [/Stop the consumer/, () => (shipping.isRunning = false)],
          [/restore its database/, restore],
          [/If it has no inbox, find the oldest/, () => (values['<start>'] = lastEffectAt)],
          ...followReplaySteps({
            isOrdered: true,
            addDestination: ({ text }) => addSecondName(shop, text),
            purge: () => shipping.purge(),
            start: () => (shipping.isRunning = true),
          }),
        ],
      }
    },
  },
]
