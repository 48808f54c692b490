import type { Clock, Random } from '../../platform/clock.js'
import type { Deadline } from '../../platform/deadline.js'
import type { AttemptObserver, OutboxStore, Publisher, Telemetry } from '../ports/index.js'
import type { DispatcherSettings } from './dispatcher.js'

export interface RelayPassSettings extends DispatcherSettings {
  /** A `continuous` pass runs until its deadline. A `drain` pass returns when nothing is due. */
  readonly profile: 'continuous' | 'drain'
  readonly leaseSeconds: number
}

export interface RelayPassOptions {
  readonly store: OutboxStore
  readonly settings: RelayPassSettings
  /** Maps each destination's name to its publisher. */
  readonly publishers: ReadonlyMap<string, Publisher>
  readonly clock: Clock
  readonly random: Random
  readonly telemetry: Telemetry
  /** Undefined when tracing is disabled, to avoid any overhead. */
  readonly observer?: AttemptObserver | undefined
  /** Returns the event loop utilization since the run started. */
  readonly cpuShare?: (() => number) | undefined
  /** Whether to limit the bytes of large events being sent, for a host with little CPU time and memory. */
  readonly limitsLargeSends?: boolean | undefined
  /** Identifies this run in leases and heartbeats. */
  readonly relay: string
  /** At this deadline, the run finishes its in-flight requests and returns. */
  readonly deadline: Deadline
  /** Nothing can be settled after this deadline. */
  readonly hardDeadline: Deadline
  /** Ends the run early. Requests in flight are completed and settled, and all other events are released unsent. */
  readonly stop?: AbortSignal | undefined
}
