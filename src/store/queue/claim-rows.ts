import type { ClaimedEvent, Lease } from '../../core/model/event.js'
import type { Claim, SqlRow } from '../../core/ports/index.js'
import { readClaimFields } from '../shared/claim-fields.js'
import { text, textOrNull } from '../shared/row.js'

/** Groups the rows of a claim by destination. They have the columns `fields`, `headers` and `payload`. */
export function decodeClaims(rows: readonly SqlRow[], lease: Lease): readonly Claim[] {
  const claims = new Map<string, Claim & { readonly events: ClaimedEvent[] }>()
  for (const row of rows) {
    const { destination, failures, ...event } = readClaimFields(text(row, 'fields'))
    const claim = claims.get(destination) ?? { destination, failures, events: [] }
    claims.set(destination, claim)
    claim.events.push({ ...event, lease, headers: textOrNull(row, 'headers'), payload: textOrNull(row, 'payload') })
  }
  return [...claims.values()]
}
