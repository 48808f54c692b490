// Recognizes the errors of databases and their libraries, whose messages can quote a statement's values.
import { SqlError } from '../../core/model/errors.js'
import { SERVER_TEXT } from '../../core/model/server-text.js'
import { toFields, type Fields } from '../../platform/value-types.js'
import { DATA_API_CODES, isSafeServerText, QUOTING_NAME, withoutServerText } from './failure-text.js'

const SQL_STATE = /^[\dA-Z]{5}$/
/** Supabase passes on PostgreSQL's errors with these members. */
const POSTGREST_MEMBERS = ['code', 'details', 'hint']
/** The errors of Prisma, TypeORM and MikroORM have these members, even if they quote a query that was never sent. */
const ORM_MEMBERS = ['clientVersion', 'driverError', 'criteria', 'getEntity']
/** Knex starts the message of any error with its statement, which includes the values on MySQL. */
const LEADING_STATEMENT =
  /^\s*((insert( ignore)?|replace) into|delete from|update \S+ set|select [\d*`"'(]|select (distinct |\w+\(|\S+(,| from| as))|with \S+ as|call \S+\()/is
/** The lookbehind keeps the search linear if a quoted value has a long run of spaces. */
const TRAILING_DETAILS = /(?<![;\s])[;\s]*\b(Detail|Hint|Position|SQLState|Error code): .*/s
/** These patterns match only the end of a message or its start, where no value can imitate them. */
const CONSTRAINT_NAMES = [
  /^[\w ]+(?:"\w+" )?violates [a-z -]+ constraint "(\w+)"/,
  /^Duplicate entry .*for key '([\w.]+)'$/s,
  /^Check constraint '(\w+)' is violated/,
  /^Cannot [a-z ]+: a foreign key constraint fails \([\w`.]+, CONSTRAINT `(\w+)`/,
]

interface DatabaseCodes {
  readonly sqlState?: string | undefined
  /** Only MySQL has error numbers. */
  readonly errorNumber?: number | undefined
}

export function isDatabaseError(error: unknown): boolean {
  const fields = toFields(error)
  const { name, message, sql, query } = fields
  if (findDatabaseCodes(error).sqlState !== undefined || error instanceof SqlError) {
    return true
  }

  const isFromDataApi = '$metadata' in fields && QUOTING_NAME.test(String(name))
  const isFromOrm = name === 'DriverAdapterError' || ORM_MEMBERS.some((member) => member in fields)
  const hasStatement = typeof (sql ?? query) === 'string' || LEADING_STATEMENT.test(String(message))
  return isFromDataApi || isFromOrm || hasStatement
}

export function findDatabaseCodes(error: unknown): DatabaseCodes {
  const fields = toFields(error)
  const { code, sqlState, errno, errorNumber, message } = fields

  if (fields['name'] === 'DriverAdapterError') {
    // Prisma's adapters have PostgreSQL's SQLSTATE or MySQL's error number in `originalCode`.
    const { originalCode, state } = toFields(fields['cause'])
    return /^\d{4}$/.test(String(originalCode)) ? toCodes(state, originalCode) : toCodes(originalCode)
  }
  if ('$metadata' in fields) {
    const [, number, state] = DATA_API_CODES.exec(String(message)) ?? []
    return toCodes(state, number)
  }

  // Node.js has five-letter codes too, such as EPIPE, so `code` alone doesn't identify PostgreSQL.
  const isFromPostgres = 'severity' in fields || POSTGREST_MEMBERS.every((member) => member in fields)
  const codes = toCodes(sqlState ?? (isFromPostgres ? code : undefined), errorNumber ?? errno)
  return codes.sqlState === undefined ? {} : codes
}

function toCodes(state: unknown, number?: unknown): DatabaseCodes {
  return {
    sqlState: typeof state === 'string' && SQL_STATE.test(state) ? state : undefined,
    errorNumber: Number(number) > 0 ? Number(number) : undefined,
  }
}

/** Returns the message if it can't quote a value, and otherwise only the codes and the constraint's name. */
export function formatDatabaseError(error: unknown): string {
  if (error instanceof SqlError && withoutServerText(error, [error]) === error.message) {
    return error.message
  }

  const text = findServerText(toFields(error))
  if (isSafeServerText(text)) {
    return text
  }

  const { sqlState, errorNumber } = findDatabaseCodes(error)
  const constraint = CONSTRAINT_NAMES.map((pattern) => pattern.exec(text)?.[1]).find((name) => name !== undefined)
  const facts = [
    sqlState && `SQLSTATE ${sqlState}`,
    errorNumber && `error ${errorNumber}`,
    constraint && `constraint "${constraint}"`,
  ].filter(Boolean)

  const omission = "the database's message is omitted because it can quote a value"
  return facts.length === 0 ? omission : `${facts.join(', ')} (${omission})`
}

/** Returns the message without what a library added to it, as far as possible. */
function findServerText(fields: Fields): string {
  const { sqlMessage, message, cause } = fields
  const dataApiText: unknown = Reflect.get(fields, SERVER_TEXT)
  const text = dataApiText ?? sqlMessage ?? toFields(cause)['originalMessage'] ?? message
  // Knex puts its statement first, and the Data API surrounds the text with a severity and details.
  return String(text)
    .replace(/^.* - (?=[a-z])/s, (prefix) => (LEADING_STATEMENT.test(prefix) ? '' : prefix))
    .replace(/^ERROR: /, '')
    .replace(TRAILING_DETAILS, '')
}
