import { getFailureMessage } from './failure.js'
import type { Result } from './results.js'

/** One check in a run. Returns a short summary of its evidence, or throws if it fails. */
export interface Step {
  readonly name: string
  check(): Promise<string>
  /** Later steps depend on this one and count as failed if it fails. */
  readonly onFailure?: 'ends-the-run'
}

/** Runs the steps in order and prints a line for each. */
export async function runSteps(run: string, steps: readonly Step[], signal?: AbortSignal): Promise<readonly Result[]> {
  const results: Result[] = []
  let failedStep: string | undefined
  for (const step of steps) {
    const name = `${run}: ${step.name}`
    const startedAt = performance.now()
    const print = (state: string, text: string) =>
      console.log(`${state.padEnd(6)} ${name} (${((performance.now() - startedAt) / 1000).toFixed(0)} s): ${text}`)
    try {
      if (failedStep !== undefined) {
        throw new Error(`not reached, because this failed: ${failedStep}`)
      }
      signal?.throwIfAborted()
      print('ok', await step.check())
      results.push({ name, failure: undefined })
    } catch (error) {
      const failure = getFailureMessage(error)
      print('FAILED', failure)
      results.push({ name, failure })
      if (step.onFailure === 'ends-the-run') {
        failedStep ??= step.name
      }
    }
  }
  return results
}
