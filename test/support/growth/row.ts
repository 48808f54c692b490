import type { PlanRig } from '../database/plan-rig.js'

/** The rows and index entries that the server has read, by the name of what was measured. */
export interface Work {
  /** Beyond the row's `window`, these must not grow with the backlog. */
  readonly bounded?: Readonly<Record<string, number>>
  /** Beyond the row's `window`, these may grow as fast as the backlog. */
  readonly linear?: Readonly<Record<string, number>>
}

/** One row of the test of growth. */
export interface GrowthRow {
  readonly name: string
  /** The row is played at this size, and at ten times this size. */
  readonly size: number
  /** So many reads are never a fault, because the smaller size does not fill the fixed windows of the calls. */
  readonly window?: Readonly<Record<PlanRig['engine'], number>>
  /** The other rows run only with OUTBOX_ALL_SHAPES=1. */
  readonly inCi?: boolean
  /** Makes a backlog of this size in an empty outbox, and measures the work beside it. */
  readonly play: (rig: PlanRig, size: number) => Promise<Work>
}
