import { describe, expect, it } from 'vitest'
import { findDistantPages } from '../../scripts/lint/distant-pages.js'

const TARGET = 'docs/reference/target.md'

function findInManual(texts: Record<string, string>) {
  return findDistantPages(['docs/README.md', TARGET], (page) => texts[page] ?? '')
}

describe("the linter's search for pages that are far from the index", () => {
  it.each([
    ['the index', { 'docs/README.md': '[Target](reference/target.md)' }],
    [
      'a page in the index',
      { 'docs/README.md': '[First](guide/first.md)', 'docs/guide/first.md': '[Target](../reference/target.md)' },
    ],
    [
      'a page in the index, if the links have anchors',
      { 'docs/README.md': '[First](guide/first.md#a)', 'docs/guide/first.md': '[Target](../reference/target.md#b)' },
    ],
    [
      'a page outside docs/ that the index lists',
      { 'docs/README.md': '[Contributing](../CONTRIBUTING.md)', 'CONTRIBUTING.md': `[Target](${TARGET})` },
    ],
  ])('accepts a page that is linked from %s', (_, texts) => {
    expect(findInManual(texts)).toEqual([])
  })

  it.each([
    [
      'it takes three clicks',
      {
        'docs/README.md': '[First](guide/first.md)',
        'docs/guide/first.md': '[Second](second.md)',
        'docs/guide/second.md': '[Target](../reference/target.md)',
      },
    ],
    ['it only links to the index', { [TARGET]: '[Index](../README.md)' }],
    ['the index names it without a link', { 'docs/README.md': 'See `reference/target.md`.' }],
    ['the link is to a page with the same name in another folder', { 'docs/README.md': '[Target](guide/target.md)' }],
  ])('reports a page if %s', (_, texts) => {
    expect(findInManual(texts)).toEqual([TARGET])
  })
})
