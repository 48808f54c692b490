import { ConfigurationError } from '../../core/model/errors.js'

/** Likely guesses that are more than one typo away from the option's name. */
const GUESSES: Readonly<Record<string, RegExp>> = {
  schema: /^(outbox)?schema(name)?$/,
  defaultHeaders: /^getdefaultheaders$/,
  maxAttempts: /^(attempts|(max)?(re)?tries)$/,
  onDuplicate: /^(if|on|throwon|skipon|skip)duplicate(s|key)?$/,
}
/** Names such as `$schema` and `scheme` look like typos, but they're common in shared configuration objects. */
const UNRELATED_NAMES = /^[$_]|^schem(e|as)$/i

/**
 * Rejects names that resemble an option that isn't specified. Other names are allowed because callers pass shared
 * configuration objects and request contexts.
 */
export function checkOptionNames(options: unknown, knownNames: readonly string[]): void {
  if (typeof options !== 'object' || options === null) {
    throw new ConfigurationError('options', `options must be an object: { ${knownNames.join(', ')} }`)
  }

  for (const name of Object.keys(options)) {
    const intendedName = knownNames.find((knownName) => resembles(name, knownName) && !(knownName in options))
    if (intendedName !== undefined) {
      throw new ConfigurationError(name, `unknown option "${name}". Did you mean ${intendedName}?`)
    }
  }
}

function resembles(name: string, knownName: string): boolean {
  const letters = name.replace(/[-_]/g, '').toLowerCase()
  if (UNRELATED_NAMES.test(name)) {
    return false
  }
  return GUESSES[knownName]?.test(letters) === true || isWithinOneTypo(letters, knownName.toLowerCase())
}

/** A typo adds, omits or replaces a letter, or swaps two. A library for this would enlarge every service's bundle. */
function isWithinOneTypo(actual: string, expected: string): boolean {
  if (actual !== '' && actual[0] === expected[0]) {
    return isWithinOneTypo(actual.slice(1), expected.slice(1))
  }

  const rest = expected.slice(1)
  const swapped = expected.replace(/(.)(.)/, '$2$1')
  return [expected, rest].includes(actual.slice(1)) || [rest, swapped].includes(actual)
}
