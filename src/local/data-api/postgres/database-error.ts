import { DataApiFault } from '../shared/fault.js'

/** What PostgreSQL said, as `pg` reports it. */
interface ServerError extends Error {
  readonly severity?: string
  readonly code?: string
  readonly hint?: string
  readonly position?: string
}

/** Converts a failure to connect, before anything was sent. */
export function connectFault(error: unknown): DataApiFault {
  const { code = '', message } = error as ServerError
  if (code === '28P01' || code === '28000') return new DataApiFault('InvalidSecretException', `${message}; SQLState: ${code}`)
  // 3D000 no such database, 42501 no right to connect
  if (code === '3D000' || code === '42501')
    return new DataApiFault('DatabaseErrorException', `ERROR: ${message}; SQLState: ${code}`)
  return new DataApiFault('DatabaseUnavailableException', message)
}

/** A statement failed. Clients find the SQLSTATE only in the text, which has no Detail. */
export function statementFault(error: unknown): DataApiFault {
  const { severity, code, message, hint, position } = error as ServerError
  if (severity === undefined || code?.length !== 5) {
    // the connection broke while the statement ran: nobody knows what became of it
    return new DataApiFault('DatabaseErrorException', `An I/O error occurred while sending to the backend.; SQLState: 08006`)
  }
  if (code === '42601' && message.includes('multiple commands')) {
    return new DataApiFault('ValidationException', "Multistatements aren't supported.")
  }
  // The service cannot tell the caller's statement_timeout from its own.
  if (code === '57014' && message.endsWith('statement timeout')) return new DataApiFault('StatementTimeoutException', message)
  const parts = Object.entries({ [severity]: message, Hint: hint, Position: position, SQLState: code })
  const text = parts.flatMap(([name, value]) => (value === undefined ? [] : [`${name}: ${value}`])).join('; ')
  return new DataApiFault('DatabaseErrorException', text)
}
