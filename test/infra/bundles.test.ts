import { readFile } from 'node:fs/promises'
import { gzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { build } from '../../scripts/build.mjs'
import { listBundledPackages, renderThirdParty } from '../../scripts/third-party.mjs'

/** Permissive licenses, which require at most that we ship their notices. */
const ALLOWED_LICENSES = ['0BSD', 'Apache-2.0', 'BSD-3-Clause', 'ISC', 'MIT', 'MIT-0']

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

it('every bundled package has an allowed license', async () => {
  const packages = listBundledPackages(await build())

  const disallowed = packages.filter(({ license }) => !ALLOWED_LICENSES.includes(license))
  expect(packages.map(({ name }) => name)).toContain('pg')
  expect(disallowed.map(({ name, license }) => `${name}: ${license}`)).toEqual([])
})

it('every bundled package has a copyright notice if its license requires one', async () => {
  const packages = listBundledPackages(await build())

  // Our own LICENSE has the text of Apache-2.0, and MIT-0 doesn't require attribution.
  const withoutNotice = packages
    .filter(({ license }) => !['Apache-2.0', 'MIT-0'].includes(license))
    .filter(({ notices }) => !notices.some((notice) => /copyright/i.test(notice)))
  expect(withoutNotice.map(({ name }) => name)).toEqual([])
})

it.each([
  ['a NOTICE file', 'aws-msk-iam-sasl-signer-js', /Copyright Amazon\.com/],
  ['a second license file', 'amqplib', /Michael Bridgen[^]*Permission is hereby granted/],
  ['a license in a README', 'pgpass', /Hannes Hörl\s+Permission is hereby granted/],
  ['a license that a package only links to', 'abstract-logging', /James Sumners\s+Permission is hereby granted/],
])('THIRD-PARTY.md includes %s', async (_, packageName, notice) => {
  const packages = listBundledPackages(await build()).filter(({ name }) => name === packageName)

  expect(renderThirdParty(packages)).toMatch(notice)
})
