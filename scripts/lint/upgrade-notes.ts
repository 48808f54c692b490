// Rules for the upgrade notes, whose readers stop at the first row that their own release already includes.
import { find, read, type Problem, type Rule } from './repository.js'

const NOTES = 'docs/reference/upgrade-earlier-releases.md'

function* rowsStartWithTheNewestRelease(): Iterable<Problem> {
  // The changelog starts with the newest release, which may be the next one.
  const releases = find(read('CHANGELOG.md'), /^## (\S+)/gm).map(({ text }) => text)

  let previousPosition = 0
  for (const { text: release, line } of find(read(NOTES), /^\| (Before|\d\S*) \|/gm)) {
    if (release === 'Before') {
      previousPosition = 0
      continue
    }

    const position = releases.indexOf(release)
    if (position === -1) {
      yield { file: NOTES, line, message: `CHANGELOG.md has no heading for ${release}` }
    } else if (position < previousPosition) {
      yield { file: NOTES, line, message: `this row for ${release} is below an older release's row, so move it up` }
    } else {
      previousPosition = position
    }
  }
}

export const upgradeNoteRules: readonly Rule[] = [rowsStartWithTheNewestRelease]
