import { entryName } from '../../support/deliveries/judge.js'
import { MISSING_CODE, type EventResponse } from './responses.js'
import type { SettledEvent } from './evidence.js'
import { faultClassByCode } from './faults.js'

/** The error codes that a relay records for an event that can never be sent. */
export const UNSENDABLE = /^(TooLarge|PayloadTooLarge|MessageTooLarge)/

/** The SDK's error codes for a timeout or a broken connection. */
const NO_RESPONSE = /^(TimeoutError|E[A-Z]+)$/

/**
 * Finds settlements that violate promise 6 regardless of timing. An attempt counts at most once, and never for
 * throttling, a missing response or an unsendable event.
 */
export function wronglyCharged(settled: readonly SettledEvent[]): readonly string[] {
  return settled
    .filter(({ charged, code }) => charged > (isChargeable(code ?? '') ? 1 : 0))
    .map(({ id, destination, charged, code }) => {
      return `event ${entryName(id, destination)} was wrongly charged ${charged} for ${code ?? 'no code'}`
    })
}

function isChargeable(code: string): boolean {
  return faultClassByCode[code] !== 'busy' && !NO_RESPONSE.test(code) && !UNSENDABLE.test(code)
}

/** Returns whether a response rejects the event as invalid. */
export const isEventFault = ({ code }: EventResponse): boolean =>
  code !== MISSING_CODE && faultClassByCode[code ?? ''] === 'event'
