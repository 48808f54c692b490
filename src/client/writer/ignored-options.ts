// Ignored options cause a warning instead of an error so that existing programs that pass them keep working.
import { emitWarning } from '../../core/model/node-process.js'

/** Likely guesses that are more than one typo away from the option's name. */
const GUESSES: Readonly<Record<string, RegExp>> = {
  schema: /^(outbox)?schema(name)?$/,
  defaultHeaders: /^getdefaultheaders$/,
  onDuplicate: /^(if|on|throwon)duplicate(s|key)?$/,
}
/** Names such as `$schema` and `scheme` look like typos, but they're common in shared configuration objects. */
const UNRELATED_NAMES = /^[$_]|^schem(e|as)$/i

const emittedMessages = new Set<string>()

/** The message must not include an option's value, which could be a secret. */
export function warnOnce(message: string): void {
  if (!emittedMessages.has(message)) {
    emittedMessages.add(message)
    emitWarning(message, 'OutboxWarning')
  }
}

export function warnAboutStringArgument(functionName: string, knownNames: readonly string[]): void {
  warnOnce(`${functionName} ignores a string argument. Supported options: { ${knownNames.join(', ')} }`)
}

/**
 * Warns about names that resemble an option that isn't specified. Other names are allowed because callers pass shared
 * configuration objects and request contexts.
 */
export function warnIfMisspelled(functionName: string, options: unknown, knownNames: readonly string[]): void {
  if (typeof options !== 'object' || options === null) {
    return
  }

  try {
    for (const name of Object.keys(options)) {
      const intendedName = knownNames.find((knownName) => resembles(name, knownName) && !(knownName in options))
      if (intendedName !== undefined) {
        warnOnce(`${functionName} ignores the unknown option "${name}". Did you mean ${intendedName}?`)
      }
    }
  } catch {
    // Don't fail the call just because a proxy can't list its keys.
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
