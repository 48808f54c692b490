import { MAX_RESTARTS } from '../../core/model/restarts.js'
import type { DeliveryState } from './delivery-state.js'
import { affectedBy, diagnoseDestination, isWaiting } from './destination.js'
import type { Diagnostic } from './diagnostic.js'
import { diagnoseCleanup, diagnoseRelay } from './heartbeats.js'
import { diagnoseReplicationSlot } from './replication-slot.js'
import { explainStall } from './stalled.js'
import { diagnoseDebeziumLog, diagnoseLostEvents } from './undelivered.js'

/** Lists what is wrong with deliveries: one diagnostic for each cause, however many events it holds up. */
export function diagnose(state: DeliveryState): readonly Diagnostic[] {
  const relay = diagnoseRelay(state.life.relay, state.nowMs)
  const found = [
    relay && withWaitingEvents(relay, state),
    diagnoseRestarts(state),
    diagnoseCleanup(state.life, state.nowMs),
    diagnoseHorizon(state),
    diagnoseLostEvents(state),
    diagnoseDebeziumLog(state),
    diagnoseReplicationSlot(state.replicationSlot),
    ...state.destinations
      .flatMap((backlog) => diagnoseDestination(backlog, state))
      // Without a working relay, a backlog is a symptom and not a cause.
      .filter(({ cause }) => relay === null || (cause !== 'backlog-late' && cause !== 'backlog-growing')),
  ].filter((diagnostic) => diagnostic !== null)
  return explainStall(found, state)
}

function diagnoseRestarts({ scaling }: DeliveryState): Diagnostic | null {
  if (scaling === null || scaling.restarts < MAX_RESTARTS) return null
  return { cause: 'relay-crash-loop', restarts: scaling.restarts, heals: false, affected: null, actions: [] }
}

/** Only the oldest holder decides which dead rows stay. */
function diagnoseHorizon({ horizonHolders }: DeliveryState): Diagnostic | null {
  const [holder, ...others] = horizonHolders ?? []
  if (holder === undefined) return null
  return { cause: 'horizon-held', holder, others: others.length, heals: false, affected: null, actions: [] }
}

/** Attributes to the relay the events that wait for nothing else. */
function withWaitingEvents(relay: Diagnostic, { destinations, causes }: DeliveryState): Diagnostic {
  const up = destinations.flatMap(({ destination, configured, paused }) => (configured && paused === null ? [destination] : []))
  const affected = affectedBy(causes.filter((one) => up.includes(one.destination) && isWaiting(one) && one.errorCode === null))
  return affected === null ? relay : { ...relay, affected, filter: { status: 'pending' } }
}
