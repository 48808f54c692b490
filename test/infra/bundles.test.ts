import { readFile } from 'node:fs/promises'
import { gzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { thirdParty } from '../../scripts/third-party.mjs'

function readConsoleFiles(): Promise<Buffer[]> {
  const names = ['index.html', 'app.js', 'app.css']
  return Promise.all(names.map((name) => readFile(new URL(`../../dist/console/${name}`, import.meta.url))))
}

it("the web console's HTML, JavaScript and CSS total less than 60 kB gzipped", async () => {
  const files = await readConsoleFiles()

  expect(files.reduce((sum, file) => sum + gzipSync(file).length, 0)).toBeLessThan(60_000)
})

it("the web console's files contain no URLs that load from other origins", async () => {
  const files = await readConsoleFiles()

  const addresses = files.flatMap((file) => file.toString().match(/\b(?:https?:)?\/\/[\w.-]+\.[a-z]+[^\s"'`)]*/g) ?? [])
  // The SVG and MathML namespaces are identifiers that browsers never load.
  expect(addresses.filter((address) => !address.startsWith('http://www.w3.org/'))).toEqual([])
})

it('THIRD-PARTY.md lists the packages in the bundles (to update it: npm run generate)', async () => {
  expect(await readFile('THIRD-PARTY.md', 'utf8')).toBe(await thirdParty())
})
