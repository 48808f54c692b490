import type { z } from 'zod'
import { ConfigurationError } from '../core/model/errors.js'
import { isPlainData } from '../platform/value-types.js'
import { databaseSettings } from './settings.js'

/** Throws a `ConfigurationError` with the property name followed by `problem`, which should include the fix. */
export function throwConfigError(property: string, problem: string): never {
  throw new ConfigurationError(property, `${property} ${problem}`)
}

/** Turns a zod issue into a phrase such as "must be at least 1". */
export function describeRequirement(issue: z.core.$ZodIssue): string {
  if (issue.message.startsWith('must ')) {
    return issue.message
  }
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${withArticle(issue.expected)}`
    case 'invalid_value':
      return `must be one of ${issue.values.map((allowed) => show(allowed)).join(', ')}`
    case 'too_small':
      if (issue.origin === 'string' && issue.minimum === 1) {
        return 'must not be empty'
      }
      return issue.origin === 'string'
        ? `must have at least ${issue.minimum} characters`
        : `must be at least ${issue.minimum}`
    case 'too_big':
      return issue.origin === 'string'
        ? `must have at most ${issue.maximum} characters`
        : `must be at most ${issue.maximum}`
    case 'invalid_format':
      return `must be a valid ${issue.format}`
    case 'custom':
    case 'invalid_element':
    case 'invalid_key':
    case 'invalid_union':
    case 'not_multiple_of':
    case 'unrecognized_keys':
      return `is invalid: ${issue.message}`
  }
}

/**
 * Formats a value as JSON, redacting possible secrets and truncating at 120 characters. Class instances show only the
 * class.
 */
export function show(value: unknown): string {
  if (value === undefined) {
    return 'nothing'
  }
  if (typeof value === 'function') {
    return 'a function'
  }
  if (typeof value === 'number') {
    return String(value)
  }

  if (typeof value === 'object' && value !== null && !isPlainData(value)) {
    return `a ${(Object.getPrototypeOf(value) as object).constructor.name}`
  }

  try {
    return shorten(JSON.stringify(value, redactSecrets))
  } catch {
    // JSON can't represent a bigint, a circular array or thousands of nesting levels.
    return Array.isArray(value) ? 'an array' : withArticle(typeof value)
  }
}

/**
 * Redacts all object values because the object may be a secret's contents. Also redacts strings that look like
 * credentials.
 */
function redactSecrets(_key: string, value: unknown): unknown {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return Object.fromEntries(Object.keys(value).map((name) => [name, '***']))
  }

  if (typeof value !== 'string') {
    return value
  }
  if (/\{\s*\\?["']|password\s*=|PRIVATE KEY/i.test(value)) {
    return '***'
  }
  return /^(?!arn:)[^:]*:.*@/s.test(value) ? redactUrl(value) : value
}

const URL_SETTING = /(^|\.)url$/

/**
 * Settings that users might accidentally set to a secret. A value is shown only if it matches `form`, and never if
 * that's null.
 */
const expectedForms: readonly (readonly [setting: RegExp, form: RegExp | null])[] = [
  [/(secret([_-]?arn|Env)?|keyArn)($| )|user_?secrets/i, /^\s*(arn:|alias\/)[\w:/+=.@!<>*-]*\s*$/],
  [URL_SETTING, /^\w+:\/\/|^[a-z\d-]+(\.[a-z\d-]+)+(:\d+)?(\/|$)/],
  [/(^|\.)auth$/, /^(aws|msk|iam|sasl|scram|sha|plain|oauth|bearer|gssapi|m?tls|ssl|none|256|512|[_/-])+$/i],
  [/(^|\.)headers($|[.[])(?!.*\.(field|header)$)/, null],
  // Hide strings with a colon or slash, which may be a webhook URL or JSON with its quotes stripped by a shell.
  [/^(OUTBOX_DESTINATIONS|destinations)(\.[^.]+|\[[^\]]+\])?$/, /^arn:|^[^:/]*$/],
]

/** Formats a setting's value for an error message. `setting` is a flag, environment variable or property path. */
export function showSetting(setting: string, value: unknown): string {
  const [, form] = expectedForms.find(([name]) => name.test(setting)) ?? []
  if (form !== undefined && Array.isArray(value)) {
    return 'an array'
  }
  if (form === undefined || typeof value !== 'string' || value === '') {
    return show(value)
  }

  if (form?.test(value) !== true) {
    return 'a string'
  }
  return show(URL_SETTING.test(setting) ? redactUrl(value) : value)
}

/** Formats an invalid URL. To hide passwords, redacts everything after the scheme unless it's only a host and port. */
export function showInvalidUrl(value: unknown): string {
  const text = String(value)
  const [scheme = ''] = /^\w+:\/\//.exec(text) ?? []
  return show(/^[\w.-]*(:\d{1,5})?$/.test(text.slice(scheme.length)) ? text : `${scheme}***`)
}

/** Keeps at most a URL's scheme and host because any other part can contain a password or token. */
function redactUrl(text: string): string {
  const [, scheme = '', rest = ''] = /^(\w+:\/\/)?(.*)$/s.exec(text) ?? []
  return scheme + (rest.includes('@') ? '***' : rest.replace(/[/\\?#].+/s, '/***'))
}

/** Returns the part of a value that a zod issue is about. */
export function getValueAtPath(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (inner, key) =>
      typeof inner === 'object' && inner !== null ? (inner as Record<PropertyKey, unknown>)[key] : undefined,
    value,
  )
}

/** Truncates user input to fit in a one-line message. */
export function shorten(text: string): string {
  return text.length > 120 ? `${text.slice(0, 120)}...` : text
}

function withArticle(type: string): string {
  const word = type === 'record' ? 'object' : type === 'int' ? 'whole number' : type
  return `${/^[aeiou]/.test(word) ? 'an' : 'a'} ${word}`
}

/** Adds `--schema` to a suggested command, unless the schema is the default one. */
export const appendSchemaFlag = (command: string, schema: string): string =>
  schema === databaseSettings.schema.default ? command : `${command} --schema ${schema}`
