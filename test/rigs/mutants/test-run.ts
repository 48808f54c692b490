import { readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { tail } from '../../../scripts/support/failure.js'
import { getSanitizedEnvironment, runProgram } from '../../../scripts/support/program.js'
import { resolveTestProject, type Killer, type Mutant } from './mutant.js'

/** Some model mutants need more plans than CI runs. Skip shrinking because the plan isn't reported. */
const MODEL_SAMPLE = { OUTBOX_MODEL_PLANS: '25', OUTBOX_MODEL_SHRINK_SECONDS: '0' }

/** One test result in Vitest's JSON report. */
interface Assertion {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: readonly string[]
}

interface Report {
  readonly testResults: readonly {
    readonly name: string
    readonly message?: string
    readonly status: string
    readonly assertionResults: readonly Assertion[]
  }[]
}

export interface TestRun {
  readonly passed: readonly Killer[]
  readonly failed: readonly (Killer & { readonly message: string })[]
  /** Why the tests couldn't run, such as a file that didn't load or a database that didn't start. */
  readonly setupError: string | null
}

export interface TestRunOptions {
  readonly directory: string
  readonly mutants: readonly Mutant[]
  /** Additional environment variables for test setup. */
  readonly environment: Readonly<Record<string, string>>
  /** The timeout for the entire run. */
  readonly limitSeconds: number
  readonly signal: AbortSignal
}

/** Runs only the killers for these mutants, skipping other tests in the same files. */
export async function runTests(options: TestRunOptions): Promise<TestRun> {
  const { directory, mutants, environment, limitSeconds, signal } = options
  const report = path.join(directory, 'mutants-report.json')
  await rm(report, { force: true })

  const killers = mutants.flatMap((mutant) => mutant.killers)
  const projects = new Set(
    mutants.flatMap((mutant) => mutant.killers.map((killer) => resolveTestProject(mutant, killer))),
  )
  const files = [...new Set(killers.map(({ file }) => file))]

  const { output } = await runProgram(
    process.execPath,
    [
      'node_modules/vitest/vitest.mjs',
      'run',
      ...[...projects].flatMap((project) => ['--project', project]),
      '--testNamePattern',
      [...new Set(killers.map(({ test }) => RegExp.escape(test)))].join('|'),
      ...files,
    ],
    {
      cwd: directory,
      env: { ...getSanitizedEnvironment(), ...environment, ...MODEL_SAMPLE, OUTBOX_TEST_RESULTS: report },
      signal,
      limitSeconds,
    },
  )

  signal.throwIfAborted()
  return readReport(await readFile(report, 'utf8').catch(() => null), directory, output)
}

/** @param report Vitest's JSON report, or null if it didn't write one */
export function readReport(report: string | null, directory: string, output: string): TestRun {
  if (report === null) {
    return { passed: [], failed: [], setupError: `the tests did not end: ${tail(output)}` }
  }

  const suites = (JSON.parse(report) as Report).testResults
  const tests = suites.flatMap(({ name, assertionResults }) =>
    assertionResults.map((test) => ({ ...test, file: path.relative(directory, name), test: test.fullName })),
  )
  const unloaded = suites.find(
    ({ status, assertionResults }) => status === 'failed' && !assertionResults.some((test) => test.status === 'failed'),
  )

  return {
    passed: tests.filter(({ status }) => status === 'passed').map(({ file, test }) => ({ file, test })),
    failed: tests
      .filter(({ status }) => status === 'failed')
      .map(({ file, test, failureMessages }) => ({ file, test, message: failureMessages.join('\n') })),
    setupError:
      unloaded !== undefined
        ? `${path.relative(directory, unloaded.name)}: ${unloaded.message ?? 'failed without a test'}`
        : tests.some(({ status }) => status === 'passed' || status === 'failed')
          ? null
          : `no test ran: ${tail(output)}`,
  }
}

/** `rejects`, `resolves` and fast-check's predicates report failures as plain errors. */
const ASSERTION_FAILURE =
  /^(AssertionError|[Ee]rror: (promise (resolved|rejected) |expected |Property failed by returning false))/

/** What fast-check prints before the error that a property threw. */
const PROPERTY_REPORT = /^Error: Property failed after [^]*?\nShrunk \d+ time\(s\)\nGot /

/** Returns whether a test failed because of an assertion, as opposed to a crash. */
export const isAssertion = ({ message }: { readonly message: string }): boolean =>
  ASSERTION_FAILURE.test(message.replace(PROPERTY_REPORT, ''))

/** Returns the first line of the error that caused a test to fail. */
export const formatCause = ({ message }: { readonly message: string }): string =>
  message.replace(PROPERTY_REPORT, '').split('\n')[0] ?? ''

/** Returns whether a test matches a killer. */
export const isNamed = (killer: Killer, { file, test }: Killer): boolean =>
  file === killer.file && test.includes(killer.test)
