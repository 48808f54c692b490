// The changes to a consumer from `addConsumer`. The shop already has a `stock`, so `picking` takes its place.
import { expect } from 'vitest'
import { CdkShop, listBystanders } from '../cdk-shop.js'
import { addSubscriber, buildCopySql, type Source } from '../event-types.js'
import { type Incident, nothing, type Reader, type Row } from '../row.js'
import type { Shop, ShopEvent } from '../shop.js'

export const CONSUMERS_PAGE = 'operate/consumers.md'

const QUEUE_REPLACEMENT = "Replace a consumer's queue"

const NAME = 'picking'
const TYPES = ['OrderPlaced', 'PriceChanged']

interface Change extends Omit<Incident, 'intended'> {
  /** The consumers from `addConsumer` that should handle an event. */
  readonly receivers: (event: ShopEvent) => readonly string[]
}

type Cause = (shop: Shop, app: CdkShop) => Promise<Change>

function buildRow(heading: string, title: string, cause: Cause): Row {
  return {
    title: `an addConsumer app ${title}`,
    section: `${CONSUMERS_PAGE}#${heading}`,
    async cause(shop) {
      const { receivers, values, ...incident } = await cause(shop, new CdkShop(shop))
      return {
        ...incident,
        values: { stock: NAME, OrderCancelled: 'PriceChanged', ...values },
        intended: (event) => [...listBystanders(event), ...receivers(event)],
      }
    },
  }
}

/** Returns a `receivers` function for a consumer that should handle these types, starting at an index. */
function receiving(types: readonly string[], firstIndex = 0): Change['receivers'] {
  return ({ type, n }) => (types.includes(type) && n >= firstIndex ? [NAME] : [])
}

/** Deploys the consumer and lets it handle some events. It then falls behind until it's started. */
async function deployLaggingConsumer(shop: Shop, app: CdkShop, order: 'fifo' | 'standard' = 'fifo') {
  await app.deploy({ [NAME]: { events: TYPES, order } })
  const firstIndex = app.deployedAt
  await shop.work()

  const consumer = shop.consumer(NAME)
  consumer.isRunning = false
  const catchUp = async () => {
    consumer.isRunning = true
    await shop.deliver()
  }
  return { firstIndex, catchUp }
}

/** Returns the step that repeats the section's replay after the scheduled events have been delivered. */
function repeatReplay(shop: Shop) {
  return async ({ commands, run }: Reader) => {
    await shop.passADay()
    await run(commands.find(({ code }) => code.startsWith('outbox replay'))!.code)
  }
}

function buildQueueReplacementRow(title: string, change: 'order' | 'construct'): Row {
  return buildRow(QUEUE_REPLACEMENT, title, async (shop, app) => {
    const { firstIndex, catchUp } = await deployLaggingConsumer(shop, app, change === 'order' ? 'standard' : 'fifo')
    app.outboxId = change === 'construct' ? 'Events' : app.outboxId

    return {
      prose: [
        [/dead-letter queue are empty/, catchUp],
        [/Deploy the consumer under the same name/, () => deployUnread(shop, app)],
        [/Delete the retained queues/, () => app.expectEmptyRetainedQueues()],
      ],
      receivers: receiving(TYPES, firstIndex),
      // A standard queue doesn't preserve order.
      reorderedAt: change === 'order' ? [NAME] : [],
    }
  })
}

/** Deploys the consumer. Its old queue loses its reader first, which is the worst case. */
async function deployUnread(shop: Shop, app: CdkShop): Promise<void> {
  const consumer = shop.consumer(NAME)
  consumer.isRunning = false
  await app.deploy({ [NAME]: { events: TYPES } })
  consumer.isRunning = true
}

