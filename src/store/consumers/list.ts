// Adds the consumers' outcomes to lists of events, and lists one consumer's events.
import type { SqlExecutor } from '../../core/ports/index.js'
import { listEvents } from '../list/events.js'
import { ALL_ROWS } from '../list/list-searches.js'
import type { EventStatus } from '../list/status.js'
import type { KnownConsumer } from './known-consumers.js'
import type { ConsumerOutcome } from './outcome.js'
import { readOutcomes } from './read-outcomes.js'
import { type ConsumerMatch, type ConsumerSearch, searchConsumerEvents } from './search.js'

export interface WithOutcomes {
  /** The event's state at the consumers that receive it through this row's destination. */
  readonly consumers: readonly ConsumerOutcome[]
}

/** A row of a consumer's list. A message can still fail after its event has been deleted from the outbox. */
export type ConsumerRow = WithOutcomes & (EventStatus | { readonly id: string; readonly isDeleted: true })

export async function addOutcomes<Row extends Pick<EventStatus, 'id' | 'destination'>>(
  executor: SqlExecutor,
  schema: string,
  consumers: readonly KnownConsumer[],
  rows: readonly Row[],
): Promise<readonly (Row & WithOutcomes)[]> {
  const ids = rows.map(({ id }) => id)
  const results = await readOutcomes(executor, schema, consumers, ids)

  return rows.map((row) => {
    const { outcomes = [], destinations = [] } = results.get(row.id) ?? {}
    return { ...row, consumers: outcomes.filter(({ name }) => canReceiveFrom(row.destination, name, destinations)) }
  })
}

/** The outbox doesn't know who subscribes to a destination, unless the event went to one with the consumer's name. */
function canReceiveFrom(destination: string, consumer: string, eventDestinations: readonly string[]): boolean {
  return destination === consumer || !eventDestinations.includes(consumer)
}

/** Lists up to `limit` rows, in the order of the events' first failure, discard, delivery or creation. */
export async function listConsumerEvents(
  executor: SqlExecutor,
  schema: string,
  search: ConsumerSearch & { readonly limit: number },
): Promise<readonly ConsumerRow[]> {
  const rows: ConsumerRow[] = []
  for await (const matches of searchConsumerEvents(executor, schema, search)) {
    const neededMatches = matches.filter(({ outcome }) => outcome !== null).slice(0, search.limit - rows.length)
    rows.push(...(await readRows(executor, schema, search.consumer.name, neededMatches)))
    if (rows.length >= search.limit) {
      break
    }
  }
  return rows.slice(0, search.limit)
}

async function readRows(
  executor: SqlExecutor,
  schema: string,
  consumer: string,
  matches: readonly ConsumerMatch[],
): Promise<readonly ConsumerRow[]> {
  if (matches.length === 0) {
    return []
  }
  const statuses = await listEvents(executor, schema, { ids: matches.map(({ id }) => id), limit: ALL_ROWS })
  const statusesById = Map.groupBy(statuses, ({ id }) => id)

  return matches.flatMap(({ id, outcome, destinations }): ConsumerRow[] => {
    const consumers = outcome === null ? [] : [outcome]
    const shown = (statusesById.get(id) ?? []).filter((row) => canReceiveFrom(row.destination, consumer, destinations))
    return shown.length === 0 ? [{ id, isDeleted: true, consumers }] : shown.map((row) => ({ ...row, consumers }))
  })
}
