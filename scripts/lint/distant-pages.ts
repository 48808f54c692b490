// Follows the manual's links. Don't import repository.ts here. It needs Git, and `npm test` must pass without a clone.
import path from 'node:path/posix'

export const INDEX = 'docs/README.md'

const RELATIVE_LINK = /\]\((?![a-z]+:)([^)\s#]+)[^)\s]*\)/g

/** Returns the pages that a reader can't reach from the index with one or two clicks. */
export function findDistantPages(pages: readonly string[], readPage: (page: string) => string): string[] {
  const listLinkedFiles = (page: string): string[] =>
    [...readPage(page).matchAll(RELATIVE_LINK)].map(([, target = '']) => path.join(path.dirname(page), target))

  const afterOneClick = listLinkedFiles(INDEX)
  const afterTwoClicks = afterOneClick.filter((file) => file.endsWith('.md')).flatMap(listLinkedFiles)
  const nearFiles = new Set([INDEX, ...afterOneClick, ...afterTwoClicks])
  return pages.filter((page) => !nearFiles.has(page))
}
