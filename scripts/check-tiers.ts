// Checks that every test file is in one tier. Vitest silently ignores both a file that no project includes and a list
// entry that matches nothing.
import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { files, read } from './lint/repository.js'

const ORM_PACKAGE = 'test/external/orm'
/** The projects that need only PostgreSQL. */
const QUICK_PROJECTS = ['unit', 'postgres', 'infra', 'e2e', 'upgrade']

/** A test file and a Vitest project that includes it. */
interface FileRun {
  readonly file: string
  readonly projectName: string
}

/** Asks Vitest what `npx vitest run <file>` would run for these files if every tool were installed. */
function listRuns(testFiles: readonly string[]): FileRun[] {
  const output = execFileSync(
    process.execPath,
    ['node_modules/vitest/vitest.mjs', 'list', ...testFiles, '--filesOnly', '--json'],
    { encoding: 'utf8', env: { ...process.env, OUTBOX_MYSQL_URL: '', OUTBOX_CHROMIUM: process.execPath } },
  )
  return (JSON.parse(output) as FileRun[]).map((run) => ({ ...run, file: path.relative('.', run.file) }))
}

const readList = (name: string): string[] => read(`.ci/tiers/${name}.txt`).trim().split('\n')

/** An entry is either a path or the pattern for all test files below a folder. */
const isMatch = (entry: string, file: string): boolean => file.startsWith(entry.replace(/\*\*\/\*\.test\.ts$/, ''))

function* validateList(name: string, eligibleRuns: readonly FileRun[]): Iterable<string> {
  for (const entry of readList(name)) {
    if (!entry.endsWith('.test.ts') || !eligibleRuns.some(({ file }) => isMatch(entry, file))) {
      yield `.ci/tiers/${name}.txt: "${entry}" matches no test file that this tier can run. Correct or remove it.`
    }
  }
}

function* validateFile(file: string, runs: readonly FileRun[]): Iterable<string> {
  const isListed = (name: string): boolean => readList(name).some((entry) => isMatch(entry, file))

  if (path.dirname(file) === ORM_PACKAGE) {
    if (!read(`${ORM_PACKAGE}/package.json`).includes(` ${path.basename(file)}`)) {
      yield `${file} is in no tier. Add it to a script in ${ORM_PACKAGE}/package.json.`
    }
  } else if (!runs.some((run) => run.file === file)) {
    yield `${file} is in no tier. Move it to a folder that a project in vitest.config.ts includes.`
  } else if (file.startsWith('test/e2e/chaos/') && !isListed('nightly')) {
    yield `${file} is in no tier because regular CI doesn't run its folder. Add it to .ci/tiers/nightly.txt.`
  } else if (isListed('quick') && isListed('nightly')) {
    yield `${file} is in both the quick and nightly tiers. Remove it from one of the lists in .ci/tiers.`
  }
}

const testFiles = files.filter((file) => file.endsWith('.test.ts'))
const runs = listRuns(testFiles)
const quickRuns = runs.filter(({ projectName }) => QUICK_PROJECTS.includes(projectName))
const mysqlRuns = runs.filter(({ projectName }) => projectName === 'mysql')

const problems = [
  ...validateList('quick', quickRuns),
  ...validateList('nightly', runs),
  ...validateList('nightly-on-mysql', mysqlRuns),
  ...testFiles.flatMap((file) => [...validateFile(file, runs)]),
]
for (const problem of problems) {
  console.error(problem)
}
console.log(`Problems in the tiers of ${testFiles.length} test files: ${problems.length}`)
process.exitCode = problems.length === 0 ? 0 : 1
