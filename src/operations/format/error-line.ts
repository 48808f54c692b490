import { SqlError } from '../../core/model/errors.js'
import { printable } from '../../platform/escape.js'

const undefinedSchemaCodes: readonly unknown[] = ['3F000', 1049, 1044]
/** PostgreSQL and MySQL error codes for an undefined table, function or schema. */
const undefinedObjectCodes: readonly unknown[] = ['42P01', '42883', 1146, 1305, ...undefinedSchemaCodes]
const CENTRAL_TABLE = /\.(meta|events|queue|receipts|destinations)\b/

/** Hints for AWS SDK errors that are easy to fix. */
const hints: Readonly<Record<string, string>> = {
  CredentialsProviderError: '(set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)',
}

/** Returns whether a statement failed because a table, function or schema doesn't exist. */
export function isMissingSchema(error: unknown): boolean {
  return error instanceof SqlError && undefinedObjectCodes.includes(error.errorNumber ?? error.sqlState)
}

/**
 * Returns whether the schema or a central table is missing. Any other missing object may be one that a user's trigger
 * needs.
 */
function hasNoOutbox(error: SqlError): boolean {
  return (
    undefinedSchemaCodes.includes(error.errorNumber ?? error.sqlState) ||
    (isMissingSchema(error) && CENTRAL_TABLE.test(error.message))
  )
}

/** Describes an error in one line, without a stack trace. */
export function errorLine(error: unknown): string {
  if (!(error instanceof Error)) {
    return toSingleLine(String(error))
  }
  if (error instanceof SqlError && hasNoOutbox(error)) {
    return `no outbox was found. Run "outbox migrate": ${toSingleLine(error.message)}`
  }
  return toSingleLine(`${error.message} ${hints[error.name] ?? ''}`)
}

function toSingleLine(text: string): string {
  return printable(
    text
      .replace(/^error: /, '')
      .replace(/\s+/g, ' ')
      .trim()
      .replace(/[.]$/, ''),
  )
}
