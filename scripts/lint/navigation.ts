// Rules for finding a page.
import path from 'node:path/posix'
import { listDocuments, requireTexts, type Problem, type Rule } from './repository.js'

const DECISION_INDEX = 'docs/adr/README.md'

function* decisionsAreIndexed(): Iterable<Problem> {
  const decisions = listDocuments().filter((file) => /^docs\/adr\/\d/.test(file))
  const links = decisions.map((file) => `](${path.basename(file)}`)
  yield* requireTexts(DECISION_INDEX, links)
}

export const navigationRules: readonly Rule[] = [decisionsAreIndexed]
