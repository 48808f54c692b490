import { tryParseJson } from '../../platform/json.js'
import { isObject } from '../protocol/service-call.js'
import { PatternError } from './errors.js'
import { type Matcher, compileMatcher } from './matchers.js'

/**
 * Compiles an EventBridge event pattern: exact values, prefix, suffix, equals-ignore-case, wildcard, anything-but,
 * numeric, exists, cidr and `$or`. Lists in the event match if one of their elements does.
 *
 * @throws PatternError if EventBridge would reject the pattern.
 * @example
 * const matches = compilePattern('{"detail-type":[{"prefix":"Order"}]}')
 * matches({ 'detail-type': 'OrderCreated' }) // true
 */
export function compilePattern(pattern: string): (event: unknown) => boolean {
  const parsed = tryParseJson(pattern)
  if (parsed === undefined) {
    throw new PatternError('the event pattern is not JSON')
  }

  if (!isObject(parsed)) {
    throw new PatternError('the event pattern is not an object')
  }
  return compileObject(parsed, '')
}

function compileObject(pattern: Readonly<Record<string, unknown>>, path: string): Matcher {
  const fields = Object.entries(pattern)
  if (fields.length === 0) {
    throw new PatternError(`${path === '' ? 'the event pattern' : path} is empty`)
  }

  const tests = fields.map(([name, part]): Matcher => {
    const fieldPath = path === '' ? name : `${path}.${name}`
    if (name === '$or' && Array.isArray(part)) {
      return compileOr(part, fieldPath)
    }
    const test = compileField(part, fieldPath)
    return (value) => test(isObject(value) ? value[name] : undefined)
  })

  const matches: Matcher = (value) =>
    // For an array of objects, a single element must match all fields.
    Array.isArray(value) ? value.some((element) => matches(element)) : tests.every((test) => test(value))
  return matches
}

function compileField(part: unknown, path: string): Matcher {
  if (isObject(part)) {
    return compileObject(part, path)
  }
  if (!Array.isArray(part)) {
    throw new PatternError(`${path} must be an object or an array`)
  }
  if (part.length === 0) {
    throw new PatternError(`${path} is an empty array`)
  }

  const alternatives = part.map((element) => compileMatcher(element, path))
  return (value) => {
    const values: unknown[] = Array.isArray(value)
      ? value.length === 0
        ? [undefined]
        : value
      : [isObject(value) ? undefined : value]
    return values.some((candidate) => alternatives.some((matches) => matches(candidate)))
  }
}

function compileOr(parts: readonly unknown[], path: string): Matcher {
  if (parts.length < 2) {
    throw new PatternError(`${path} must have at least 2 alternatives`)
  }

  const alternatives = parts.map((part) => {
    if (!isObject(part)) {
      throw new PatternError(`${path} must be a list of objects`)
    }
    return compileObject(part, path)
  })
  return (value) => alternatives.some((matches) => matches(value))
}
