/** The flags of England, Scotland and Wales. They consist of tag characters, which are invisible anywhere else. */
const REGIONAL_FLAGS = ['gbeng', 'gbsct', 'gbwls'].map(
  (region) =>
    `\u{1f3f4}${region.replace(/./g, (letter) => String.fromCodePoint(0xe0000 + letter.charCodeAt(0)))}\u{e007f}`,
)
const IN_FLAG = `(?=${REGIONAL_FLAGS.join('|')})\\u{1f3f4}[\\u{e0061}-\\u{e007f}]{1,6}`

/**
 * Control, bidirectional and invisible characters, except those in flags and the two joiners that emoji and some
 * writing systems require.
 */
const HIDDEN_CHARACTERS = new RegExp(String.raw`[\p{Cc}\p{Cf}\p{Zl}\p{Zp}](?<!\p{Join_Control}|${IN_FLAG})`, 'gu')
const whitespaceEscapes: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Applies JSON-style escapes to characters that are invisible or could move the cursor or reorder text. */
export function printable(text: string): string {
  return text.replace(HIDDEN_CHARACTERS, (character) => whitespaceEscapes[character] ?? unicodeEscape(character))
}

/** Like `printable`, but preserves the value and layout of JSON text. */
export function printableJson(json: string): string {
  return json
    .replace(/\r\n?/g, '\n')
    .replace(HIDDEN_CHARACTERS, (character) => (character in whitespaceEscapes ? character : unicodeEscape(character)))
}

/** Quotes a value as a single shell argument. Hidden characters use the `$'\x1b'` syntax from bash and zsh. */
export function shellQuote(value: string): string {
  if (value === '') {
    return '""'
  }
  if (/^[\w.:/@%+-]+$/.test(value)) {
    return value
  }

  // Keep backslashes outside the quotes because fish treats them as escapes even in single quotes.
  const inner = value
    .replace(/['\\]/g, (character) => `'\\${character}'`)
    .replace(HIDDEN_CHARACTERS, (character) => `'$'${byteEscapes(character)}''`)
  return `'${inner}'`
}

function unicodeEscape(character: string): string {
  return character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

function byteEscapes(character: string): string {
  return Array.from(new TextEncoder().encode(character), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('')
}
