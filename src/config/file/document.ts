import { z } from 'zod'
import { ConfigurationError } from '../../core/model/errors.js'
import { show } from '../problem.js'
import { printParseErrorCode, visit } from './bundled-packages.js'

/** The maximum nesting of objects and lists. A valid configuration needs five levels. */
export const MAX_DEPTH = 32
/** The maximum number of values, which bounds the time that validation takes. */
export const MAX_VALUES = 50_000

const syntaxProblems: Partial<Record<ReturnType<typeof printParseErrorCode>, string>> = {
  PropertyNameExpected: 'expected a property name in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected ":"',
  CommaExpected: 'expected "," before this position',
  CloseBraceExpected: 'expected "}"',
  CloseBracketExpected: 'expected "]"',
  EndOfFileExpected: 'expected the end of the file',
  InvalidNumberFormat: 'the number is invalid',
  UnexpectedEndOfNumber: 'the number is incomplete',
  UnexpectedEndOfComment: 'the comment has no closing "*/"',
  UnexpectedEndOfString: 'the string has no closing quote on this line',
  InvalidUnicode: '\\u must be followed by four hexadecimal digits',
  InvalidEscapeCharacter: 'the string has an invalid escape; write a backslash as \\\\',
  InvalidCharacter: 'the string has a control character; write a tab as \\t',
}

type Key = string | number

/** A value in the file. The offset of a property is that of its name. */
interface Node {
  readonly offset: number
  readonly members: Map<Key, Node>
  value?: unknown
}

const createNode = (offset: number): Node => ({ offset, members: new Map() })

/** A parsed JSON file that tracks property locations. Comments and trailing commas are allowed. */
export class ConfigDocument {
  readonly value: unknown
  readonly #root: Node

  /** @throws ConfigurationError with the line and column of the first syntax error or repeated key. */
  constructor(
    private readonly file: string,
    private readonly text: string,
  ) {
    this.#root = parse(text, (offset, problem) => {
      throw new ConfigurationError('config', `${this.locate(offset)}: ${problem}`)
    })
    this.value = this.#root.value
  }

  /** Returns the offset of a setting such as `routes[2].to`, or of its nearest parent if the file does not have it. */
  offsetOf(setting: string): number {
    const leadsToSetting = (path: readonly Key[]): boolean =>
      // A name such as my-queue can appear in either bracket or dot notation.
      [z.core.toDotPath(path), path.join('.')].some(
        (name) => setting.startsWith(name) && /^($|[.[])/.test(setting.slice(name.length)),
      )

    const search = (node: Node, path: readonly Key[]): number => {
      // Both "a" and "a.b" match destinations.a.b.url, so prefer the longer name.
      const match = [...node.members]
        .filter(([key]) => leadsToSetting([...path, key]))
        .toSorted(([a], [b]) => String(a).length - String(b).length)
        .at(-1)
      return match === undefined ? node.offset : search(match[1], [...path, match[0]])
    }

    return search(this.#root, [])
  }

  /** Formats an offset as `file:line:column`, which editors and terminals turn into a link. */
  locate(offset: number): string {
    const lines = this.text.slice(0, offset).split(/\r\n|\r|\n/)
    return `${this.file}:${lines.length}:${(lines.at(-1) ?? '').length + 1}`
  }
}

/** Checks the limits while parsing so that deep nesting can't overflow the stack. */
function parse(text: string, fail: (offset: number, problem: string) => never): Node {
  const document = createNode(0)
  // The objects and lists that are still open, starting with a list that holds the root.
  const parents = [document]
  let property: Node | undefined
  let valueCount = 0

  const addMember = (key: Key, offset: number): Node => {
    const { members } = parents.at(-1) ?? document
    if (members.has(key)) {
      fail(offset, `the key ${show(key)} is repeated. Merge the two values, or remove or rename one`)
    }

    const member = createNode(offset)
    members.set(key, member)
    return member
  }

  const addValue = (offset: number): Node => {
    if (++valueCount > MAX_VALUES) {
      fail(offset, `the file exceeds the limit of ${MAX_VALUES} values`)
    }

    const node = property ?? addMember(parents.at(-1)?.members.size ?? 0, offset)
    property = undefined
    return node
  }

  const open = (offset: number): void => {
    if (parents.push(addValue(offset)) > MAX_DEPTH + 1) {
      fail(offset, `the file is nested deeper than the limit of ${MAX_DEPTH} levels`)
    }
  }

  const close = (toValue: (entries: [Key, unknown][]) => unknown): void => {
    const node = parents.pop() ?? document
    node.value = toValue([...node.members].map(([key, { value }]) => [key, value]))
  }

  // Invalid bytes do no harm in a comment. In a pattern or a name they would silently change its meaning.
  const checkEncoding = (offset: number, length: number): void => {
    if (text.slice(offset, offset + length).includes('\uFFFD')) {
      fail(offset, 'this string has bytes that are not UTF-8, or the character U+FFFD. Save the file as UTF-8')
    }
  }

  visit(
    text,
    {
      onObjectBegin: open,
      onArrayBegin: open,
      onObjectEnd: () => close(Object.fromEntries),
      onArrayEnd: () => close((entries) => entries.map(([, value]) => value)),
      onObjectProperty: (key, offset, length) => {
        checkEncoding(offset, length)
        property = addMember(key, offset)
      },
      onLiteralValue: (value: unknown, offset, length) => {
        checkEncoding(offset, length)
        addValue(offset).value = value
      },
      onError: (code, offset) => {
        const problem = syntaxProblems[printParseErrorCode(code)] ?? describeUnexpected(text.codePointAt(offset) ?? 0)
        fail(offset, `the file is not valid JSON (${problem})`)
      },
    },
    { allowTrailingComma: true },
  )
  return document.members.get(0) ?? document
}

/** Reports only one character because the following text could be a secret. */
function describeUnexpected(codePoint: number): string {
  const character = String.fromCodePoint(codePoint)
  const name = /[!-~]/.test(character) ? show(character) : `U+${codePoint.toString(16).toUpperCase().padStart(4, '0')}`
  if (codePoint === 0 || codePoint === 0xfffd) {
    return `unexpected ${name}; save the file as UTF-8 text`
  }
  if (/[\p{Z}\p{C}]/u.test(character)) {
    return `unexpected ${name}; remove this invisible character`
  }
  return `unexpected ${name}; names and strings need straight double quotes, and comments begin with //`
}
