import { withTools, type BenchTools } from '../../../bench/support/run.js'

// The SDK would print seven lines about Node.js 20.
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'

const shownViolations = 20

/** What a run found. */
export interface ScriptResult {
  /** The lines for stdout, which are printed last. */
  readonly lines: readonly string[]
  readonly violations: readonly string[]
}

/** Runs a rig, stops whatever it has started, and exits: with 1 after a violation or an error. */
export async function runScript(name: string, run: (tools: BenchTools) => Promise<ScriptResult>): Promise<never> {
  try {
    const { lines, violations } = await withTools(name, (tools) =>
      run({ ...tools, say: (line) => tools.say(`${Math.round(process.uptime())} s: ${line}`) }),
    )
    for (const violation of violations.slice(0, shownViolations)) console.error(`${name}: VIOLATED ${violation}`)
    if (violations.length > shownViolations) console.error(`${name}: and ${violations.length - shownViolations} more`)
    for (const line of lines) console.log(line)
    if (violations.length > 0) process.exitCode = 1
  } catch (error) {
    console.error(`${name}: ${error instanceof Error ? error.message : String(error)}`)
    process.exitCode = 1
  }
  // Node.js 20 has been seen to spin while it closes the handles of processes that are gone.
  process.exit()
}
