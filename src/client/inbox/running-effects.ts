// Detects `inbox.once` inside a handler for the same consumer and event, where its effect would always be skipped.
import { ConfigurationError } from '../../core/model/errors.js'
import { processWide } from '../../core/model/process-wide.js'
import type { InboxScope } from '../../store/shared/inbox-port.js'
import type { InsertedRecord } from './record.js'
import type { InboxSession } from './session.js'

/** Multiple inboxes can have the same consumer, so they share this set. */
const runningEffects = processWide('running-effects', () => new Set<InsertedRecord>())

export async function trackEffect<Value>(inserted: InsertedRecord, effect: () => Promise<Value>): Promise<Value> {
  runningEffects.add(inserted)
  try {
    return await effect()
  } finally {
    runningEffects.delete(inserted)
  }
}

/** Returns the records of this consumer and event whose effects are running in this process. */
export function findRunningEffects({ schema, consumer }: InboxScope, eventId: string): InsertedRecord[] {
  return [...runningEffects].filter(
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