function buildMoveRow(title: string, movedTypes: readonly string[]): Row {
  return buildRow('Rename a consumer or move a type', title, async (shop, app) => {
    const keptTypes = TYPES.filter((type) => !movedTypes.includes(type))
    await app.deploy({ former: { events: TYPES } })
    const firstIndex = app.deployedAt
    await shop.work()
    const former = shop.consumer('former')
    former.isRunning = false

    let movedAt = 0
    const successor = { events: movedTypes }
    const prepare = () => app.deploy({ former: { events: TYPES }, successor: { events: [] } })
    const moveTypes = async () => {
      await app.deploy({ former: { events: keptTypes, handlers: TYPES }, successor })
      movedAt = app.deployedAt
    }
    const catchUp = async () => {
      former.isRunning = true
      await shop.deliver()
      // The final comparison checks order only within each consumer.
      expect(shop.consumer('successor').effects).toEqual([])
    }
    const copyRecords = async () => {
      for (const type of movedTypes) {
        await shop.database.query(buildCopySql(type))
      }
    }
    const removeOld = () => app.deploy({ successor, ...(keptTypes.length > 0 && { former: { events: keptTypes } }) })

    return {
      values: { '<old>': 'former', '<new>': 'successor', '<type>': movedTypes },
      prose: [
        [/deploy it with its own function/, prepare],
        [/Move the types in one deployment/, moveTypes],
        [/old consumer has caught up/, catchUp],
        [/copy its inbox records/, copyRecords],
        [/Remove the old handlers/, removeOld],
      ],
      // The new consumer must skip an event that the old one handled.
      afterwards: () => shop.run(`outbox replay --id ${former.effects[0]!.id} --to successor --reason test`),
      receivers({ type, n, isScheduled }) {
        if (!TYPES.includes(type) || n < firstIndex) {
          return []
        }
        const hasMoved = movedTypes.includes(type) && (n >= movedAt || isScheduled === true)
        return [hasMoved ? 'successor' : 'former']
      },
    }
  })
}

function buildSubscriberRow(title: string, source: Source): Row {
  return buildRow('Move a subscriber to `addConsumer`', title, async (shop, app) => {
    const events = ['OrderPlaced']
    await app.deploy({})
    const consumer = await addSubscriber(shop, NAME, source, { OrderPlaced: 'apply' })
    consumer.hasInbox = source === 'ordered'
    const firstIndex = shop.committed.length
    await shop.work()

    // The function reads both queues, but the old one is behind.
    const takeOld = consumer.take
    let isOldQueueRead = false
    consumer.take = async () => [...(await app.take(NAME)), ...(isOldQueueRead ? await takeOld() : [])]

    return {
      prose: [
        [/deploy that change first/, () => (consumer.hasInbox = true)],
        [/Call `addConsumer` with the same function/, () => app.deploy({ [NAME]: { events: [], handlers: events } })],
        [/Add its types/, () => app.deploy({ [NAME]: { events } })],
        [/bus or topic have caught up/, () => (isOldQueueRead = true)],
        [/already scheduled have been handled/, () => shop.passADay()],
        [/remove the old subscription/, () => (isOldQueueRead = false)],
      ],
      // The subscription also gets earlier events that become due later.
      receivers: (event) => receiving(events, event.isScheduled === true ? 0 : firstIndex)(event),
    }
  })
}

