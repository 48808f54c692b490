import { createHash } from 'node:crypto'
import type { OperatorPause } from '../../store/actions/pause.js'
import {
  type DestinationChange,
  findReplacedTarget,
  type Rename,
  type DesiredDestination,
} from './destination-renames.js'

// Migrations identify earlier pauses by their reason text, so future releases must still recognize MOVING and
// UNSUBSCRIBED.

/** Both names of a renamed destination are paused for this reason while the backlog moves. */
export const MOVING =
  'The destination has been renamed, and its backlog is being moved. If no migration is running, run it again'

export const UNSUBSCRIBED =
  'The bus or topic is new to this outbox, and may have no subscribers. Subscribe the consumers to it, and then resume. It replaces '

const RETURNING =
  'The destination is reverting to its previous target. If this deployment updates an existing construct, delivery resumes after the relay is updated'

/** The reasons that a deployment must keep a destination paused. */
export interface PausePlan {
  /** The reason for a pause that continues after the migration, until an operator or rollback lifts it. */
  readonly lasting: string | null
  /**
   * The message to print if the pause is related to a replaced target, even if an operator also paused the destination.
   */
  readonly notice: string | null
}

/** Determines why a destination must remain paused. A renamed destination inherits the pause from its former name. */
export function planPause(
  destination: DesiredDestination,
  change: DestinationChange,
  renames: readonly Rename[],
  pauses: readonly OperatorPause[],
): PausePlan {
  const formerName = renames.find(({ to }) => to === destination)?.from.name
  const currentPause = pauses.find((pause) => pause.destination === destination.name)
  const formerPause = pauses.find((pause) => pause.destination === formerName)
  const reasons = [currentPause?.reason, formerPause && getInheritedReason(formerPause)].filter(
    (reason) => reason !== undefined,
  )

  const backToEarlierTarget = UNSUBSCRIBED + (destination.target ?? '')
  const replacedTarget = reasons.includes(backToEarlierTarget) ? null : findReplacedTarget(destination, change)
  const candidates = [...reasons, ...(replacedTarget === null ? [] : [UNSUBSCRIBED + replacedTarget])]

  // Keep the pause until the relay is updated, or it would send the backlog to the target without subscribers.
  const activeReasons = candidates.filter(
    (reason) => reason !== MOVING && !(reason === backToEarlierTarget && change.isInEffect),
  )
  const unsubscribed = activeReasons.find((reason) => reason.startsWith(UNSUBSCRIBED)) ?? null
  return { lasting: activeReasons[0] ?? null, notice: unsubscribed === backToEarlierTarget ? RETURNING : unsubscribed }
}

/** Returns whether a migration can lift a pause. Migrations never lift an operator's pause. */
export function canLiftPause(reason: string): boolean {
  return reason === MOVING || reason.startsWith(UNSUBSCRIBED)
}

/** Extracts the previous target from an UNSUBSCRIBED reason. Returns null for other reasons. */
export function parseReplacedTarget(reason: string): string | null {
  return reason.startsWith(UNSUBSCRIBED) ? reason.slice(UNSUBSCRIBED.length) : null
}

/** Derives a deterministic request ID so that a construct can recognize the pauses set by its first migration. */
export function requestOfPause(creation: string, destination: string): string {
  const digest = createHash('sha256').update(`${creation} ${destination}`).digest('hex')
  return digest.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5')
}

function getInheritedReason({ destination, actor, reason }: OperatorPause): string {
  return canLiftPause(reason)
    ? reason
    : `It was paused under its former name ${destination}, by ${actor ?? 'an operator'}: ${reason}`
}
