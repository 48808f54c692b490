import type { Backlog } from '../core/model/backlog.js'
import { isConfiguration, plainCode } from '../destinations/shared/fault-codes.js'

/** The backlog of all destinations together, as 6b76a10 reported it. */
export interface TotalBacklog {
  readonly ageSeconds: number
  readonly depth: number
  readonly scheduled: number
  readonly backingOff: number
  /** The events that are due at a destination that is down or paused. */
  readonly held: number
  readonly failed: number
  readonly blockedKeys: number
  readonly oldestFailedSeconds: number
  /** There are no shards, so none is leased. */
  readonly leasedShards: 0
  readonly openCircuits: number
  readonly misconfiguredDestinations: number
}

export function totalBacklog(destinations: readonly Backlog[]): TotalBacklog {
  const sum = (count: (backlog: Backlog) => number): number => destinations.reduce((total, one) => total + count(one), 0)
  return {
    ageSeconds: Math.max(0, ...destinations.map((one) => one.ageSeconds)),
    depth: sum((one) => one.due),
    scheduled: sum((one) => one.scheduled),
    backingOff: sum((one) => one.retrying),
    held: sum((one) => (one.paused === null ? 0 : one.due)),
    failed: sum((one) => one.failed),
    blockedKeys: sum((one) => one.blockedKeys),
    oldestFailedSeconds: Math.max(0, ...destinations.map((one) => one.oldestFailedSeconds)),
    leasedShards: 0,
    openCircuits: destinations.filter((one) => one.paused !== null).length,
    misconfiguredDestinations: destinations.filter(isMisconfigured).length,
  }
}

/** Returns whether a destination is down for an error that waiting does not cure. */
export function isMisconfigured({ paused }: Backlog): boolean {
  return paused !== null && isConfiguration(plainCode(paused.errorCode))
}
