import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'
import { expect, it } from 'vitest'

// docs/reference/promises.md names tests in the last column of its tables, as `tier/file.ts` "words of a title", "words of another";
// `tier/other.ts` "words of a title".

const root = fileURLToPath(new URL('../..', import.meta.url))
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8')

const citation = /`((?:unit|db|infra|e2e|upgrade)\/[\w./-]+\.ts)` ("[^"]+"(?:, "[^"]+")*)/
const onlyCitations = new RegExp(`^${citation.source}(?:; ${citation.source})*$`)

/** The cells of each row of the table below a heading, without its head. */
function rowsOf(document: string, heading: string): (readonly string[])[] {
  const section = read(document)
    .split(/^## /m)
    .find((part) => part.startsWith(`${heading}\n`))
  const rows = [...(section ?? '').matchAll(/^\| (.+) \|$/gm)].map(([, row = '']) => row.split(' | '))
  return rows.slice(2)
}

/** The titles of the tests that a file runs; not of what is skipped. */
function titlesOf(file: string): readonly string[] {
  if (!existsSync(path.join(root, file))) return []
  const source = ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest)
  const titles: string[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node)) {
      const [title] = node.arguments
      const callee = node.expression.getText(source)
      if (title !== undefined && /^(?:it|test)\b/.test(callee) && !/\.(?:skip|todo|fails)\b/.test(callee)) {
        if (ts.isStringLiteralLike(title)) titles.push(title.text)
        else if (ts.isTemplateExpression(title))
          titles.push([title.head.text, ...title.templateSpans.map(({ literal }) => literal.text)].join('…'))
      }
    }
    ts.forEachChild(node, visit)
  }
  visit(source)
  return titles
}

const document = 'docs/reference/promises.md'
const [promises, failures, lessons] = ['The promises', 'When something breaks', 'What went wrong for others'].map((heading) =>
  rowsOf(document, heading),
) as [string[][], string[][], string[][]]

it(`${document} names a test for each row`, () => {
  for (const rows of [promises, failures, lessons]) expect(rows).not.toEqual([])
  expect([...promises, ...failures, ...lessons].filter((cells) => !onlyCitations.test(cells.at(-1) ?? ''))).toEqual([])
})

it(`${document} names tests that exist`, { timeout: 60_000 }, () => {
  const known = new Map<string, readonly string[]>()
  const missing = [...read(document).matchAll(new RegExp(citation, 'g'))].flatMap(([, name = '', words = '']) => {
    const file = `test/${name}`
    const titles = known.get(file) ?? titlesOf(file)
    known.set(file, titles)
    const named = words.slice(1, -1).split('", "')
    return named.filter((part) => !titles.some((title) => title.includes(part))).map((part) => `${file}: ${part}`)
  })
  expect(missing).toEqual([])
})

it(`${document} gives each promise a number of its own`, () => {
  expect(new Set(promises.map(([number]) => number)).size).toBe(promises.length)
})

it('docs/reference/delivery.md says of nothing what happens when it breaks, unless a test shows it', () => {
  const told = rowsOf('docs/reference/delivery.md', 'When something breaks').map(([what]) => what)
  expect(told.length).toBeGreaterThan(0)
  expect(failures.map(([what]) => what)).toEqual(told)
})
