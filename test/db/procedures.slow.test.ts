// Runs the procedures from the manual's pages alongside other traffic. See docs/contributing/testing.md.
import { expect, test } from 'vitest'
import { openDatabase } from '../support/procedures/database.js'
import { readSections } from '../support/procedures/manual.js'
import { play } from '../support/procedures/player.js'
import { rows } from '../support/procedures/rows/index.js'
import { openShop } from '../support/procedures/shop.js'

const database = await openDatabase()
const sections = readSections()
const cases = rows.map((row) => [row.title, row] as const)

test.for(cases)("following the manual doesn't harm other events when %s", { timeout: 900_000 }, async ([, row]) => {
  const names = [row.section].flat()
  expect(names.filter((name) => !sections.has(name))).toEqual([])
  const text = names.map((name) => sections.get(name)).join('')

  expect(await play(row, text, await openShop(database))).toEqual([])
})
