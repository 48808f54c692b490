// Moves an event type from `former` to `successor`, or a consumer from the bus to the topic.
import { expect } from 'vitest'
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import {
  addSubscriber,
  buildCopySql,
  CONNECTION_SECTION,
  DECLARATION_STEP,
  deploySubscriber,
  IDLE,
  limitToTypes,
  MOVE_SECTION,
  type Source,
  splitBetweenConsumers,
} from '../event-types.js'
import { parseSectionCommands, readSections } from '../manual.js'
import { type Incident, nothing, type Reader, type Row } from '../row.js'
import type { Shop } from '../shop.js'

interface Move {
  readonly from: Source
  /** `successor` is a queue that the relay sends to directly. */
  readonly to: Source | 'successor'
  readonly deployedFirst: 'former' | 'successor'
}

const TYPE = 'ParcelSent'

/** Starts traffic for a type that only `former` processes. Returns the steps that every move has in common. */
async function prepareMove(shop: Shop, { from, to, deployedFirst }: Move, route: readonly Source[]) {
  await shop.deploy({}, { [TYPE]: route })
  shop.traffic = [...shop.traffic, { type: TYPE, key: 'order-1' }, { type: TYPE, isScheduled: true }]
  const otherTypes = ['OrderPlaced', 'PriceChanged']
  await shop.targets.setEvents('stock', otherTypes)
  await shop.targets.setEvents('mail', otherTypes)

  const former = await addSubscriber(shop, 'former', from, { [TYPE]: 'apply' })
  if (to === 'successor') {
    // The queue exists before its consumer does, and has no filter.
    await shop.deploy({ successor: await shop.targets.fifoQueue('successor') })
    shop.consumer('successor').isRunning = false
  } else {
    await addSubscriber(shop, 'successor', to, IDLE)
  }
  const split = splitBetweenConsumers(shop, TYPE)
  await shop.work()
  former.isRunning = false

  const deployFormer = () => deploySubscriber(shop, 'former', IDLE)
  const deploySuccessor = async () => {
    shop.consumer('successor').isRunning = true
    if (to !== 'successor') {
      await deploySubscriber(shop, 'successor', { [TYPE]: 'apply' })
    }
  }
  const deployBoth = async () => {
    const deployments = deployedFirst === 'former' ? [deployFormer, deploySuccessor] : [deploySuccessor, deployFormer]
    for (const deploy of deployments) {
      await deploy()
      await shop.work()
    }
  }
  return {
    values: {
      '<old>': from,
      '<new>': to,
      '<name>': [...new Set([from, to])],
      '<event type>': TYPE,
    },
    prose: [
      [/are empty/, () => (former.isRunning = true)],
      [/Copy the type's inbox records/, () => shop.database.query(buildCopySql(TYPE))],
      [/Deploy both consumers/, deployBoth],
      DECLARATION_STEP,
      [/remove `<old>` from the route/, () => shop.deploy({}, { [TYPE]: [to] })],
    ],
    // Replay only what the old consumer applied. A wider replay would hide dropped events by delivering them again.
    afterwards: () =>
      shop.run(`outbox replay --id ${former.effects[0]!.id} --destination ${from} --to ${to} --reason test`),
    intended: (event) => split(event.type === TYPE ? { ...event, consumers: [] } : event),
  } satisfies Incident
}

const findMoveCommand = (words: string) =>
  parseSectionCommands(readSections().get(MOVE_SECTION)!).find(({ code }) => code.includes(words))!

/** Makes the bus fall behind, using a pause to simulate an outage. Returns the step that waits for the guide's query. */
async function delayBus(shop: Shop) {
  const { query } = shop.database
  await shop.run('outbox pause --destination bus --reason "it is down"')

  return async () => {
    const { code } = findMoveCommand('SELECT COUNT')
    const sql = fillInPlaceholders(code, { old: 'bus', new: 'ordered', 'event type': TYPE })
    const countRemaining = async () => Number((await query<{ remaining: unknown }>(sql))[0]!.remaining)

    expect(await countRemaining()).toBeGreaterThan(0)
    await shop.run('outbox resume --destination bus --reason "it is back"')
    await shop.work()
    expect(await countRemaining()).toBe(0)
  }
}

export const moveRows: readonly Row[] = [
  ...(['former', 'successor'] as const).map((deployedFirst): Row => ({
    title: `an event type moves within a topic and the ${deployedFirst} consumer is deployed first`,
    section: MOVE_SECTION,
    async cause(shop) {
      const move = await prepareMove(shop, { from: 'ordered', to: 'ordered', deployedFirst }, ['ordered'])
      const skippedSteps = [/outbox reroute/, /SELECT COUNT/, /outbox pause --destination <old>/]
      return { ...move, prose: [...move.prose, ...skippedSteps.map((words) => [words, nothing] as const)] }
    },
  })),
  {
    title: "an event type moves from a lagging bus to a topic that isn't in its route",
    section: MOVE_SECTION,
    async cause(shop) {
      const move = await prepareMove(shop, { from: 'bus', to: 'ordered', deployedFirst: 'former' }, ['bus'])
      const addTopic = () => shop.deploy({}, { [TYPE]: ['bus', 'ordered'] })
      return {
        ...move,
        prose: [...move.prose, [/deploy the outbox/, addTopic], [/SELECT COUNT/, await delayBus(shop)]],
      }
    },
  },
  {
    title: 'an event type moves from a lagging bus to a topic that already receives it',
    section: MOVE_SECTION,
    async cause(shop) {
      const route = ['bus', 'ordered'] as const
      const move = await prepareMove(shop, { from: 'bus', to: 'ordered', deployedFirst: 'successor' }, route)
      return { ...move, prose: [...move.prose, [/outbox reroute/, nothing], [/SELECT COUNT/, await delayBus(shop)]] }
    },
  },
  {
    title: 'an event type moves from a bus to a queue that is a destination',
    section: MOVE_SECTION,
    async cause(shop) {
      const move = await prepareMove(shop, { from: 'bus', to: 'successor', deployedFirst: 'successor' }, ['bus'])
      const addQueue = () => shop.deploy({}, { [TYPE]: ['bus', 'successor'] })
      return { ...move, prose: [...move.prose, [/deploy the outbox/, addQueue]] }
    },
  },
  {
    title: 'a consumer is reconnected from a lagging bus to a topic',
    section: CONNECTION_SECTION,
    only: /^outbox resume/,
    async cause(shop) {
      await shop.deploy({}, { [TYPE]: ['bus', 'ordered'] })
      shop.traffic = [...shop.traffic, { type: TYPE, key: 'order-1' }]
      const { effects } = await addSubscriber(shop, 'warehouse', 'bus', { [TYPE]: 'apply' })
      const waitForBus = await delayBus(shop)

      const pauseBoth = async ({ run }: Reader) => {
        await run(findMoveCommand('pause --destination <new>').code)
        await waitForBus()
        await run(findMoveCommand('pause --destination <old>').code)
      }
      const changeSource = async () => {
        await shop.targets.disableRule('warehouse', 'bus')
        await shop.work()
        const warehouse = await addSubscriber(shop, 'warehouse', 'ordered', { [TYPE]: 'apply' })
        warehouse.effects = effects
      }

      return {
        values: { '<old>': 'bus', '<new>': 'ordered', '<name>': ['bus', 'ordered'] },
        prose: [
          [/steps 1 to 3 of \[Move an event type/, pauseBoth],
          [/are empty/, nothing],
          [/Deploy every affected stack/, changeSource],
          [/Check that every queue is subscribed/, nothing],
        ],
        intended: limitToTypes('warehouse', TYPE),
      }
    },
  },
]
