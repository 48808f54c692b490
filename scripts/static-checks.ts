// Runs the checks that need no server: `npm run lint`, or `npm run lint -- <name>...` for some of them.
import { spawnSync } from 'node:child_process'
import { reportResults, toResult } from './support/results.js'

const TSC = 'node node_modules/typescript-7/bin/tsc'

const CHECKS: Readonly<Record<string, readonly string[]>> = {
  format: ['oxfmt --check'],
  types: [`${TSC} -p tsconfig.source.json`, `${TSC} -p src`, `${TSC} -p src/console/page`],
  code: ['oxlint'],
  docs: ['tsx scripts/lint/run.ts'],
  imports: [
    'depcruise --config .dependency-cruiser.cjs src lib lambdas bin',
    'depcruise --config .dependency-cruiser.tests.cjs test scripts',
    'tsx scripts/folder-cycles.ts',
  ],
  unused: ['knip'],
  generated: [
    'tsx scripts/api-reference/run.ts --check',
    'tsx scripts/terraform/run.ts --check',
    'tsx scripts/config-schema.ts --check',
  ],
}

const allNames = Object.keys(CHECKS)
const names = process.argv.length > 2 ? process.argv.slice(2) : allNames
const unknownName = names.find((name) => !allNames.includes(name))
if (unknownName !== undefined) {
  console.error(`The check is "${unknownName}". It must be one of: ${allNames.join(', ')}.`)
  process.exit(2)
}

const commands = names.flatMap((name) => CHECKS[name] ?? [])
const results = commands.map((command) => {
  console.log(`> ${command}`)
  const { status } = spawnSync(command, { shell: true, stdio: 'inherit' })
  return toResult(command, status === 0 ? [] : [`exit code ${status}`])
})

for (const { name } of results.filter(({ failure }) => failure !== undefined)) {
  console.error(`Failed: ${name}`)
}
reportResults(results)
