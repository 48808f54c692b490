import type { QueueCalls } from '../../support/queue-rig.js'

export const ROUTES = [
  { eventType: 'One', to: 'a' },
  { eventType: 'Two', to: ['b', 'c'], onFailure: 'skip' },
  { eventType: 'All', to: ['a', 'b', 'c'] },
] as const
export type EventType = (typeof ROUTES)[number]['eventType'] | 'Late'
/** Events of type `Late` have no route at first. */
export const LATE_ROUTE = { eventType: 'Late', to: 'a' } as const
export const DESTINATIONS = ['a', 'b', 'c'] as const

/** When a service sent its COMMIT, and when it was answered; milliseconds. */
export interface Commit {
  readonly sentMs: number
  doneMs: number
}

/** An event at a destination. */
export const placeOf = (id: string, destination: string): string => `${id} at ${destination}`

/** What services were told, and what destinations saw. */
export class RaceLedger {
  readonly commits = new Map<string, Commit>()
  readonly committed = new Set<string>()
  readonly rolledBack = new Set<string>()
  /** Message id -> place, for each message that a destination accepted. */
  readonly messages = new Map<string, string>()
  /** Places of events that failed, if only for a while. */
  readonly failed = new Set<string>()
  /** Ordering key at a destination -> events in the order in which they were first accepted. */
  readonly #firsts = new Map<string, string[]>()
  readonly #accepted = new Set<string>()

  /** Returns the id of the message. */
  accept(id: string, destination: string, key: string | null): string {
    const place = placeOf(id, destination)
    const messageId = `m${this.messages.size}`
    this.messages.set(messageId, place)
    if (this.#accepted.has(place)) return messageId
    this.#accepted.add(place)
    const ofKey = placeOf(key ?? '', destination)
    if (key !== null) this.#firsts.set(ofKey, [...(this.#firsts.get(ofKey) ?? []), id])
    return messageId
  }

  /** What must not be, once nothing is left in the queues. */
  async judge({ query, words }: QueueCalls): Promise<readonly string[]> {
    const events = await query<{ id: string; type: EventType }>('SELECT id, event_type AS type FROM outbox.events')
    const receipts = await query<Receipt>(
      `SELECT r.event_id AS id, r.destination, r.outcome, r.broker_message_id, r.replay_id, ${words.part('a.filter', 'to')} AS sent_to
         FROM outbox.receipts r LEFT JOIN outbox.audit a ON a.id = r.act_id ORDER BY r.at`,
    )
    const released = await query<{ id: string }>(`SELECT x.id FROM (${words.acted}) x WHERE x.action = 'release'`)
    const free = new Set(released.map(({ id }) => id))
    for (const { id, outcome } of receipts) if (outcome === 'discarded' || outcome === 'rerouted') free.add(id)
    const types = new Map(events.map(({ id, type }) => [id, type]))
    return [
      ...[...this.committed].filter((id) => !types.has(id)).map((id) => `committed, and gone: ${id}`),
      ...[...this.rolledBack].filter((id) => types.has(id)).map((id) => `rolled back, and there: ${id}`),
      ...this.#undelivered(events, receipts),
      ...[...this.#accepted].filter((place) => !types.has(place.slice(0, 36))).map((place) => `rolled back, and sent: ${place}`),
      ...receipts
        .filter(({ id, destination, outcome, broker_message_id: messageId }) => {
          return outcome === 'delivered' && this.messages.get(messageId ?? '') !== placeOf(id, destination)
        })
        .map(({ id, destination }) => `recorded as delivered, and never accepted: ${placeOf(id, destination)}`),
      // not held to the order: what operators let others pass, what failed on a route that skips it, and what got its route late
      ...this.#outOfOrder((id, place) => {
        const type = types.get(id)
        return free.has(id) || type === 'Late' || (type === 'Two' && this.failed.has(place))
      }),
    ]
  }

  #undelivered(
    events: readonly { readonly id: string; readonly type: EventType }[],
    receipts: readonly Receipt[],
  ): readonly string[] {
    const byPlace = new Map<string, Receipt[]>()
    for (const receipt of receipts) {
      const place = placeOf(receipt.id, receipt.destination)
      if (receipt.replay_id === null) byPlace.set(place, [...(byPlace.get(place) ?? []), receipt])
    }
    const isThrough = (id: string, destination: string): boolean =>
      (byPlace.get(placeOf(id, destination)) ?? []).some(
        ({ outcome, sent_to: to }) =>
          outcome === 'delivered' || outcome === 'discarded' || (outcome === 'rerouted' && isThrough(id, to ?? '')),
      )
    const wanted = events.flatMap(({ id, type }) => {
      const { to } = [...ROUTES, LATE_ROUTE].find(({ eventType }) => eventType === type) ?? LATE_ROUTE
      return [to].flat().map((destination) => ({ id, destination }))
    })
    return wanted
      .filter(({ id, destination }) => !isThrough(id, destination) && !isThrough(id, '')) // '': an operator was faster than its route
      .map(({ id, destination }) => `neither delivered nor discarded: ${placeOf(id, destination)}`)
  }

  /** First acceptances that came after that of an event whose COMMIT was sent when theirs was answered already. */
  #outOfOrder(isFree: (id: string, place: string) => boolean): readonly string[] {
    return [...this.#firsts].flatMap(([ofKey, ids]) => {
      const destination = ofKey.slice(-1)
      let earliestMs = Infinity
      return ids
        .filter((id) => !isFree(id, placeOf(id, destination)))
        .reverse()
        .flatMap((id) => {
          const { sentMs, doneMs } = this.commits.get(id) ?? { sentMs: 0, doneMs: Infinity }
          const isWrong = earliestMs < sentMs
          earliestMs = Math.min(earliestMs, doneMs)
          return isWrong ? [`accepted before an earlier event of its key: ${id}, key ${ofKey}`] : []
        })
    })
  }
}

interface Receipt {
  readonly id: string
  readonly destination: string
  readonly outcome: 'delivered' | 'discarded' | 'rerouted'
  readonly broker_message_id: string | null
  readonly replay_id: string | null
  readonly sent_to: string | null
}
