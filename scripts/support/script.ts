import { type RunTools, withTools } from './cleanup.js'
import { getFailureMessage } from './failure.js'
import { recordResults, type Result, toResult } from './results.js'

const MAX_PRINTED_VIOLATIONS = 20

/** What a run found. */
export interface ScriptResult {
  /** The lines for stdout, which are printed last. */
  readonly lines: readonly string[]
  readonly violations: readonly string[]
  /** By default, CI counts the whole run as one test. */
  readonly results?: readonly Result[]
}

/** Runs a rig, stops everything it started and exits. The exit code is 1 after a violation or an error. */
export async function runScript(name: string, run: (tools: RunTools) => Promise<ScriptResult>): Promise<never> {
  try {
    const { lines, violations, results } = await withTools(name, (tools) =>
      run({ ...tools, say: (line) => tools.say(`${Math.round(process.uptime())} s: ${line}`) }),
    )
    for (const violation of violations.slice(0, MAX_PRINTED_VIOLATIONS)) {
      console.error(`${name}: VIOLATED ${violation}`)
    }
    if (violations.length > MAX_PRINTED_VIOLATIONS) {
      console.error(`${name}: and ${violations.length - MAX_PRINTED_VIOLATIONS} more`)
    }
    for (const line of lines) {
      console.log(line)
    }
    recordResults(results ?? [toResult(name, violations)])
  } catch (error) {
    console.error(`${name}: ${getFailureMessage(error)}`)
    recordResults([{ name, failure: getFailureMessage(error) }])
  }
  // Don't wait for handles that a failed run left open.
  process.exit()
}
