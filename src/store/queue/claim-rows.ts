import type { ClaimedEvent, Lease } from '../../core/model/event.js'
import type { Claim, SqlRow } from '../../core/ports/index.js'
import { readClaimFields, type ClaimFields } from '../shared/claim-fields.js'
import { text, textOrNull } from '../shared/row.js'

/** Groups the rows of a claim by destination. They have the columns `fields`, `headers` and `payload`. */
export function decodeClaims(rows: readonly SqlRow[], lease: Lease): readonly Claim[] {
  const claims = new Map<string, Claim & { readonly events: ClaimedEvent[] }>()
  for (const row of rows) {
    const fields = readClaimFields(text(row, 'fields'))
    const { destination, failures } = fields
    const claim = claims.get(destination) ?? { destination, failures, events: [] }
    claims.set(destination, claim)
    claim.events.push(claimedEvent(fields, row, lease))
  }
  return [...claims.values()]
}

/** Names each field, because object rest and spread would cost more than parsing the row. */
function claimedEvent(fields: ClaimFields, row: SqlRow, lease: Lease): ClaimedEvent {
  return {
    id: fields.id,
    seq: fields.seq,
    chargedAttempts: fields.chargedAttempts,
    attempts: fields.attempts,
    crashes: fields.crashes,
    // On an untried event, this field is a mark for relays of earlier releases.
    othersAccepted: fields.attempts > 0 && fields.othersAccepted,
    skips: fields.skips,
    replayId: fields.replayId,
    again: fields.again,
    dueAtMs: fields.dueAtMs,
    eventType: fields.eventType,
    eventVersion: fields.eventVersion,
    aggregateType: fields.aggregateType,
    aggregateId: fields.aggregateId,
    orderingKey: fields.orderingKey,
    createdAtMs: fields.createdAtMs,
    payloadBytes: fields.payloadBytes,
    lease,
    headers: textOrNull(row, 'headers'),
    payload: textOrNull(row, 'payload'),
  }
}
