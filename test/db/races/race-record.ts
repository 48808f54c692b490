import { Arrivals, entryName, judgeDeliveries, type Delivery } from '../../support/deliveries/judge.js'
import type { QueueCalls } from '../../support/database/queue-rig.js'

export const ROUTES = [
  { eventType: 'One', to: 'a' },
  { eventType: 'Two', to: ['b', 'c'], onFailure: 'skip' },
  { eventType: 'All', to: ['a', 'b', 'c'] },
  { eventType: 'Stranded', to: 'idle' },
] as const
export type EventType = (typeof ROUTES)[number]['eventType'] | 'Late'
/** Events of type `Late` have no route at first. */
export const LATE_ROUTE = { eventType: 'Late', to: 'a' } as const
/** Only whole-key reroutes send events here, so there are no other events for them to overtake. */
export const REROUTE_TARGET = 'd'
/** Reroutes of a single event go to one of these destinations. */
export const ROUTED_DESTINATIONS: readonly string[] = ['a', 'b', 'c']
/** The destinations that relays deliver to. */
export const DESTINATIONS = [...ROUTED_DESTINATIONS, REROUTE_TARGET]
/** No relay serves the last two, so their events wait for a reroute. */
export const CONFIGURED = [...DESTINATIONS, 'idle', 'aside']

/** Records the services' transaction outcomes and the messages that destinations received. */
export class RaceRecord {
  /** Event IDs ordered by when their COMMIT was sent. Keys are locked until commit, so this is the commit order. */
  readonly commits: string[] = []
  readonly committed = new Set<string>()
  readonly rolledBack = new Set<string>()
  /** Maps each accepted message's ID to its entry name. */
  readonly messages = new Map<string, string>()
  /** Entry names for events that failed, even temporarily. */
  readonly failed = new Set<string>()
  readonly #arrivals = new Arrivals()

  /** Returns the id of the message. */
  accept(id: string, destination: string): string {
    const messageId = `m${this.messages.size}`
    this.messages.set(messageId, entryName(id, destination))
    this.#arrivals.record(id, destination)
    return messageId
  }

  /** Lists the violations, once the queues are empty. */
  async judge({ query, dialect }: QueueCalls): Promise<readonly string[]> {
    const events = await query<{ id: string; type: EventType; key: string | null }>(
      'SELECT id, event_type AS type, ordering_key AS "key" FROM outbox.events',
    )
    const receipts = await query<Receipt>(
      `SELECT r.event_id AS id, r.destination, r.outcome, r.broker_message_id, r.replay_id, ${dialect.part('a.filter', 'to')} AS sent_to
         FROM outbox.receipts r LEFT JOIN outbox.audit a ON a.id = r.act_id ORDER BY r.at`,
    )
    const released = await query<{ id: string }>(`SELECT x.id FROM (${dialect.acted}) x WHERE x.action = 'release'`)
    const unorderedIds = new Set(released.map(({ id }) => id))

    for (const { id, outcome } of receipts) {
      if (outcome === 'discarded') {
        unorderedIds.add(id)
      }
    }
    const reroutes = receipts.filter(({ outcome, replay_id: replayId }) => outcome === 'rerouted' && replayId === null)

    // At the source, the key continues without a rerouted event. The event's other destinations must still keep the
    // order.
    const vacated = new Set(reroutes.map(({ id, destination }) => entryName(id, destination)))
    // A reroute by ID separates an event from its key. All other events must reach the target in order, even across
    // batches.
    const movedWithKey = new Set(reroutes.filter(({ sent_to: to }) => to === REROUTE_TARGET).map(({ id }) => id))

    for (const { id, sent_to: to } of reroutes) {
      if (ROUTED_DESTINATIONS.includes(to ?? '')) {
        movedWithKey.delete(id)
      }
    }
    const byId = new Map(events.map((event) => [event.id, event]))
    const findExit = createExitFinder(receipts)

    // The poison events were written before the race and have no key.
    const inOrder = [...new Set([...this.commits, ...byId.keys()])].flatMap((id) => byId.get(id) ?? [])
    const entries = inOrder.flatMap(({ id, type, key }) => {
      const { to } = [...ROUTES, LATE_ROUTE].find(({ eventType }) => eventType === type) ?? LATE_ROUTE
      return [to, movedWithKey.has(id) ? REROUTE_TARGET : []].flat().map((destination): Delivery => {
        const entryKey = entryName(id, destination)
        // An operator may have taken the event from the queue of unrouted ones before it got its route.
        const exit = findExit(id, destination) ?? (findExit(id, '') === undefined ? undefined : 'removed')

        // Order isn't guaranteed for events bypassed by an operator, routed late or failed on a route that skips.
        const isUnordered =
          unorderedIds.has(id) ||
          vacated.has(entryKey) ||
          type === 'Late' ||
          (type === 'Two' && this.failed.has(entryKey))
        const arrival = exit === undefined ? undefined : this.#arrivals.of(id, destination)
        return { id, destination, key: isUnordered ? null : key, arrival, isRemoved: exit === 'removed' }
      })
    })
    return [
      ...[...this.committed].filter((id) => !byId.has(id)).map((id) => `committed, and gone: ${id}`),
      ...[...this.rolledBack].filter((id) => byId.has(id)).map((id) => `rolled back, and there: ${id}`),
      ...[...this.messages.values()]
        .filter((entryKey) => !byId.has(entryKey.slice(0, 36)))
        .map((entryKey) => `rolled back, and sent: ${entryKey}`),
      ...receipts
        .filter(({ id, destination, outcome, broker_message_id: messageId }) => {
          return outcome === 'delivered' && this.messages.get(messageId ?? '') !== entryName(id, destination)
        })
        .map(({ id, destination }) => `recorded as delivered, and never accepted: ${entryName(id, destination)}`),
      ...judgeDeliveries(entries).violations,
    ]
  }
}

/**
 * Returns a function that finds how an event left a queue. A reroute counts only if the event has also left its new
 * queue.
 */
function createExitFinder(
  receipts: readonly Receipt[],
): (id: string, destination: string) => 'delivered' | 'removed' | undefined {
  const receiptsByEntry = new Map<string, Receipt[]>()
  for (const receipt of receipts) {
    const entryKey = entryName(receipt.id, receipt.destination)
    if (receipt.replay_id === null) {
      receiptsByEntry.set(entryKey, [...(receiptsByEntry.get(entryKey) ?? []), receipt])
    }
  }
  const findExit = (
    id: string,
    destination: string,
    visited: readonly string[] = [],
  ): 'delivered' | 'removed' | undefined => {
    const entryReceipts = visited.includes(destination) ? [] : (receiptsByEntry.get(entryName(id, destination)) ?? [])
    if (entryReceipts.some(({ outcome }) => outcome === 'delivered')) {
      return 'delivered'
    }
    const isRemoval = ({ outcome, sent_to: to }: Receipt): boolean =>
      outcome === 'discarded' ||
      (outcome === 'rerouted' && findExit(id, to ?? '', [...visited, destination]) !== undefined)
    return entryReceipts.some(isRemoval) ? 'removed' : undefined
  }
  return findExit
}

interface Receipt {
  readonly id: string
  readonly destination: string
  readonly outcome: 'delivered' | 'discarded' | 'rerouted'
  readonly broker_message_id: string | null
  readonly replay_id: string | null
  readonly sent_to: string | null
}
