import type { Clock, Random } from '../model/clock.js'
import type { Deadline } from '../model/deadline.js'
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
  /** It is undefined if tracing is off, so that a pass then does no work for it. */
  readonly observer?: AttemptObserver | undefined
  /** Returns the share of the time since the pass began in which the event loop was working. */
  readonly cpuShare?: (() => number) | undefined
  /** Whether to limit the bytes of large events being sent, for a host with little CPU time and memory. */
  readonly limitsLargeSends?: boolean | undefined
  /** Identifies this pass in leases and heartbeats. */
  readonly relay: string
  /** The pass ends with the requests that are in flight at this deadline. */
  readonly deadline: Deadline
  /** Nothing can be settled after this deadline. */
  readonly hardDeadline: Deadline
  /** Ends the pass early. Requests in flight are completed and settled, and all other events are released unsent. */
  readonly stop?: AbortSignal | undefined
}
