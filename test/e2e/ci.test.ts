import { spawnSync, type SpawnSyncReturns } from 'node:child_process'
import { appendFileSync, cpSync, mkdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { createTestFolder } from '../support/commands/temporary-folder.js'

/** Replaces the installers and package managers so that nothing is downloaded. */
const OFFLINE_FUNCTIONS = `
  fetch() { [ "$1" != "\${missing_tool:-}" ] && echo "$tools"; }
  debian_packages() { true; }
  npm() { true; }
  npx() { true; }
  write_report() { echo "$1" > "$OUTBOX_TEST_RESULTS"; }
`

/** Runs a copy of `.ci/run` with additional shell definitions. */
function runCi(definitions: string, ...stages: string[]): SpawnSyncReturns<string> {
  const root = createTestFolder()
  cpSync('.ci', path.join(root, '.ci'), { recursive: true })
  mkdirSync(path.join(root, 'node_modules'))
  appendFileSync(path.join(root, '.ci/full-stages.sh'), OFFLINE_FUNCTIONS + definitions)

  return spawnSync(path.join(root, '.ci/run'), stages, { env: { ...process.env, TMPDIR: root }, encoding: 'utf8' })
}

// The script requires flock and a newer Bash than macOS has.
describe.runIf(process.platform === 'linux')('.ci/run', () => {
  it('passes and counts the tests if every check succeeds', () => {
    const { status, stdout } = runCi(`stage_a() { check_with tool write_report '{"numPassedTests": 2}'; }`, 'a')

    expect(stdout).toContain('2 passed, 0 failed')
    expect(status).toBe(0)
  })

  it.each([
    ['a command fails', 'check false', 'exit code 1'],
    ['a tool cannot be installed', 'missing_tool=tool; need tool', 'could not install a tool'],
    ['a filter matches no test', `check write_report '{"numPassedTests": 0}'`, 'no test ran'],
    ['a test file is missing', 'check true test/unit/gone.test.ts', 'test/unit/gone.test.ts does not exist'],
    ['a report is truncated', `check write_report '{"numPa'`, 'could not read the result'],
  ])('fails if %s', (_, commands, message) => {
    const { status, stdout } = runCi(`stage_a() { check true; ${commands}; }`, 'a')

    expect(stdout).toContain(message)
    expect(status).toBe(1)
  })

  it('still tests the other databases before failing if one database version cannot be installed', () => {
    const { status, stdout } = runCi('missing_tool=postgres-13', 'versions')

    expect(stdout).toContain('FAILED versions: could not run a check with postgres-13')
    expect(stdout).toContain('--project mysql')
    expect(status).toBe(1)
  })

  it('fails if a parallel stage is killed', () => {
    const { status, stdout } = runCi(`
      TOOLS=() STAGES=(a b)
      stage_a() { check true; }
      stage_b() { read -r _ _ _ job_pid _ < /proc/self/stat; kill -KILL "$job_pid"; }
    `)

    expect(stdout).toContain('1 passed, 1 failed')
    expect(status).toBe(1)
  })
})

interface Job {
  readonly needs?: readonly string[]
  readonly permissions?: object
  readonly steps?: readonly { readonly run?: string }[]
}

describe('the publish job in publish.yml', () => {
  const workflow = parse(readFileSync('.github/workflows/publish.yml', 'utf8')) as {
    readonly permissions: object
    readonly jobs: Record<string, Job> & { readonly publish: Job }
  }
  const { needs = [], steps = [] } = workflow.jobs.publish

  it('runs neither .ci/run nor npm install scripts', () => {
    const script = steps.map(({ run }) => run).join('\n')
    const commands = script.match(/(\.ci\/run|\bnpx|\bp?npm) (?!pkg |publish ).*/g)

    expect(commands).toEqual(['npm ci --ignore-scripts'])
  })

  it('depends on the regular and release CI jobs, which have read-only permissions', () => {
    const uses = './.github/workflows/ci.yml'

    expect(workflow.permissions).toEqual({ contents: 'read' })
    expect([needs].flat().map((name) => workflow.jobs[name])).toEqual([{ uses }, { uses, with: { release: true } }])
  })
})