export const directConsumerRows: readonly Row[] = [
  buildRow('Add a consumer', 'adds a consumer while some of its events are waiting for a route', async (shop, app) => {
    shop.traffic = [...shop.traffic, { type: 'ParcelSent', key: 'parcel-1' }]
    await app.deploy({})
    app.isGranted = false

    return {
      prose: [
        [/first deploy it with `events: \[\]`/, () => app.deploy({ [NAME]: { events: [] } })],
        [/Deploy it with its types/, () => app.deploy({ [NAME]: { events: [...TYPES, 'ParcelSent'] } })],
        [/Grant its role/, () => app.grant()],
      ],
      receivers: (event) => (event.type === 'ParcelSent' ? [NAME] : receiving(TYPES, app.deployedAt)(event)),
    }
  }),
  buildRow('Backfill from retained events', 'backfills a new consumer from retained events', async (shop, app) => {
    await app.deploy({})
    const deploy = (events: readonly string[]) => () => app.deploy({ [NAME]: { events, hasReplayDestination: true } })

    return {
      prose: [
        [/Deploy the consumer without any types/, deploy([])],
        [/Add its types/, deploy(TYPES)],
        [/repeat the replay/, repeatReplay(shop)],
      ],
      receivers: receiving(TYPES),
    }
  }),
  buildRow('Backfill from a table', 'backfills a new consumer from a table', async (shop, app) => {
    await app.deploy({})
    const types = [...TYPES, 'ProductSnapshot']
    let firstIndex = 0
    const deploy = async () => {
      await app.deploy({ [NAME]: { events: types } })
      firstIndex = app.deployedAt
    }

    return {
      prose: [
        [/Deploy the consumer with its usual types/, deploy],
        // test/db/backfill-from-a-table.test.ts runs the script itself.
        [/Run a script/, () => shop.writeBacklog({ type: 'ProductSnapshot', destination: NAME })],
        [/remove the snapshot type/, () => app.deploy({ [NAME]: { events: TYPES } })],
      ],
      receivers: (event) => receiving(types, firstIndex)(event),
    }
  }),
  buildRow('Add an event type', 'adds a type', async (shop, app) => {
    await app.deploy({ [NAME]: { events: TYPES } })
    const types = [...TYPES, 'OrderPaid']

    return {
      prose: [
        [/Deploy the handler and/, () => app.deploy({ [NAME]: { events: types } })],
        [/Deploy the service/, () => (shop.traffic = [{ type: 'OrderPaid', key: 'order-1' }, ...shop.traffic])],
      ],
      receivers: receiving(types, app.deployedAt),
    }
  }),
  buildRow('Remove an event type', 'removes a type while its consumer has a backlog', async (shop, app) => {
    const { firstIndex, catchUp } = await deployLaggingConsumer(shop, app)
    const events = ['PriceChanged']
    let removedAt = 0
    const removeType = async () => {
      await app.deploy({ [NAME]: { events, handlers: TYPES } })
      removedAt = app.deployedAt
    }

    return {
      prose: [
        [/Remove the type from `events`/, removeType],
        [/Wait until its scheduled events/, () => shop.passADay()],
        [/the consumer has caught up/, catchUp],
        [/Remove its handler/, () => app.deploy({ [NAME]: { events } })],
      ],
      receivers: (event) => receiving(event.n < removedAt ? TYPES : events, firstIndex)(event),
    }
  }),
  buildRow('Remove a consumer', 'removes a consumer that has a backlog', async (shop, app) => {
    const { firstIndex, catchUp } = await deployLaggingConsumer(shop, app)
    let removedAt = 0
    const removeTypes = async () => {
      await app.deploy({ [NAME]: { events: [], handlers: TYPES } })
      removedAt = app.deployedAt
    }

    return {
      prose: [
        [/Deploy it with `events: \[\]`/, removeTypes],
        [/Wait until its scheduled events/, () => shop.passADay()],
        [/it has caught up/, catchUp],
        [/Remove the call/, () => app.deploy({})],
        [/Delete the retained queues/, () => app.expectEmptyRetainedQueues()],
      ],
      receivers: (event) => (event.n < removedAt ? receiving(TYPES, firstIndex)(event) : []),
    }
  }),
  buildMoveRow('renames a consumer that has a backlog', TYPES),
  buildMoveRow('moves a type away from a consumer that has a backlog', ['OrderPlaced']),
  buildSubscriberRow('takes over from a ConsumerQueue that has a backlog', 'ordered'),
  buildSubscriberRow("takes over from a bus's subscriber that has a backlog and no inbox", 'bus'),
  buildRow(QUEUE_REPLACEMENT, 'replaces a queue destination that has a backlog', async (shop, app) => {
    await app.deploy({})
    const firstIndex = shop.committed.length
    const routes = {
      'Order*': ['bus', 'ordered', 'archive', NAME],
      'Price*': ['bus', 'archive', NAME],
    }
    await shop.deploy({ [NAME]: await shop.targets.fifoQueue(NAME) }, routes)
    await shop.work()
    const consumer = shop.consumer(NAME)
    consumer.isRunning = false

    const deploy = () => {
      consumer.take = () => app.take(NAME)
      return deployUnread(shop, app)
    }
    return {
      prose: [
        [/dead-letter queue are empty/, () => (consumer.isRunning = true)],
        [/Deploy the consumer under the same name/, deploy],
        [/Delete the retained queues/, () => shop.targets.deleteQueue(NAME)],
      ],
      receivers: receiving(TYPES, firstIndex),
    }
  }),
  buildQueueReplacementRow('changes the order of a consumer that has a backlog', 'order'),
  buildQueueReplacementRow('moves its outbox construct while a consumer has a backlog', 'construct'),
  ...(['consumer', 'type'] as const).map((removed) =>
    buildRow(
      'Restore a removed consumer or type',
      `recovers from a rollback that removed a ${removed}`,
      async (shop, app) => {
        const start = await shop.now()
        const { firstIndex } = await deployLaggingConsumer(shop, app)
        shop.consumer(NAME).isRunning = removed === 'type'
        await shop.work()
        await app.deploy(removed === 'type' ? { [NAME]: { events: ['PriceChanged'] } } : {})

        const restore = async () => {
          await app.deploy({ [NAME]: { events: TYPES, hasReplayDestination: true } })
          shop.consumer(NAME).isRunning = true
        }
        return {
          values: { '<start>': start },
          prose: [
            [/Deploy the consumer with its original name/, restore],
            [/repeat the replay/, repeatReplay(shop)],
            [/delete any retained queues/, nothing],
          ],
          // The second replay also finds earlier events that became due later.
          receivers: (event) => receiving(TYPES, event.isScheduled === true ? 0 : firstIndex)(event),
          // The consumer has already handled later events of its other type.
          reorderedAt: removed === 'type' ? [NAME] : [],
        }
      },
    ),
  ),
]
