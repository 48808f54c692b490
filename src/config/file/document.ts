import { type Node, parseTree, printParseErrorCode, visit } from './jsonc-package.js'
import { z } from 'zod'
import { ConfigurationError } from '../../core/model/errors.js'
import { show } from '../problem.js'
import type { FileText } from './text.js'

/** The maximum nesting of objects and lists. A valid configuration needs five levels. */
export const MAX_DEPTH = 32
/** The maximum number of values, which bounds the time that validation takes. */
export const MAX_VALUES = 50_000

const options = { allowTrailingComma: true }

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

/** A parsed JSON file that tracks property locations. Comments and trailing commas are allowed. */
export class ConfigDocument {
  readonly value: unknown
  readonly #root: Node | undefined

  /** @throws ConfigurationError with the line and column of the first syntax error or repeated key. */
  constructor(
    private readonly file: string,
    private readonly source: FileText,
  ) {
    this.#checkSyntax()
    this.#root = parseTree(source.text, [], options)
    this.value = this.#toValue(this.#root)
  }

  /** Returns the offset of a setting such as `routes[2].to`, or of its nearest parent if the file does not have it. */
  offsetOf(setting: string): number {
    const leadsToSetting = (path: readonly (string | number)[]): boolean =>
      // A name such as my-queue can appear in either bracket or dot notation.
      [z.core.toDotPath(path), path.join('.')].some(
        (name) => setting.startsWith(name) && /^($|[.[])/.test(setting.slice(name.length)),
      )

    const search = (node: Node | undefined, path: readonly (string | number)[], offset: number): number => {
      // Both "a" and "a.b" match destinations.a.b.url, so prefer the longer name.
      const member = listMembers(node)
        .filter(({ key }) => leadsToSetting([...path, key]))
        .toSorted((a, b) => String(a.key).length - String(b.key).length)
        .at(-1)
      return member === undefined ? offset : search(member.value, [...path, member.key], member.offset)
    }

    return search(this.#root, [], this.#root?.offset ?? 0)
  }

  /** Formats an offset as `file:line:column`, which editors and terminals turn into a link. */
  locate(offset: number): string {
    const lines = this.source.text.slice(0, offset).split(/\r\n|\r|\n/)
    return `${this.file}:${lines.length}:${(lines.at(-1) ?? '').length + 1}`
  }

  /** Checks the syntax and size limits before building the tree so that deep nesting can't overflow the stack. */
  #checkSyntax(): void {
    const { text, hasInvalidBytes } = this.source
    const throwErrorAt = (offset: number, problem: string): never => {
      throw new ConfigurationError('config', `${this.locate(offset)}: ${problem}`)
    }

    let [depth, valueCount] = [0, 0]
    const countValue = (offset: number): void => {
      if (++valueCount > MAX_VALUES) {
        throwErrorAt(offset, `the file exceeds the limit of ${MAX_VALUES} values`)
      }
    }
    const enter = (offset: number): void => {
      countValue(offset)
      if (++depth > MAX_DEPTH) {
        throwErrorAt(offset, `the file is nested deeper than the limit of ${MAX_DEPTH} levels`)
      }
    }
    const leave = (): void => {
      depth--
    }

    // Invalid bytes do no harm in a comment. In a pattern or a name they would silently change its meaning.
    const checkEncoding = (value: unknown, offset: number): void => {
      if (hasInvalidBytes && typeof value === 'string' && value.includes('\uFFFD')) {
        throwErrorAt(offset, 'this string is neither UTF-8 nor UTF-16. Save the file as UTF-8')
      }
    }

    visit(
      text,
      {
        onObjectBegin: enter,
        onArrayBegin: enter,
        onObjectEnd: leave,
        onArrayEnd: leave,
        onObjectProperty: checkEncoding,
        onLiteralValue: (value: unknown, offset) => {
          countValue(offset)
          checkEncoding(value, offset)
        },
        onError: (code, offset) => {
          const problem = syntaxProblems[printParseErrorCode(code)] ?? describeUnexpected(text.codePointAt(offset) ?? 0)
          throwErrorAt(offset, `the file is not valid JSON (${problem})`)
        },
      },
      options,
    )
  }

  #toValue(node: Node | undefined): unknown {
    if (node?.type === 'array') {
      return listMembers(node).map(({ value }) => this.#toValue(value))
    }
    if (node?.type !== 'object') {
      return node?.value
    }

    const entries = new Map<string | number, unknown>()
    for (const { key, value, offset } of listMembers(node)) {
      if (entries.has(key)) {
        const problem = `the key ${show(key)} is repeated. Merge the two values, or remove or rename one`
        throw new ConfigurationError('config', `${this.locate(offset)}: ${problem}`)
      }
      entries.set(key, this.#toValue(value))
    }
    return Object.fromEntries(entries)
  }
}

/** A property of an object, or an item of a list. */
interface Member {
  readonly key: string | number
  readonly value: Node | undefined
  readonly offset: number
}

function listMembers(node: Node | undefined): readonly Member[] {
  return (node?.children ?? []).map((child, index) =>
    child.type === 'property'
      ? { key: String(child.children?.[0]?.value), value: child.children?.[1], offset: child.offset }
      : { key: index, value: child, offset: child.offset },
  )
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
