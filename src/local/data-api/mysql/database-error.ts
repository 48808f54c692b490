import { DataApiFault } from '../shared/fault.js'

/** What MySQL said, as `mysql2` reports it. */
interface ServerError extends Error {
  readonly errno?: number
  readonly sqlState?: string
  readonly sqlMessage?: string
}

/** Converts a failure to connect, before anything was sent. 1040 means too many connections. */
export function connectFault(error: unknown, user: string): DataApiFault {
  const { errno = 0, sqlMessage, message } = error as ServerError
  // For an unknown user, MySQL 8.4 picks an authentication plugin at random, and may pick a disabled one.
  if (errno === 1524) {
    const denied = `Access denied for user '${user}'@'localhost' (using password: YES); Error code: 1045; SQLState: 28000`
    return new DataApiFault('DatabaseErrorException', denied)
  }
  if (sqlMessage !== undefined && errno !== 1040) return new DataApiFault('DatabaseErrorException', inWords(error as ServerError))
  return new DataApiFault('DatabaseUnavailableException', message)
}

/** A statement failed. The text is laid out as AWS's driver does it: the only place where clients find number and SQLSTATE. */
export function statementFault(error: unknown): DataApiFault {
  const known = error as ServerError
  // 1053: the server is going down; 1927, 4031: it closed the connection
  if (known.sqlMessage === undefined || [1053, 1927, 4031].includes(known.errno ?? 0)) {
    // the connection broke while the statement ran: nobody knows what became of it
    return new DataApiFault('DatabaseErrorException', 'Communications link failure; Error code: 0; SQLState: 08S01')
  }
  return new DataApiFault('DatabaseErrorException', inWords(known))
}

const inWords = ({ sqlMessage, errno, sqlState }: ServerError): string =>
  `${sqlMessage ?? ''}; Error code: ${errno ?? 0}; SQLState: ${sqlState ?? 'HY000'}`
