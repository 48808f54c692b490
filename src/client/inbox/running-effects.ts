// Detects `inbox.once` inside a handler for the same consumer and event, where its effect would always be skipped.
import type * as AsyncHooks from 'node:async_hooks'
import { ConfigurationError } from '../../core/model/errors.js'
import { findBuiltinModule } from '../../platform/node-process.js'
import { processWide } from '../../platform/process-wide.js'
import type { InboxScope } from '../../store/shared/inbox-port.js'
import type { InsertedRecord } from './record.js'
import type { InboxSession } from './session.js'

/** Multiple inboxes can have the same consumer, so they share this state. */
const { runningEffects, enclosingCalls } = processWide('running-effects', () => {
  const hooks = findBuiltinModule('node:async_hooks') as typeof AsyncHooks | undefined
  return {
    /** Maps each running effect to whether the inbox started its transaction. */
    runningEffects: new Map<InsertedRecord, boolean>(),
    enclosingCalls: hooks && new hooks.AsyncLocalStorage<readonly InsertedRecord[]>(),
  }
})

export async function trackEffect<Value>(
  inserted: InsertedRecord,
  ownsTransaction: boolean,
  effect: () => Promise<Value>,
): Promise<Value> {
  runningEffects.set(inserted, ownsTransaction)
  try {
    if (ownsTransaction || enclosingCalls === undefined) {
      return await effect()
    }
    return await enclosingCalls.run([...(enclosingCalls.getStore() ?? []), inserted], effect)
  } finally {
    runningEffects.delete(inserted)
  }
}

/**
 * Returns the running effects of this consumer and event that might have made the current call. Only a handler can use
 * a transaction that the inbox started. A caller's transaction can also contain concurrent duplicates, so only the async
 * context shows whether they're nested.
 */
export function findEnclosingEffects({ schema, consumer }: InboxScope, eventId: string): InsertedRecord[] {
  const handlers = [...runningEffects].filter(([, ownsTransaction]) => ownsTransaction).map(([inserted]) => inserted)
  return [...handlers, ...(enclosingCalls?.getStore() ?? [])].filter(
    ({ record }) => record.eventId === eventId && record.consumer === consumer && record.schema === schema,
  )
}

/**
 * Throws if one of the effects is still running in this session's transaction. Ask the database because a nested
 * transaction has a different `tx`, and because a consumer can use the same name in another database.
 */
export async function checkNotNested({ store, run }: InboxSession, effects: readonly InsertedRecord[]): Promise<void> {
  for (const inserted of effects) {
    if (runningEffects.has(inserted) && (await store.hasOwnRecord(run, inserted.record, inserted.sessionId))) {
      throw new ConfigurationError(
        'handler',
        'inbox.once was called inside a handler for the same consumer and event, so its effect would never run: ' +
          'call the effect directly, or use an inbox with another consumer name',
      )
    }
  }
}
