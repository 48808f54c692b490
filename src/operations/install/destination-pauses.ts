import { createHash } from 'node:crypto'
import type { OperatorPause } from '../../store/actions/pause.js'
import { type DestinationChange, findReplacedTarget, type Rename, type WantedDestination } from './destination-renames.js'

// A migration recognizes the pauses of earlier ones by their reasons, so a later release must still recognize these two texts.

/** Both names of a renamed destination are paused for this reason while the backlog moves. */
export const MOVING = 'The destination has been renamed, and its backlog is being moved. If no migration is running, run it again'

const UNSUBSCRIBED =
  'The bus or topic is new to this outbox, and may have no subscribers. Subscribe the consumers to it, and then resume. It replaces '

const RETURNING = 'It goes back to its earlier target. An update of the same construct resumes it once the relay has changed'

/** The pauses that a deployment needs at one of its destinations. Each is given by its reason. */
export interface PausePlan {
  /** This pause outlasts the migration, and only an operator or a rollback ends it. */
  readonly lasting: string | null
  /** Says what the destination's target waits for, even where an operator has paused it for another reason. */
  readonly notice: string | null
}

/** Decides why a destination must stay paused. A renamed destination takes its pause along. */
export function planPause(
  destination: WantedDestination,
  change: DestinationChange,
  renames: readonly Rename[],
  pauses: readonly OperatorPause[],
): PausePlan {
  const formerName = renames.find(({ to }) => to === destination)?.from.name
  const own = pauses.find((pause) => pause.destination === destination.name)
  const former = pauses.find((pause) => pause.destination === formerName)
  const reasons = [own?.reason, former && inheritedReason(former)].filter((reason) => reason !== undefined)

  const backToEarlierTarget = UNSUBSCRIBED + (destination.target ?? '')
  const replaced = reasons.includes(backToEarlierTarget) ? null : findReplacedTarget(destination, change)
  const candidates = [...reasons, ...(replaced === null ? [] : [UNSUBSCRIBED + replaced])]
  // Until the relay has changed, it would send the backlog to the target that has no subscribers.
  const holding = candidates.filter((reason) => reason !== MOVING && !(reason === backToEarlierTarget && change.isInEffect))
  const unsubscribed = holding.find((reason) => reason.startsWith(UNSUBSCRIBED)) ?? null
  return { lasting: holding[0] ?? null, notice: unsubscribed === backToEarlierTarget ? RETURNING : unsubscribed }
}

/** Tells whether a migration may end a pause. It never ends that of an operator. */
export function mayLift(reason: string): boolean {
  return reason === MOVING || reason.startsWith(UNSUBSCRIBED)
}

/** Returns the target that a bus or topic without subscribers has replaced, or null for a pause with another reason. */
export function replacedTargetOf(reason: string): string | null {
  return reason.startsWith(UNSUBSCRIBED) ? reason.slice(UNSUBSCRIBED.length) : null
}

/** Returns the request id under which a construct's first migration begins a pause, and by which it recognizes that pause. */
export function requestOfPause(creation: string, destination: string): string {
  const digest = createHash('sha256').update(`${creation} ${destination}`).digest('hex')
  return digest.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5')
}

function inheritedReason({ destination, actor, reason }: OperatorPause): string {
  return mayLift(reason) ? reason : `It was paused under its former name ${destination}, by ${actor ?? 'an operator'}: ${reason}`
}
