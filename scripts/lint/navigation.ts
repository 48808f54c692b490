// Rules for finding a page. The manual's index is short, so most pages are linked from the page where they're needed.
import path from 'node:path/posix'
import { findDistantPages, INDEX } from './distant-pages.js'
import { documents, files, readProse, requireTexts, type Problem, type Rule } from './repository.js'

const DECISION_INDEX = 'docs/adr/README.md'

const isDecision = (file: string): boolean => /^docs\/adr\/\d/.test(file)

function* pagesAreNearTheIndex(): Iterable<Problem> {
  const pages = files.filter((file) => /^docs\/.*\.(md|sql)$/.test(file) && !isDecision(file))
  // Another rule reports links to missing pages.
  const readPage = (page: string): string => (documents.includes(page) ? readProse(page) : '')

  for (const file of findDistantPages(pages, readPage)) {
    const problem = `this page isn't within two clicks of ${INDEX}`
    yield { file, line: 1, message: `${problem}. Link to it from a page that the index lists` }
  }
}

function* decisionsAreIndexed(): Iterable<Problem> {
  const links = documents.filter(isDecision).map((file) => `](${path.basename(file)}`)
  yield* requireTexts(DECISION_INDEX, links)
}

export const navigationRules: readonly Rule[] = [pagesAreNearTheIndex, decisionsAreIndexed]
