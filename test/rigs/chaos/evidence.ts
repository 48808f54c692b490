import type { ActionName } from '../../../src/store/shared/engine-port.js'
import type { EventResponse } from './responses.js'
import type { Delivered } from './consumers.js'
import type { Scenario } from './scenarios.js'
import type { UnrelatedWrite } from './unrelated-writers.js'
import type { WriteResults } from './writers.js'

/** An event of a committed transaction, at one of its destinations. */
export interface CommittedEvent {
  readonly id: string
  /** `nowhere`: it is in no queue. */
  readonly destination: string
  readonly key: string | null
  /** When its transaction was committed, microseconds since 1970, if the database tells. Else all have the same, and `nr` has the order. */
  readonly committedUs: number
  /** Its place within the transaction. */
  readonly nr: number
  /** It has no order among those of its key. */
  readonly scheduled: boolean
  /** Its route lets its key go on when it fails. */
  readonly skips: boolean
  /** An operator sent it here. */
  readonly rerouted: boolean
}

/** An event that was put back, or given up. */
export interface SettledEvent {
  readonly id: string
  readonly destination: string
  readonly atMs: number
  readonly failed: boolean
  /** Attempts that were charged with it. */
  readonly charged: number
  /** Charged in all, this one included. */
  readonly attempts: number
  readonly code: string | null
  /** When a relay had claimed it. */
  readonly claimedMs: number | null
  /** When its attempt before was settled, as its row says; null: it was the first, or the first since a redrive. */
  readonly triedMs: number | null
}

/** A delivery that was recorded. */
export interface Delivery {
  readonly id: string
  readonly destination: string
  readonly atMs: number
  readonly claimedMs: number
}

/** What an operator did. */
export interface ActionResult {
  readonly action: ActionName
  /** That it changed; null: it failed. */
  readonly events: number | null
  /** Why it failed, if not as anything may while the database does. */
  readonly failure: string | null
}

/** What a gauge of the monitor said, and what the tables say. */
export interface GaugeReading {
  readonly name: string
  readonly gauge: number
  readonly least: number
  readonly most: number
}

/** A count that the functions emitted, and what the database saw of it. */
export interface CountReading {
  readonly name: string
  readonly counted: number
  readonly happened: number
}

/** Rows that should not be there any more, by what they are. `blocking`: failed, and its key waits for an operator. */
export type Left = Readonly<Record<'ready' | 'waiting' | 'parked' | 'blocking' | 'leased' | 'inNoState' | 'inTwoStates', number>>

/** All that the oracles look at: rows, responses and deliveries of one run, after it healed. A place is an event at a destination. */
export interface Evidence {
  readonly scenario: Scenario
  /** Of writing and faults. */
  readonly seconds: number
  readonly maxAttempts: number
  readonly committed: readonly CommittedEvent[]
  readonly results: WriteResults
  readonly unrelatedWrites: readonly UnrelatedWrite[]
  /** By place. */
  readonly delivered: ReadonlyMap<string, Delivered>
  /** Effects that consumers should have had: a place, and the replay that was meant to have its effect again. */
  readonly effects: ReadonlySet<string>
  /** How often each effect happened. */
  readonly applied: ReadonlyMap<string, number>
  /** Place -> deliveries that were recorded, each replay counted once. */
  readonly recorded: ReadonlyMap<string, number>
  readonly deliveries: readonly Delivery[]
  /** Places of events that have failed now. */
  readonly failed: ReadonlySet<string>
  /** Places that an event left without a delivery: discarded, or rerouted. */
  readonly abandoned: ReadonlySet<string>
  /** Ids of events whose key an operator let go on. */
  readonly released: ReadonlySet<string>
  /** Random actions while everything broke. Any of them may find nothing to change. */
  readonly acts: readonly ActionResult[]
  /** Actions after the healing, each on one event that was prepared for it. */
  readonly probes: readonly ActionResult[]
  /** Relay processes that ended although nobody told them to. */
  readonly crashes: readonly string[]
  readonly settled: readonly SettledEvent[]
  /** Events that were past retention after the healing. The rig then waited for a cleanup. */
  readonly expired: number
  /** Events that cleanup deleted. */
  readonly deleted: number
  readonly responses: readonly EventResponse[]
  readonly left: Left
  readonly gauges: readonly GaugeReading[]
  readonly counts: readonly CountReading[]
  readonly faultsInjected: number
  /** Transactions that the database gave up for another one. All other figures say whether somebody ran them again. */
  readonly deadlocks: number
}
