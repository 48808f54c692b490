// Checks that the pages and sections named outside the manual exist: in messages, alarms, TSDoc and tests.
import { existsSync } from 'node:fs'
import path from 'node:path/posix'
import { findCodeBlocks } from '../../test/support/manual/code-blocks.js'
import { listFiles, find, getLineNumber, listAnchors, read, readProse, type Problem, type Rule } from './repository.js'

const PAGE = String.raw`(?<page>docs/[\w/-]+\.md)`
const ANCHOR = String.raw`(?:#(?<anchor>[\w-]+))?`
/** A comment can wrap between two words. */
const SPACE = String.raw`\s+(?:(?:\*|//|#|--) +)?`

const CITATIONS = [
  // A path, unless it's in a URL or follows a commit in `git show`.
  new RegExp(String.raw`(?<![\w:/-])(?:\.\./)*${PAGE}${ANCHOR}`, 'g'),
  new RegExp(String.raw`"(?<heading>[^"\n]+)"${SPACE}in${SPACE}${PAGE}`, 'g'),
  new RegExp(String.raw`${PAGE}, section \\?"(?<heading>[^"\\\n]+)`, 'g'),
  // The description of a setting or log message, which is copied to a generated page in docs/reference.
  new RegExp(String.raw`\]\((?<link>[\w./-]+\.md)${ANCHOR}\)`, 'g'),
]

const listHeadings = (page: string): string[] => find(readProse(page), /^#+ (.+)$/gm).map(({ text }) => text)

/** Returns the citations in `text` of pages, anchors and headings that don't exist. */
export function* validateCitations(file: string, text: string): Iterable<Problem> {
  for (const match of CITATIONS.flatMap((pattern) => [...text.matchAll(pattern)])) {
    const { link = '', page = path.join('docs/reference', link), anchor, heading } = match.groups ?? {}
    const line = getLineNumber(text, match.index)

    if (!existsSync(page)) {
      yield { file, line, message: `${page} does not exist` }
    } else if (anchor !== undefined && !listAnchors(page).includes(anchor)) {
      yield { file, line, message: `${page} has no heading for #${anchor}` }
    } else if (heading !== undefined && !listHeadings(page).includes(heading)) {
      yield { file, line, message: `${page} has no heading "${heading}"` }
    }
  }
}

/** Returns the text between a heading, such as `## Deploy`, and the next one. */
function findSection(page: string, heading: string): string | undefined {
  return `\n${read(page)}`.split(`\n${heading}\n`)[1]?.split(/^##+ /m)[0]
}

/**
 * Returns the sections and code blocks that a test names but that don't exist. A test can keep a page's path in a
 * constant, so a heading can be on any page that the test names.
 */
export function* validateTestedSections(file: string, text: string): Iterable<Problem> {
  const sectionNames = /(['"])((?:start|guide|operate|reference)\/[\w-]+\.md)#(.+?)\1/g
  for (const { 2: name, 3: heading = '', index } of text.matchAll(sectionNames)) {
    const page = `docs/${name}`
    if (!existsSync(page) || !listHeadings(page).includes(heading)) {
      yield { file, line: getLineNumber(text, index), message: `${page} has no heading "${heading}"` }
    }
  }

  const paths = find(text, /(?<=['/])(docs\/[\w/-]+\.md|(?<=')README\.md)'/g).map((match) => match.text)
  const pages = [...new Set(paths)].filter((page) => existsSync(page))
  if (pages.length === 0) {
    return
  }

  const headings = /(['"])(#{1,4} [\w`][^\n]*?)\1(?:,\s+'(\w+)')?/g
  for (const { 2: heading = '', 3: language, index } of text.matchAll(headings)) {
    const line = getLineNumber(text, index)
    const sections = pages.flatMap((page) => findSection(page, heading) ?? [])

    if (sections.length === 0) {
      yield { file, line, message: `"${heading}" isn't in ${pages.join(' or ')}` }
    } else if (language !== undefined && !sections.some((section) => findCodeBlocks(section, language).length > 0)) {
      yield { file, line, message: `"${heading}" in ${pages.join(' or ')} has no ${language} block` }
    }
  }
}

/** Pages have their own rules. The test of these rules cites missing pages on purpose. */
const listSources = (folders: RegExp): string[] =>
  listFiles().filter((file) => folders.test(file) && !/\.(md|png|gz|zip)$|page-citations/.test(file))

function* citedPagesExist(): Iterable<Problem> {
  for (const file of listSources(/^(src|lib|lambdas|bin|deploy|examples|bench|test)\//)) {
    yield* validateCitations(file, read(file))
  }
}

/** Some of these tests run only nightly, long after the edit that would break them. */
function* testedSectionsExist(): Iterable<Problem> {
  for (const file of listSources(/^test\/.*\.ts$/)) {
    yield* validateTestedSections(file, read(file))
  }
}

export const pageCitationRules: readonly Rule[] = [citedPagesExist, testedSectionsExist]
