import type { SqlExecutor } from '../../core/ports/index.js'
import { type EventDetails, readEventDetails } from '../list/event-history.js'
import { nullIfUnreadable } from '../shared/check-schema.js'
import { readKnownConsumers } from './known-consumers.js'
import type { WithOutcomes } from './list.js'
import { type ConsumerOutcome, hasOpenFailure } from './outcome.js'
import { readOutcomes } from './read-outcomes.js'

/** Reads an event with its state at each consumer. `details` is null if the outbox doesn't have the event. */
export async function readEventWithOutcomes(
  executor: SqlExecutor,
  schema: string,
  id: string,
): Promise<WithOutcomes & { readonly details: EventDetails | null }> {
  const [details, outcomes] = await Promise.all([
    readEventDetails(executor, schema, id),
    // The details explain why the inbox is unreadable.
    readEventOutcomes(executor, schema, id).catch(nullIfUnreadable),
  ])
  const consumers = outcomes ?? []

  // A recorded failure already says why the consumer has no record.
  const failingNames = consumers.filter(hasOpenFailure).map(({ name }) => name)
  const unrecorded = details?.unrecorded?.filter(({ consumer }) => !failingNames.includes(consumer)) ?? null
  return { details: details && { ...details, unrecorded }, consumers }
}

async function readEventOutcomes(
  executor: SqlExecutor,
  schema: string,
  id: string,
): Promise<readonly ConsumerOutcome[]> {
  const results = await readOutcomes(executor, schema, await readKnownConsumers(executor, schema), [id])
  return results.get(id)?.outcomes ?? []
}
