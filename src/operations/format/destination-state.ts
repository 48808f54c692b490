import { type Backlog, describePause } from '../../core/model/backlog.js'
import { handedToDebezium, usesDebezium } from '../../core/model/debezium.js'
import type { DeliveryState } from '../diagnostics/delivery-state.js'
import type { Check } from './checks.js'

/** The state of a destination, as both `status` and the console show it. */
export interface DestinationState {
  readonly destination: string
  readonly text: string
  /** The event status that determines this state's color in the console. */
  readonly tone: 'delivered' | 'pending' | 'failed'
}

export function describeDestinationState(
  backlog: Backlog,
  { causes, paces, pauses, recoveries }: DeliveryState,
  checks: readonly Check[],
): DestinationState {
  const { destination, configured, paused, due } = backlog
  const buildState = (tone: DestinationState['tone'], text: string): DestinationState => ({ destination, text, tone })

  if (!configured) {
    return buildState('failed', destination === '' ? 'waits for a route' : 'not configured')
  }

  const pause = pauses.find((entry) => entry.destination === destination)
  if (pause !== undefined) {
    return buildState('pending', describePause(pause.actor))
  }

  const rejectsAll = paces.some((pace) => pace.destination === destination && pace.rejectsAll)
  if (paused !== null) {
    return buildState('failed', `${rejectsAll ? 'rejecting' : 'down'}: ${paused.errorCode}`)
  }

  const earlierErrorCodes = recoveries?.find((entry) => entry.destination === destination)?.earlierErrorCodes ?? []
  const rejection = causes
    .filter((cause) => cause.destination === destination && !cause.failed)
    .find(({ errorCode }) => errorCode !== null && !earlierErrorCodes.includes(errorCode))
  if (rejection !== undefined) {
    return buildState('pending', `retrying: ${rejection.errorCode}`)
  }

  // Relay and transaction problems have no destination in their filter because they delay every destination.
  const isDelayed =
    due > 0 && checks.some(({ filter }) => filter && (filter.destination ?? destination) === destination)
  return isDelayed
    ? buildState('pending', 'delayed')
    : buildState('delivered', usesDebezium(backlog) ? handedToDebezium : 'up')
}
