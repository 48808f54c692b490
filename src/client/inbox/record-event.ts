import type { InboxCapabilities, InboxRecord, InboxScope } from '../../store/shared/inbox-port.js'
import { buildInboxRecord, type RecordKey } from './record.js'
import { explainMissingTable, type InboxSession } from './session.js'

/** Starts the `queue_arn` of a record in the unnamed inbox if its writer also has a record in `inbox_events`. */
const NAMED_WRITER_PREFIX = 'consumer:'
const PERMISSIONS = 'SELECT and INSERT'

/** The record that determines whether an event is a duplicate. */
export interface Recording {
  readonly record: InboxRecord
  readonly isNew: boolean
  /** The original's record, if this is a replay that inserted it too. */
  readonly original?: InboxRecord
}

/** Inserts one consumer's inbox records. */
export class EventRecorder {
  readonly #namedScope: InboxScope
  readonly #unnamedScope: InboxScope | undefined
  readonly #capabilities: InboxCapabilities = {}

  constructor(namedScope: InboxScope, unnamedScope: InboxScope | undefined) {
    this.#namedScope = namedScope
    this.#unnamedScope = unnamedScope
  }

  /**
   * Records an event. A replay also records its original, which might still be in a dead-letter queue. The original
   * comes first because PostgreSQL remembers only the latest record's call ID.
   */
  async record(session: InboxSession, key: RecordKey, maxWaitMs: number | undefined): Promise<Recording> {
    if (key.replayid === '') {
      return this.#recordKey(session, key, maxWaitMs)
    }

    const original = await this.#recordKey(session, toOriginal(key), maxWaitMs)
    const replay = await this.#recordKey(session, key, maxWaitMs)
    return original.isNew ? { ...replay, original: original.record } : replay
  }

  /** Waits until no other transaction holds the records that `record` locks first. Requires `store.awaitRecord`. */
  async awaitRecords({ store, run }: InboxSession, key: RecordKey, maxWaitMs: number | undefined): Promise<void> {
    const scope = this.#unnamedScope ?? this.#namedScope
    const keys = key.replayid === '' ? [key] : [toOriginal(key), key]
    for (const lockedKey of keys) {
      await store
        .awaitRecord?.(run, buildInboxRecord(scope, lockedKey), maxWaitMs)
        .catch(explainMissingTable(scope, PERMISSIONS))
    }
  }

  async #recordKey(session: InboxSession, key: RecordKey, maxWaitMs: number | undefined): Promise<Recording> {
    // Insert into the unnamed inbox first so that all versions of a consumer lock in the same order and can't deadlock.
    if (this.#unnamedScope !== undefined) {
      const writer = `${NAMED_WRITER_PREFIX}${this.#namedScope.consumer}`
      const unnamed = await this.#insert(session, buildInboxRecord(this.#unnamedScope, key, writer), maxWaitMs)
      // Multiple consumers can keep the unnamed inbox, so a record that one wrote under its name doesn't count for all.
      if (!unnamed.isNew && !(await hasNamedWriter(session, unnamed.record))) {
        return unnamed
      }
    }
    return this.#insert(session, buildInboxRecord(this.#namedScope, key), maxWaitMs)
  }

  async #insert(session: InboxSession, record: InboxRecord, maxWaitMs: number | undefined): Promise<Recording> {
    const { isNew, sessionId } = await session.store
      .insert(session.run, record, this.#capabilities, maxWaitMs)
      .catch(explainMissingTable(record, PERMISSIONS))
    session.id = sessionId
    return { record, isNew }
  }
}

const toOriginal = ({ id }: RecordKey): RecordKey => ({ id, replayid: '' })

async function hasNamedWriter({ store, run }: InboxSession, record: InboxRecord): Promise<boolean> {
  const statement = store.selectStatement(record, 'queue_arn AS writer')
  const [row] = await run({ ...statement, sql: `${statement.sql}${store.latestClause}` })
  return String(row?.['writer']).startsWith(NAMED_WRITER_PREFIX)
}
