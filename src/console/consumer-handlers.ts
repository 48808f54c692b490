import type { SqlDatabase } from '../core/ports/index.js'
import { changeConsumerEvents } from '../operations/consumers/change-events.js'
import { requireConsumer } from '../operations/consumers/find-consumer.js'
import {
  previewRetry,
  readRetryProgress,
  type RetryContext,
  startRetry,
} from '../operations/consumers/retry-dead-letters.js'
import { isAcceptable } from '../operations/consumers/retry-refusals.js'
import { resolveFilter } from '../operations/input/event-ids.js'
import { deadlineAfter } from '../platform/deadline.js'
import { systemClock } from '../platform/system-clock.js'
import { readKnownConsumers } from '../store/consumers/known-consumers.js'
import { addOutcomes, listConsumerEvents } from '../store/consumers/list.js'
import { nullIfUnreadable } from '../store/shared/check-schema.js'
import { type ConsumerCalls, maxDiscardedEvents } from './consumer-contract.js'
import { resolveView } from './lists.js'

/** A search that finds few events would otherwise read the whole history. */
const SEARCH_MS = 1000

type Context = RetryContext & { readonly actor: string }

type Handlers = {
  readonly [Name in keyof ConsumerCalls]: (
    outbox: Context,
    request: ConsumerCalls[Name]['request'],
  ) => Promise<ConsumerCalls[Name]['answer']>
}

export const consumerHandlers: Handlers = {
  consumerOutcomes: async ({ database, schema }, { rows }) => {
    // The overview says if the consumers are unreadable.
    const consumers = await readKnownConsumers(database, schema).catch(nullIfUnreadable)
    return addOutcomes(database, schema, consumers ?? [], rows)
  },
  consumerEvents: ({ database, schema }, request) => listEvents(database, schema, request),
  previewConsumerDiscard: async ({ database, schema }, request) => {
    const filter = await resolveFilter(database, schema, request.filter, 'filter.ids')
    return changeConsumerEvents(database, schema, { action: 'discard', filter, limit: maxDiscardedEvents }, null)
  },
  discardForConsumer: async ({ database, schema, actor }, { limit, reason, ...request }) => {
    const filter = await resolveFilter(database, schema, request.filter, 'filter.ids')
    return changeConsumerEvents(database, schema, { action: 'discard', filter, limit }, { actor, reason })
  },
  previewConsumerRetry: async (outbox, target) => {
    const preview = await previewRetry(outbox, target)
    return { ...preview, canAccept: preview.refusals.every(isAcceptable) }
  },
  retryConsumer: async (outbox, { consumer, ...request }) =>
    startRetry(outbox, await previewRetry(outbox, { consumer }), { ...request, actor: outbox.actor }),
  retryProgress: (outbox, redrive) => readRetryProgress(outbox, redrive),
}

async function listEvents(
  database: SqlDatabase,
  schema: string,
  { filter, from, limit }: ConsumerCalls['consumerEvents']['request'],
): Promise<ConsumerCalls['consumerEvents']['answer']> {
  const [consumer, { filter: period, nowMs }] = await Promise.all([
    requireConsumer(database, schema, filter.consumer),
    resolveView(database, schema, { filter: {}, times: from === undefined ? {} : { fromMs: from } }),
  ])

  // One extra row shows whether there are more.
  const search = { consumer, filter: { ...filter, fromMs: period.fromMs }, order: 'newest', limit: limit + 1 } as const
  const deadline = deadlineAfter(systemClock, SEARCH_MS)
  const rows = await listConsumerEvents(database, schema, { ...search, deadline })
  return { rows: rows.slice(0, limit), more: rows.length > limit || deadline.remainingMs() <= 0, nowMs }
}
