import { writeFileSync } from 'node:fs'

export interface Result {
  readonly name: string
  /** Undefined if the check passed. */
  readonly failure: string | undefined
}

/** A check passes if it has no problems. */
export function toResult(name: string, problems: readonly string[]): Result {
  return { name, failure: problems.length === 0 ? undefined : problems.join('\n') }
}

/** Sets the exit code. In CI, also writes the results in Vitest's JSON format so that the summary names each failure. */
export function recordResults(results: readonly Result[]): void {
  const failures = results.filter(({ failure }) => failure !== undefined)
  const numPassedTests = results.length - failures.length
  process.exitCode = failures.length === 0 && numPassedTests > 0 ? 0 : 1

  const reportFile = process.env['OUTBOX_TEST_RESULTS']
  if (reportFile !== undefined) {
    const assertionResults = failures.map(({ name, failure }) => ({
      status: 'failed',
      fullName: name,
      failureMessages: [failure],
    }))
    const testResults = [{ name: process.argv[1], assertionResults }]
    writeFileSync(reportFile, JSON.stringify({ numPassedTests, testResults }))
  }
}

/** Records the results and prints the totals. */
export function reportResults(results: readonly Result[]): void {
  recordResults(results)
  const failedCount = results.filter(({ failure }) => failure !== undefined).length
  console.log(`${results.length - failedCount} passed, ${failedCount} failed`)
}
