import type { z } from 'zod'
import { ConfigurationError } from '../core/model/errors.js'
import { databaseSettings } from './settings.js'

/** @throws ConfigurationError saying, after the property's name, what is wrong with it and what to write. */
export function refuse(property: string, problem: string): never {
  throw new ConfigurationError(property, `${property} ${problem}`)
}

/** Turns a zod issue into a phrase such as "must be at least 1". */
export function whatItMustBe(issue: z.core.$ZodIssue): string {
  if (issue.message.startsWith('must ')) return issue.message
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${withArticle(issue.expected)}`
    case 'invalid_value':
      return `must be one of ${issue.values.map((allowed) => show(allowed)).join(', ')}`
    case 'too_small':
      return issue.origin === 'string' ? `must have at least ${issue.minimum} characters` : `must be at least ${issue.minimum}`
    case 'too_big':
      return issue.origin === 'string' ? `must have at most ${issue.maximum} characters` : `must be at most ${issue.maximum}`
    case 'invalid_format':
      return `must be a valid ${issue.format}`
    case 'custom':
    case 'invalid_element':
    case 'invalid_key':
    case 'invalid_union':
    case 'not_multiple_of':
    case 'unrecognized_keys':
      return `is wrong: ${issue.message}`
  }
}

/** A value as a message shows it: JSON, at most 120 characters; of an object with a class of its own that name. */
export function show(value: unknown): string {
  if (value === undefined) return 'nothing'
  if (typeof value === 'function') return 'a function'
  if (typeof value === 'number') return String(value)
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    const prototype = Object.getPrototypeOf(value) as object | null
    if (prototype !== null && prototype !== Object.prototype) return `a ${prototype.constructor.name}`
  }
  return shorten(redactJson(JSON.stringify(value)))
}

/** Keeps only the scheme and the host of what may be a URL, because every other part can hold a password or a token. */
export function redactUrl(text: string): string {
  const [, scheme = '', rest = ''] = /^(\w+:\/\/)?(.*)$/s.exec(text) ?? []
  return scheme + (rest.includes('@') ? '***' : rest.replace(/[/\\?#].+/s, '/***'))
}

/** Redacts each `url` property, and each URL with a user, in JSON text that need not be valid. */
export function redactJson(text: string): string {
  return text.replaceAll(/(?<="url":\s*")[^"]*|(?<=")\w+:\/\/[^"@]*@[^"]*/g, redactUrl)
}

/** Cuts a user's text to a length that fits into a one-line message. */
export function shorten(text: string): string {
  return text.length > 120 ? `${text.slice(0, 120)}...` : text
}

function withArticle(type: string): string {
  const word = type === 'record' ? 'object' : type === 'int' ? 'whole number' : type
  return `${/^[aeiou]/.test(word) ? 'an' : 'a'} ${word}`
}

/** Adds `--schema` to a suggested command, unless the schema is the default one. */
export const inSchema = (command: string, schema: string): string =>
  schema === databaseSettings.schema.default ? command : `${command} --schema ${schema}`
