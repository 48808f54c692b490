import { randomInt } from 'node:crypto'
import { parseJsonObject } from '../platform/json.js'

/** A database user's secret is a JSON object with at least these fields. */
export interface Login {
  readonly username: string
  readonly password: string
}

/** Returns undefined for invalid text instead of throwing because a parse error would quote the secret. */
export function parseLogin(text: string): Login | undefined {
  const { username, password } = parseJsonObject(text) ?? {}
  return typeof username === 'string' && username !== '' && typeof password === 'string'
    ? { username, password }
    : undefined
}

/**
 * MySQL's password validation requires all of these classes. The characters don't need escaping in SQL, URLs or shells.
 */
const CLASSES = ['ABCDEFGHIJKLMNOPQRSTUVWXYZ', 'abcdefghijklmnopqrstuvwxyz', '0123456789', '_.']
const ALPHABET = CLASSES.join('')
const MIN_OF_EACH_CLASS = 2
/** This length gives more than 230 bits of entropy. */
const PASSWORD_CHARACTERS = 40

/**
 * Generates a 40-character password with at least two each of uppercase letters, lowercase letters, digits and symbols.
 */
export function generatePassword(): string {
  for (;;) {
    const characters = Array.from({ length: PASSWORD_CHARACTERS }, () => ALPHABET.charAt(randomInt(ALPHABET.length)))
    const countInClass = (members: string): number =>
      characters.filter((character) => members.includes(character)).length
    if (CLASSES.every((members) => countInClass(members) >= MIN_OF_EACH_CLASS)) {
      return characters.join('')
    }
  }
}

/** Returns whether a password is printable ASCII, which lets us compute its SCRAM verifier without SASLprep. */
export function isPlainPassword(password: string): boolean {
  return /^[\x20-\x7e]+$/.test(password)
}
