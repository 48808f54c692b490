import type { EventResponse } from '../responses.js'
import type { Delivery, SettledEvent } from '../evidence.js'
import type { PlannedEvent } from './plan.js'

/** All times are milliseconds since 1970. */
export interface Interval {
  readonly fromMs: number
  readonly toMs: number
}

export interface WrittenEvent extends PlannedEvent {
  readonly committedMs: number
}

export interface Kill {
  readonly atMs: number
  /** These destinations were paused or being probed. If the relay held the probe, they wait for its lease. */
  readonly probed: readonly string[]
}

/** The lease of this event has expired. */
export interface Suspect {
  readonly id: string
  readonly crashes: number
  readonly seenMs: number
}

/** What the oracle for waiting looks at. */
export interface WaitEvidence {
  readonly leaseMs: number
  /** The longest pause of a destination, and the longest backoff of an event. */
  readonly pauseMs: number
  /** In the order of their commits. */
  readonly events: readonly WrittenEvent[]
  /** In the order in which they were given. */
  readonly responses: readonly EventResponse[]
  readonly kills: readonly Kill[]
  readonly suspects: readonly Suspect[]
  /** When a destination refused events that it would otherwise accept. */
  readonly outages: readonly (Interval & { readonly destination: string })[]
  /** When the machine was too busy to run the rig's own control task in time. */
  readonly stalls: readonly Interval[]
  /** When every destination may wait: no relay was running, or an event that was in two crashes was tried. */
  readonly downtimes: readonly Interval[]
  /** The faults ended at this time, and no wait counts beyond it. */
  readonly healedMs: number
}

/** All that is known of a run after it has healed. */
export interface WaitingRun extends WaitEvidence {
  readonly settled: readonly SettledEvent[]
  readonly deliveries: readonly Delivery[]
  /** When a living relay reported that it had lost a lease. */
  readonly leasesLostMs: readonly number[]
  /** The number of events that are still in a queue. */
  readonly stuck: number
  /** Relay processes that ended although nobody told them to. */
  readonly crashes: readonly string[]
}
