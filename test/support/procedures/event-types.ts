// Consumers that process only some event types, for the procedures in change-destinations.md.
import { fillInPlaceholders } from '../commands/manual-steps.js'
import type { Consumer, Handlers } from './consumer.js'
import { parseSectionCommands, readSections } from './manual.js'
import { nothing, without } from './row.js'
import type { Shop, ShopEvent } from './shop.js'

export const GUIDE = 'operate/change-destinations.md'
const COPY_SECTION = 'operate/consumers.md#Copy inbox records'
export const MOVE_SECTION = `${GUIDE}#Move an event type to another consumer`
export const CONNECTION_SECTION = `${GUIDE}#Change how a consumer is connected`

/** The step that changes the declaration. It affects only the monitor, so it can't drop or repeat an event. */
export const DECLARATION_STEP = [/^\d+\. .*`alarms\.consumers`/m, nothing] as const

export type Source = 'bus' | 'ordered'

/** The handlers of a consumer that the shop's traffic doesn't concern. A filter needs at least one type. */
export const IDLE: Handlers = { ShopClosed: 'apply' }

export async function addSubscriber(shop: Shop, name: string, source: Source, handlers: Handlers): Promise<Consumer> {
  await (source === 'bus' ? shop.targets.subscribeToBus(name) : shop.targets.subscribeToTopic(name))
  await deploySubscriber(shop, name, handlers)
  return shop.consumer(name)
}

/** Deploys the handlers and a filter for their types. */
export async function deploySubscriber(shop: Shop, name: string, handlers: Handlers): Promise<void> {
  shop.consumer(name).handlers = handlers
  await shop.targets.setEvents(name, Object.keys(handlers))
}

/** Returns an `intended` function for a shop in which this consumer should process only these types. */
export function limitToTypes(name: string, ...types: readonly string[]) {
  return ({ type, consumers }: ShopEvent) => (types.includes(type) ? consumers : without(consumers, name))
}

/**
 * Returns an `intended` function for a type that moves from `former` to `successor`. Exactly one of them must apply
 * each event that becomes due from now on.
 */
export function splitBetweenConsumers(shop: Shop, movedType: string) {
  const firstIndex = shop.committed.length
  return ({ n, type, isScheduled, consumers }: ShopEvent) => {
    const bystanders = without(without(consumers, 'former'), 'successor')
    if (type !== movedType || (n < firstIndex && isScheduled !== true)) {
      return bystanders
    }

    const wasApplied = shop.consumer('former').effects.some(({ data }) => data.n === n)
    return [...bystanders, wasApplied ? 'former' : 'successor']
  }
}

export const readCopySection = (): string => readSections().get(COPY_SECTION)!

/** Returns the guide's statement that copies a type's inbox records from `former` to `successor`. */
export function buildCopySql(type: string): string {
  const { code } = parseSectionCommands(readCopySection()).find((command) => command.code.includes('INSERT INTO'))!
  return fillInPlaceholders(code, { 'old consumer': 'former', 'new consumer': 'successor', 'event type': type })
}
