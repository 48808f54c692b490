import { gaveUp } from '../../core/model/retry-policy.js'
import { adviseOnError } from '../../destinations/kinds.js'
import { isAccessDenied, isConfiguration, isMissing, isThrottling, plainCode } from '../../destinations/shared/fault-codes.js'
import type { DeliveryError } from './diagnostic.js'

/** Finds out what kind of error a destination has returned, and what its kind of destination advises. */
export function classifyError(code: string, message: string | null, target: string | null): DeliveryError {
  const advice = adviseOnError(code, target)
  if (advice !== undefined) return { code, message, ...advice }
  const plain = plainCode(code)
  if (isAccessDenied(plain)) return { code, message, kind: 'permission' }
  if (isMissing(plain) || plain === 'DestinationMissing') return { code, message, kind: 'not-found' }
  if (isConfiguration(plain)) return { code, message, kind: 'configuration' }
  return { code, message, kind: isThrottling(plain) ? 'throttling' : 'other' }
}

/** Tells whether an event failed because it is invalid for its destination, so that a retry would fail in the same way. */
export function isUnsendable({ kind, message }: DeliveryError): boolean {
  return (kind === 'other' || kind === 'configuration') && !gaveUp(message ?? '')
}
