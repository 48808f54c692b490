import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'

/** Reports the adopted tables whose rows do not become events. Those rows have no status, so no filter or action applies. */
export function diagnoseAdoptions({ brokenAdoptions = [], heldRows = 0 }: DeliveryState): readonly Diagnostic[] {
  const rest = { heals: false, affected: null, actions: [] }
  const broken = brokenAdoptions.map((adoption): Diagnostic => ({ cause: 'adoption-broken', ...adoption, ...rest }))
  // Held rows are a symptom of a move that has stopped.
  if (heldRows === 0 || brokenAdoptions.some(({ fault }) => fault === 'move-stopped')) return broken
  return [...broken, { cause: 'rows-held', count: heldRows, ...rest }]
}
