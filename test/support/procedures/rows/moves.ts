// Moves an event type from `former` to `successor`.
import { expect } from 'vitest'
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import {
  addSubscriber,
  deploySubscriber,
  IDLE,
  MOVE_SECTION,
  type Source,
  splitBetweenConsumers,
} from '../event-types.js'
import { type Incident, nothing, type Reader, type Row } from '../row.js'
import type { Shop } from '../shop.js'

interface Move {
  readonly from: Source
  readonly to: Source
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
  await addSubscriber(shop, 'successor', to, IDLE)
  const split = splitBetweenConsumers(shop, TYPE)
  await shop.work()
  former.isRunning = false

  const deployBoth = async () => {
    for (const name of deployedFirst === 'former' ? ['former', 'successor'] : ['successor', 'former']) {
      await deploySubscriber(shop, name, name === 'former' ? IDLE : { [TYPE]: 'apply' })
      await shop.work()
    }
  }
  return {
    values: {
      '<old>': from,
      '<new>': to,
      '<name>': [...new Set([from, to])],
      '<event type>': TYPE,
      '<old consumer>': 'former',
      '<new consumer>': 'successor',
    },
    prose: [
      [/are empty/, () => (former.isRunning = true)],
      [/Deploy both consumers/, deployBoth],
    ],
    // Replay only what the old consumer applied. A wider replay would hide dropped events by delivering them again.
    afterwards: () =>
      shop.run(`outbox replay --id ${former.effects[0]!.id} --destination ${from} --to ${to} --reason test`),
    intended: (event) => split(event.type === TYPE ? { ...event, consumers: [] } : event),
  } satisfies Incident
}

/** Makes the bus fall behind, using a pause to simulate an outage. Returns the step that waits for the guide's query. */
async function delayBus(shop: Shop) {
  const { query } = shop.database
  await shop.run('outbox pause --destination bus --reason "it is down"')

  return async ({ commands }: Reader) => {
    const { code } = commands.find((command) => command.code.includes('SELECT COUNT'))!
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
]
