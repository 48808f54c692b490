// Renders THIRD-PARTY.md for the package build. The bundles strip license comments, so the notices must ship there.
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { root } from './build.mjs'

const MIT_TERMS = `Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.`

/** The notices of packages that only link to their license. The copyright holder is the author in package.json. */
const LINKED_NOTICES = new Map([['abstract-logging', `Copyright (c) James Sumners\n\n${MIT_TERMS}`]])

/** @returns {import('./third-party.d.mts').BundledPackage[]} */
export function listBundledPackages({ inputs }) {
  const folders = new Set(
    inputs.flatMap((input) => input.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/)?.[0] ?? []),
  )

  // Deduplicate packages because npm can install the same version in multiple folders.
  const packages = new Map()
  for (const folder of folders) {
    const { name, version, license } = JSON.parse(readFileSync(path.join(root, folder, 'package.json'), 'utf8'))
    packages.set(`${name} ${version}`, { name, version, license, notices: readNotices(folder, name, license) })
  }
  return [...packages.keys()].sort().map((key) => packages.get(key))
}

export function renderThirdParty(packages) {
  // Print each notice once, with all the packages that use it.
  const namesByNotice = new Map()
  for (const { name, notices } of packages) {
    for (const notice of notices) {
      namesByNotice.set(notice, new Set(namesByNotice.get(notice)).add(name))
    }
  }

  return [
    '# Third-party software in this package',
    '',
    'The handlers (`dist/lambdas`), the local stack (`dist/local`), the span exporter (`otlp-sdk.js`), the configuration file parser (`bundled-packages.js`) and the web console (`dist/console`) contain code from these packages.',
    '',
    '| Package | Version | License |',
    '| --- | --- | --- |',
    ...packages.map(({ name, version, license }) => `| ${name} | ${version} | ${license} |`),
    '',
    '## Licenses and notices',
    '',
    "For the text of Apache-2.0, see this package's own [LICENSE](LICENSE).",
    ...[...namesByNotice].flatMap(([notice, names]) => ['', `### ${[...names].join(', ')}`, '', '```', notice, '```']),
    '',
  ].join('\n')
}

function readNotices(folder, name, license) {
  const noticeFiles = readFiles(folder, /^notice(\.(md|txt))?$/i)
  if (license === 'Apache-2.0') {
    return noticeFiles
  }

  const licenseFiles = readFiles(folder, /^licen[sc]e([.-]\w+)*$/i)
  if (licenseFiles.length > 0) {
    return [...licenseFiles, ...noticeFiles]
  }

  const notice = LINKED_NOTICES.get(name) ?? findLicenseInReadme(folder)
  return notice === undefined ? noticeFiles : [notice, ...noticeFiles]
}

/** Returns the README's license section if it contains a copyright notice, and not only the license's name. */
function findLicenseInReadme(folder) {
  const [readme = ''] = readFiles(folder, /^readme\.md$/i)
  const section = readme.split(/^#+ /m).find((text) => /^licen[sc]e\n[^]*copyright/i.test(text))
  return section?.replace(/^.+/, '').trim()
}

function readFiles(folder, namePattern) {
  return readdirSync(path.join(root, folder))
    .filter((name) => namePattern.test(name))
    .sort()
    .map((name) =>
      readFileSync(path.join(root, folder, name), 'utf8')
        .replaceAll('\r\n', '\n')
        .trim(),
    )
}
