// Ports for the optional Debezium and adoption features. The delivery loop uses only `OutboxStore`.

import type { FeedRecord, ReplicationSlot } from '../model/debezium.js'
import type { ConsumerStore } from './consumer-store.js'
import type { SqlCallOptions } from './database.js'
import type { OutboxStore } from './store.js'

/** The store including its optional features, for code that creates publishers or monitors the outbox. */
export type FullStore = OutboxStore & DebeziumStore & AdoptionStore & ConsumerStore

/** Used only if the outbox has a `debezium` destination. */
export interface DebeziumStore {
  /** Atomically writes records to the database log in the given order. */
  handOver(topic: string, records: readonly FeedRecord[], options?: SqlCallOptions): Promise<void>
  /** Lists the server settings that prevent records from being logged, along with the fixes. */
  logProblems(options?: SqlCallOptions): Promise<readonly string[]>
  /** Returns null on MySQL, which has no replication slots. */
  replicationSlot(options?: SqlCallOptions): Promise<ReplicationSlot | null>
}

/** Reports problems with adopted tables. */
export interface AdoptionStore {
  /** Counts the rows in adopted tables that require operator action. */
  countUnsentRows(options?: SqlCallOptions): Promise<UnsentRows>
  /** Compares each adopted table's catalog entry with its recorded adoption, without reading the table's rows. */
  findBrokenAdoptions(options?: SqlCallOptions): Promise<readonly BrokenAdoption[]>
}

/** Counts the rows of adopted tables that have not become events. Each count stops at 10,000. */
export interface UnsentRows {
  /** The number of rows that aren't valid as events. */
  readonly refused: number
  /** The number of rows waiting for a backfill that hasn't progressed in 15 minutes. */
  readonly held: number
  /** The number of adopted tables. If it's 0, callers can skip `findBrokenAdoptions`. */
  readonly tables: number
}

/** An adopted table that might not be forwarding its rows. */
export interface BrokenAdoption {
  /** The schema-qualified table name. */
  readonly table: string
  readonly fault:
    | 'table-missing'
    | 'table-hidden'
    | 'trigger-missing'
    | 'child-without-trigger'
    | 'columns-changed'
    | 'default-broken'
    | 'move-stopped'
  /** Completes a sentence that begins with the table's name. */
  readonly problem: string
  /** Whether all forwarded rows were marked, which makes it possible to identify the missed rows. */
  readonly wasAlwaysMarked: boolean
  /** On MySQL, the account used to read the catalog. It only sees objects that it has privileges on. */
  readonly seenBy?: string | undefined
}
