// Shared helpers for lint rules: listing files, parsing Markdown and reporting problems.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'

export interface Problem {
  readonly file: string
  readonly line: number
  readonly message: string
}

export type Rule = () => Iterable<Problem>

/** A piece of a file, and the line on which it begins. */
export interface Excerpt {
  readonly text: string
  readonly line: number
}

/**
 * Lists the files that Git tracks or would track, relative to the root, which is the working directory. Don't call it
 * while loading this module. A unit test imports the module, and `npm test` must work in a source archive.
 */
export function listFiles(): string[] {
  const output = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard']).toString()
  return output.split('\0').filter((file) => existsSync(file))
}

export const listDocuments = (): string[] => listFiles().filter((file) => file.endsWith('.md'))

export const read = (file: string): string => readFileSync(file, 'utf8')

export const getLineNumber = (text: string, index: number): number =>
  text.slice(0, Math.max(index, 0)).split('\n').length

/** Returns the first group of each match of a global pattern, or the whole match if it has no group. */
export function find(text: string, pattern: RegExp): Excerpt[] {
  return [...text.matchAll(pattern)].map((match) => ({
    text: match[1] ?? match[0],
    line: getLineNumber(text, match.index),
  }))
}

const toBlankLines = (text: string): string => text.replace(/[^\n]/g, '')

/** Returns a page with its code blocks replaced by blank lines to preserve line numbers. */
export const readProse = (document: string): string => read(document).replace(/^ *```[^]*?^ *```$/gm, toBlankLines)

export const findCodeSpans = (document: string): Excerpt[] => find(readProse(document), /`([^`\n]+)`/g)

export const findHeadings = (document: string): Excerpt[] => find(readProse(document), /^## (.+)$/gm)

/** Derives the anchors from the headings, as GitHub does. */
export function listAnchors(document: string): string[] {
  const slugCounts = new Map<string, number>()
  return find(readProse(document), /^#{1,6} +(.+?) *$/gm).map(({ text }) => {
    const slug = text
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replace(/\s/g, '-')

    const count = slugCounts.get(slug) ?? 0
    slugCounts.set(slug, count + 1)
    return count === 0 ? slug : `${slug}-${count}`
  })
}

/**
 * Returns the section under a level 2 heading, padded with blank lines to preserve line numbers. Returns an empty
 * string if the heading doesn't exist.
 */
export function readSection(document: string, heading: string): string {
  const parts = read(document).split(/^(?=## )/m)
  const index = parts.findIndex((part) => part.startsWith(`## ${heading}\n`))
  return index === -1 ? '' : toBlankLines(parts.slice(0, index).join('')) + (parts[index] ?? '')
}

/** Reports each missing text at the heading of the section that should contain it. */
export function* requireTexts(file: string, texts: readonly string[], heading?: string): Iterable<Problem> {
  const content = heading === undefined ? read(file) : readSection(file, heading)
  const location = heading === undefined ? 'the page' : `the section "${heading}"`
  for (const text of texts.filter((requiredText) => !content.includes(requiredText))) {
    yield {
      file,
      line: getLineNumber(content, content.search(/\S/)),
      message: `${location} must contain ${JSON.stringify(text)}`,
    }
  }
}

/** Reports the first place where the excerpts of a file differ from the expected texts. */
export function* requireSequence(
  file: string,
  excerpts: readonly Excerpt[],
  expected: readonly string[],
): Iterable<Problem> {
  const formatText = (text: string | undefined): string => (text === undefined ? 'nothing more' : JSON.stringify(text))
  for (let index = 0; index < Math.max(excerpts.length, expected.length); index++) {
    if (excerpts[index]?.text === expected[index]) {
      continue
    }

    const line = (excerpts[index] ?? excerpts.at(-1))?.line ?? 1
    yield { file, line, message: `expected ${formatText(expected[index])}, found ${formatText(excerpts[index]?.text)}` }
    return
  }
}
