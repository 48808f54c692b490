import { ConfigurationError } from '../../core/model/errors.js'

/** Likely guesses that are more than one typo away from the option's name. */
const GUESSES: Readonly<Record<string, RegExp>> = {
  schema: /^(outbox)?schema(name)?$/,
  defaultHeaders: /^getdefaultheaders$/,
  maxAttempts: /^(attempts|(max)?(re)?tries)$/,
  storeErrorMessages: /^(store|record|save)(error|failure)?messages?$|^storeerrors?$/,
  onDuplicate: /^(if|on|throwon|skipon|skip)duplicate(s|key)?$/,
}
/** Names such as `$schema` and `scheme` look like typos, but they're common in shared configuration objects. */
const UNRELATED_NAMES = /^[$_]|^schem(e|as)$/i

/**
 * Rejects misspelled options. The messages omit values, which could be secrets.
 *
 * @param strictOwner The function or option that takes the options, if it rejects every unknown name with a value.
 * Otherwise, only names that resemble a missing option are rejected, because services pass shared configuration objects
 * and request contexts.
 */
export function checkOptionNames(options: unknown, knownNames: readonly string[], strictOwner?: string): void {
  if (typeof options !== 'object' || options === null) {
    const subject = strictOwner === undefined ? 'options' : `the options of ${strictOwner}`
    throw new ConfigurationError('options', `${subject} must be an object: { ${knownNames.join(', ')} }`)
  }

  for (const name of Object.keys(options).filter((key) => !knownNames.includes(key))) {
    const intendedName = knownNames.find((knownName) => resembles(name, knownName) && !(knownName in options))
    const isRejected = strictOwner === undefined ? intendedName !== undefined : Reflect.get(options, name) !== undefined
    if (!isRejected) {
      continue
    }

    const problem =
      strictOwner === undefined ? `unknown option "${name}"` : `${name} is not a valid option of ${strictOwner}`
    const fix =
      intendedName === undefined
        ? `Remove it. Valid options: ${knownNames.join(', ')}`
        : `Did you mean ${intendedName}?`
    throw new ConfigurationError(name, `${problem}. ${fix}`)
  }
}

const toLetters = (name: string): string => name.replace(/[-_]/g, '').toLowerCase()

function resembles(name: string, knownName: string): boolean {
  const letters = toLetters(name)
  if (UNRELATED_NAMES.test(name)) {
    return false
  }
  return GUESSES[knownName]?.test(letters) === true || isWithinOneTypo(letters, toLetters(knownName))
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
