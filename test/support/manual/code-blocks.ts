// Finds the fenced code blocks in Markdown.
import { readFileSync } from 'node:fs'

export interface CodeBlock {
  /** The whole block, including its fences. */
  readonly text: string
  /** The words after the opening fence, such as `ts file=src/orders.ts`. */
  readonly info: string
  readonly language: string
  /** The name in an `<!-- example: NAME -->` comment above the block. */
  readonly example: string | undefined
  readonly code: string
  /** The code's offsets in the Markdown. */
  readonly start: number
  readonly end: number
}

const BLOCK = /^ *```((\w*).*)\n([^]*?)^ *```$/dgm

export function parseCodeBlocks(markdown: string): CodeBlock[] {
  return [...markdown.matchAll(BLOCK)].map((match) => {
    const [text, info = '', language = '', code = ''] = match
    const [start, end] = match.indices![3]!
    const example = /<!-- example: (.*) -->\s+$/.exec(markdown.slice(0, match.index))?.[1]
    return { text, info, language, example, code, start, end }
  })
}

/** Returns the code in every block, or only in the blocks in `language`. */
export const findCodeBlocks = (markdown: string, language?: string): string[] =>
  parseCodeBlocks(markdown)
    .filter((block) => language === undefined || block.language === language)
    .map(({ code }) => code)

export const readCodeBlocks = (file: string, language: string): string[] =>
  findCodeBlocks(readFileSync(file, 'utf8'), language)

/** Returns the code below `<!-- example: NAME -->` without its final line break. */
export function getExample(markdown: string, name: string): string {
  const block = parseCodeBlocks(markdown).find(({ example }) => example === name)
  if (block === undefined) {
    throw new Error(`the page has no example "${name}"`)
  }
  return block.code.slice(0, -1)
}

/** Replaces the code blocks with spaces so that offsets are preserved. */
export const withoutBlocks = (markdown: string): string =>
  markdown.replaceAll(BLOCK, (block) => ' '.repeat(block.length))
