import type { SqlFailureKind } from '../../core/model/errors.js'
import type { RetryStrategy } from './retry.js'

/** The server identifies an error by these codes. Only MySQL has error numbers. */
export interface ServerErrorCodes {
  readonly sqlState: string | undefined
  readonly errorNumber: number | undefined
}

export type Classification = readonly [SqlFailureKind, RetryStrategy]

/** These SQLSTATEs take precedence over their class. */
const kindByState: Readonly<Record<string, SqlFailureKind>> = {
  '40003': 'ambiguous', // statement completion unknown
  '55P03': 'rolled-back', // lock not available
  '57014': 'rolled-back', // canceled, e.g. by statement_timeout
  '57P01': 'ambiguous', // admin shutdown, possibly after the commit
  '57P02': 'ambiguous',
  '57P03': 'not-executed', // cannot connect now
  '08001': 'not-executed',
  '08004': 'not-executed',
  '53300': 'not-executed', // too many connections
  '25P02': 'transaction-lost', // in a failed transaction
  '25P03': 'transaction-lost', // idle in transaction too long
}

const kindByClass: Readonly<Record<string, SqlFailureKind>> = {
  '08': 'ambiguous', // connection lost
  '40': 'rolled-back', // serialization failure, deadlock
  '53': 'rolled-back', // disk, memory
}

/** MySQL's error numbers take precedence because many of its errors share a SQLSTATE. */
const kindByNumber: Readonly<Record<number, SqlFailureKind>> = {
  1205: 'rolled-back', // lock wait timeout
  1213: 'rolled-back', // deadlock
  1305: 'rolled-back', // no such function: a migration may be about to create it
  3024: 'rolled-back', // max_execution_time
  3572: 'rolled-back', // NOWAIT
  63952: 'rolled-back', // aurora_transaction_timeout
}

const ROUTINE_ACCESS_DENIED = 1370

export function isAuthenticationFailure({ sqlState }: ServerErrorCodes): boolean {
  return sqlState === '28P01' || sqlState === '28000'
}

/** Determines the failure kind and retry strategy for a server error, regardless of the connection type. */
export function classifyServerError(codes: ServerErrorCodes): Classification {
  const { sqlState = '', errorNumber = 0 } = codes
  const kind = kindByNumber[errorNumber] ?? kindByState[sqlState] ?? kindByClass[sqlState.slice(0, 2)] ?? 'permanent'
  if (kind !== 'permanent') {
    return [kind, kind === 'transaction-lost' ? 'never' : 'backoff']
  }

  // The password might be mid-rotation, or a migration might be about to grant access to a new function.
  const mightBeTransient = isAuthenticationFailure(codes) || errorNumber === ROUTINE_ACCESS_DENIED
  return [kind, mightBeTransient ? 'briefly' : 'never']
}
