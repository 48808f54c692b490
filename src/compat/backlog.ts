import type { Backlog } from '../core/model/backlog.js'
import { isConfiguration, plainCode } from '../destinations/shared/fault-codes.js'

/**
 * The combined backlog of all destinations.
 *
 * @hidden
 */
export interface TotalBacklog {
  /** The greatest `ageSeconds` of any destination. */
  readonly ageSeconds: number
  /** The number of due events across all destinations. */
  readonly depth: number
  /** The number of scheduled events across all destinations. */
  readonly scheduled: number
  /** The number of events that are being retried, across all destinations. */
  readonly backingOff: number
  /** The number of due events at destinations that are down or paused. */
  readonly held: number
  /** The number of failed events across all destinations. */
  readonly failed: number
  /** The number of blocked ordering keys across all destinations. */
  readonly blockedKeys: number
  /** The greatest `oldestFailedSeconds` of any destination. */
  readonly oldestFailedSeconds: number
  /** Always 0 because the outbox no longer uses shards. */
  readonly leasedShards: 0
  /** The number of destinations that are down or paused. */
  readonly openCircuits: number
  /** The number of destinations that are down because of their configuration. */
  readonly misconfiguredDestinations: number
}

export function computeTotalBacklog(destinations: readonly Backlog[]): TotalBacklog {
  const sum = (count: (backlog: Backlog) => number): number =>
    destinations.reduce((total, backlog) => total + count(backlog), 0)
  return {
    ageSeconds: Math.max(0, ...destinations.map((backlog) => backlog.ageSeconds)),
    depth: sum((backlog) => backlog.due),
    scheduled: sum((backlog) => backlog.scheduled),
    backingOff: sum((backlog) => backlog.retrying),
    held: sum((backlog) => (backlog.paused === null ? 0 : backlog.due)),
    failed: sum((backlog) => backlog.failed),
    blockedKeys: sum((backlog) => backlog.blockedKeys),
    oldestFailedSeconds: Math.max(0, ...destinations.map((backlog) => backlog.oldestFailedSeconds)),
    leasedShards: 0,
    openCircuits: destinations.filter((backlog) => backlog.paused !== null).length,
    misconfiguredDestinations: destinations.filter(isMisconfigured).length,
  }
}

/** Returns whether a destination is down because of an error that requires an operator. */
export function isMisconfigured({ paused }: Backlog): boolean {
  return paused !== null && isConfiguration(plainCode(paused.errorCode))
}
