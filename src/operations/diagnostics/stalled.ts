import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'

/**
 * Corrects the diagnostics of an outbox whose relays cannot work at all, because more capacity does not help it. A read-only
 * server alone is no problem, because an operator may inspect a replica on purpose.
 */
export function explainStall(diagnostics: readonly Diagnostic[], state: DeliveryState): readonly Diagnostic[] {
  const symptoms = diagnostics.filter(({ cause }) =>
    ['relay-not-running', 'relay-failing', 'backlog-late', 'backlog-growing'].includes(cause),
  )
  const [first] = symptoms
  if (state.readOnly !== true || first === undefined) return diagnostics.map((diagnostic) => markIfStalled(diagnostic, state))
  const others = diagnostics.filter((diagnostic) => !symptoms.includes(diagnostic))
  return [{ cause: 'database-read-only', heals: false, affected: first.affected, filter: first.filter, actions: [] }, ...others]
}

function markIfStalled(diagnostic: Diagnostic, { traffic }: DeliveryState): Diagnostic {
  if (diagnostic.cause !== 'backlog-growing') return diagnostic
  const isDelivering = traffic.destinations.some(({ deliveredByMinute }) => (deliveredByMinute.at(-1) ?? 0) > 0)
  return isDelivering ? diagnostic : { ...diagnostic, bottleneck: { kind: 'stalled' } }
}
