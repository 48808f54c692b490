// Records what a release offers its users, from a build of its commit: npx tsx test/rigs/releases/record-baseline.ts v0.2.0
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { baselineFolder, sections } from './baseline/baseline.js'
import { readDeclarations } from './baseline/declarations.js'
import { buildRelease } from './build-release.js'

const release = process.argv[2] ?? ''
if (!/^(v\d[\w.-]+|[0-9a-f]{7,40})$/.test(release)) {
  console.error(`The release is "${release}". It must be a tag such as v0.2.0, or a commit hash.`)
  process.exit(2)
}

const folder = await buildRelease(release)
execFileSync(process.execPath, ['scripts/build-package.mjs'], { cwd: folder, stdio: 'inherit' })

const baseline: Record<string, object> = {}
for (const [name, read] of Object.entries(sections)) {
  const facts = Object.entries(await read(folder)).sort(([a], [b]) => (a < b ? -1 : 1))
  if (facts.length === 0) throw new Error(`The section "${name}" of ${release} is empty, so it would protect nothing.`)
  console.log(`${name}: ${facts.length} facts`)
  baseline[name] = Object.fromEntries(facts)
}
baseline['declarations'] = readDeclarations(folder)
writeFileSync(path.join(baselineFolder, `${release}.json`), `${JSON.stringify(baseline, undefined, 2)}\n`)
