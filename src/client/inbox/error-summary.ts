// Describes a handler's error for the outbox. Every operator sees the code and the location, so they can't contain
// data. The message is as private as a payload, but it can't contain a statement's values, which thin events keep out.
import { OutboxError, SqlError } from '../../core/model/errors.js'
import { isError, toFields } from '../../platform/value-types.js'
import { findDatabaseCodes, formatDatabaseError, isDatabaseError } from './database-error.js'
import { getErrorName, listCauses, listSafeFrames } from './failure-text.js'

const MAX_MESSAGE_LENGTH = 1_000
/** Bounds the work for a huge message, but leaves room to recognize a password that crosses the stored length. */
const MAX_SCANNED_LENGTH = 4 * MAX_MESSAGE_LENGTH

/** A name or a code can be built from the payload, so accept only identifiers. */
const IDENTIFIER = /^[A-Za-z_]\w{0,59}$/
const FILE_POSITION = /([^\s()/\\]{1,200}\.[cm]?[jt]sx?)(?:\?[^\s:]*)?(:\d{1,9}:\d{1,9})\)?$/
/** Dependencies and the Lambda runtime. */
const FOREIGN_FRAME = /[/\\]node_modules[/\\]|\/var\/runtime\//
/** A password can contain any character, so this masks everything up to the URL's last `@`. */
const URL_PASSWORD = /(:\/\/[^\s:/]*:)\S*@/g
/** Drizzle lists a statement's values at the end of its message, which a handler might copy into another error. */
const LISTED_PARAMETERS = /\nparams: .*/s

/** PostgreSQL's SQLSTATEs for a missing function and schema. */
const MISSING_ROUTINE_STATES = new Set(['42883', '3F000'])
const MYSQL_MISSING_ROUTINE = 1305

export interface ErrorSummary {
  readonly code: string
  /** The file's name, line and column. */
  readonly location?: string | undefined
  readonly message?: string | undefined
}

/** Never throws, although any of an error's members can be a getter that does. */
export function summarizeError(error: unknown): ErrorSummary {
  try {
    if (!isError(error)) {
      return { code: 'Error', message: toStoredMessage(findMessage(error)) }
    }

    const chain = listRelevantCauses(error)
    const innermost = chain.at(-1) ?? error
    return {
      code: formatCode(innermost),
      location: findLocation(chain),
      message: toStoredMessage(findMessage(innermost)),
    }
  } catch {
    return { code: 'Error' }
  }
}

/** Returns whether the database has no routine with the name that a statement called. */
export function isMissingRoutine(error: unknown): boolean {
  return (isError(error) ? listCauses(error) : [])
    .map(findDatabaseCodes)
    .some(
      ({ sqlState = '', errorNumber }) => MISSING_ROUTINE_STATES.has(sqlState) || errorNumber === MYSQL_MISSING_ROUTINE,
    )
}

/** Stops at `RecordLocked`, which the outbox must recognize so that it doesn't replace an earlier attempt's error. */
function listRelevantCauses(error: Error): readonly Error[] {
  return toFields(error)['code'] === 'RecordLocked' ? [error] : listCauses(error)
}

/** A database error gets the same code with every library. MySQL's SQLSTATEs are too broad, so use its number. */
function formatCode(error: Error): string {
  const { sqlState, errorNumber } = findDatabaseCodes(error)
  const databaseCode = errorNumber ?? sqlState
  if (databaseCode !== undefined) {
    return `SqlError:${databaseCode}`
  }

  const name = toIdentifier(getErrorName(error)) ?? 'Error'
  const detail = toIdentifier(error instanceof SqlError ? error.errorName : toFields(error)['code'])
  if (detail === undefined) {
    return name
  }

  // Check the name too because the inbox might come from another copy of this package.
  const isOwnError = name === 'OutboxError' || (error instanceof OutboxError && !(error instanceof SqlError))
  return isOwnError ? detail : `${name}:${detail}`
}

const toIdentifier = (value: unknown): string | undefined =>
  typeof value === 'string' && IDENTIFIER.test(value) ? value : undefined

/** Also searches the outer errors because a driver's error often has none of the handler's frames. */
function findLocation(chain: readonly Error[]): string | undefined {
  const libraryFolder = findLibraryFolder()
  const frames = chain.toReversed().flatMap((error) => listSafeFrames(error, chain))

  for (const frame of frames) {
    const isForeign = FOREIGN_FRAME.test(frame) || (libraryFolder !== undefined && frame.includes(libraryFolder))
    const [, file, position] = (isForeign ? null : FILE_POSITION.exec(frame)) ?? []
    if (file !== undefined) {
      return `${file}${position}`.toWellFormed()
    }
  }
  return undefined
}

/** A linked package is outside `node_modules`. Returns undefined in a bundle that has no source map. */
function findLibraryFolder(): string | undefined {
  const [, ownFrame = ''] = new Error('where').stack?.split('\n') ?? []
  return /\((?:file:\/\/)?(.+[/\\])client[/\\]inbox[/\\]/.exec(ownFrame)?.[1]
}

/** A handler can also throw a string or a plain object, or return one in a failed result. */
function findMessage(thrown: unknown): unknown {
  if (typeof thrown === 'string') {
    return thrown
  }

  const { code, message, cause } = toFields(thrown)
  if (isDatabaseError(thrown)) {
    return formatDatabaseError(thrown)
  }

  const reason = code === 'FailureReturned' ? findMessage(cause) : undefined
  return typeof reason === 'string' ? `${String(message)}: ${reason}` : message
}

function toStoredMessage(message: unknown): string | undefined {
  if (typeof message !== 'string' || message === '') {
    return undefined
  }

  const masked = message.slice(0, MAX_SCANNED_LENGTH).replace(LISTED_PARAMETERS, '').replace(URL_PASSWORD, '$1***@')
  // The databases reject NUL and unpaired surrogates, which would lose the whole failure.
  return masked.slice(0, MAX_MESSAGE_LENGTH).toWellFormed().replaceAll('\0', ' ')
}
