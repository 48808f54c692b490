import { parseUuid } from '../../operations/input/uuid.js'
import { eventAddress, eventsAddress } from './shared/address.js'
import { call } from './shared/call.js'

/** Returns the address of the page for an event id, an aggregate id or an ordering key, or null if nothing matches. */
export async function find(text: string): Promise<string | null> {
  const hasEvents = async (filter: { readonly aggregateId: string } | { readonly orderingKey: string }) =>
    (await call('events', { filter, order: 'newest', limit: 1 })).answer.events.length > 0
  const newest = (await call('events', { filter: {}, order: 'newest', limit: 1 })).answer.events[0]?.aggregateId ?? null
  const { answer: id } = await call('findEvent', { text })
  if (id !== null) return eventAddress(id)
  const uuid = parseUuid(text)
  const filters = [{ aggregateId: text }, { orderingKey: text }]
  // Aggregate ids and ordering keys are often UUIDs too, and services usually write those in lower case.
  if (uuid !== null && uuid !== text) filters.push({ aggregateId: uuid }, { orderingKey: uuid })
  // A bare number such as 4711 may stand for order-4711. An exact match takes precedence.
  if (/^\d+$/.test(text) && newest !== null && /\D\d+$/.test(newest)) filters.push({ aggregateId: newest.replace(/\d+$/, text) })
  const found = await Promise.all(filters.map(hasEvents))
  const filter = filters[found.indexOf(true)]
  return filter === undefined ? null : eventsAddress(filter, 'any')
}
