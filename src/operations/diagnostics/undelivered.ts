// These diagnostics are about events that no backlog shows, because they are in no queue.

import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'

/** Reports events that are in no queue and have no receipt. No filter selects them, because they have no status. */
export function diagnoseLostEvents({ lostEvents = 0 }: DeliveryState): Diagnostic | null {
  if (lostEvents === 0) return null
  return { cause: 'events-lost', count: lostEvents, heals: false, affected: null, actions: [] }
}

/** Reports the settings that keep records for Debezium out of the database's log. */
export function diagnoseDebeziumLog({ logProblems = [] }: DeliveryState): Diagnostic | null {
  if (logProblems.length === 0) return null
  return { cause: 'debezium-log', problems: logProblems, heals: false, affected: null, actions: [] }
}
