// Validators quote invalid values and a map's keys in their issues. Both are data, so they must stay out of logs.
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { InvalidEventError } from '../../core/model/errors.js'
import { FIELD_NAME } from './undeclared-fields.js'

/** Where validators start to describe the value, as in `Expected number but received "x"` or `must be 1 (was 2)`. */
const VALUE_DESCRIPTION = /\(was |\(SyntaxError|\b(?:but|received|actual)\b/i
/** Shorter text isn't searched for because it occurs in messages by chance. */
const MIN_QUOTED_LENGTH = 4
/** Longer text counts even without quotes. ArkType doesn't quote a key that is too long to be a field name. */
const MAX_COINCIDENCE_LENGTH = 40
/** How much of a shortened value must precede the ellipsis. */
const PREFIX_LENGTH = 8
const QUOTES = ['"', "'", '`']
const LARGE_INTEGER_ADVICE = '. An integer of 2^53 or more arrives as a string, so the schema must accept one'

/** Creates the error for a payload that fails validation. Only `field` has the exact path. */
export function createSchemaError(type: string, payload: unknown, issue: StandardSchemaV1.Issue): InvalidEventError {
  const keys = Array.from(issue.path ?? [], (part) => (typeof part === 'object' ? part.key : part))
  const field = formatPath(keys)
  const maskedField = formatPath(keys.map((key) => (isDataKey(key) ? '*' : key)))

  const value = keys.reduce<unknown>((parent, key) => Reflect.get(Object(parent) as object, key), payload)
  const reason = findReason(maskKeys(issue.message, keys), value)
  const problem = `${maskedField} of ${type} is invalid`
  const isLargeInteger = typeof value === 'string' && /^-?\d{16,}$/.test(value)
  const advice = isLargeInteger && /\bnumber\b/.test(reason ?? '') ? LARGE_INTEGER_ADVICE : ''

  // Loggers print enumerable properties.
  const error = new InvalidEventError(field, reason === undefined ? problem : `${problem}: ${reason}${advice}`)
  return Object.defineProperty(error, 'field', { enumerable: field === maskedField })
}

const isDataKey = (key: PropertyKey): boolean => typeof key !== 'number' && !FIELD_NAME.test(String(key))

/** Returns a path such as `payload.lines[0].sku`. */
const formatPath = (keys: readonly PropertyKey[]): string =>
  keys.reduce<string>((prefix, key) => prefix + (typeof key === 'number' ? `[${key}]` : `.${String(key)}`), 'payload')

function maskKeys(message: string, keys: readonly PropertyKey[]): string {
  const spellings = keys.filter(isDataKey).map(String).flatMap(listSpellings)
  return spellings.reduce((text, spelling) => text.replaceAll(spelling, '*'), message)
}

/** Returns the part of a message that says what was expected, unless that part quotes the value. */
function findReason(fullMessage: string, value: unknown): string | undefined {
  const message = removeListedValue(fullMessage)
  const [expectation = ''] = message.split(VALUE_DESCRIPTION, 1)

  // A quotation can start in the expectation and end after it, if the value contains a word such as "but".
  const isQuoted = (spelling: string): boolean =>
    findQuotations(message, spelling).some((index) => index >= 0 && index < expectation.length)
  return listData(value).flatMap(listSpellings).some(isQuoted) ? undefined : expectation.trimEnd().replace(/[,:;]$/, '')
}

/** ArkType 2 introduces multiple problems with `card ("4111") must be...`. That value might have been transformed. */
function removeListedValue(message: string): string {
  const start = message.search(/\((?!was )/)
  const end = message.lastIndexOf(') must be...')
  return start >= 0 && start < end ? message.slice(0, start) + message.slice(end + ') '.length) : message
}

/** Returns the position of each kind of quotation, or -1. Other matches are usually part of the expectation. */
function findQuotations(message: string, text: string): number[] {
  const quotations = QUOTES.map((quote) => quote + text + quote)
  if (text.length > MAX_COINCIDENCE_LENGTH) {
    quotations.push(text)
  }

  // Validators shorten long values.
  for (const part of message.split(/\.{3}|…/).slice(0, -1)) {
    const start = part.indexOf(text.slice(0, PREFIX_LENGTH))
    if (start >= 0 && text.startsWith(part.slice(start))) {
      quotations.push(part.slice(start))
    }
  }
  return quotations.map((quotation) => message.indexOf(quotation))
}

/** Ignores the values in an object because a schema's own message can mention them, as in "status must be paid". */
function listData(value: unknown): string[] {
  if (typeof value === 'string' || typeof value === 'number') {
    return [String(value), String(value).trim()]
  }

  const dataKeys: string[] = []
  const containers = new Set([value])
  for (const container of containers) {
    if (typeof container !== 'object' || container === null || ArrayBuffer.isView(container)) {
      continue
    }
    for (const [key, member] of Object.entries(container)) {
      containers.add(member)
      if (!Array.isArray(container) && isDataKey(key)) {
        dataKeys.push(key)
      }
    }
  }
  return dataKeys
}

/** A validator prints text either unchanged or escaped as in JSON. */
const listSpellings = (text: string): string[] =>
  text.length < MIN_QUOTED_LENGTH ? [] : [text, JSON.stringify(text).slice(1, -1)]
