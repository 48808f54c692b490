// Helpers shared by the chaos and soak scripts.
import { createWriteStream } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { withTools, type RunTools } from '../../../scripts/support/cleanup.js'
import type { Interval } from '../../support/deliveries/judge.js'

// The SDK would print seven lines about Node.js 20.
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'

const maxPrintedViolations = 20
const WATCH_INTERVAL_MS = 100
/** The system prefers a process that mostly sleeps, so each round of watchStalls also computes, as a relay does. */
const COMPUTE_MICROSECONDS = 2000
/** On an idle machine, a round exceeds its interval by much less than this. */
const ON_TIME_MS = 30

export interface Verdict {
  readonly figures: object
  /** One line per violation. Empty if the run passed. */
  readonly violations: readonly string[]
}

/** What a run found. */
export interface ScriptResult {
  /** The lines for stdout, which are printed last. */
  readonly lines: readonly string[]
  readonly violations: readonly string[]
}

/** Runs a rig, stops everything it started and exits. The exit code is 1 after a violation or an error. */
export async function runScript(name: string, run: (tools: RunTools) => Promise<ScriptResult>): Promise<never> {
  try {
    const { lines, violations } = await withTools(name, (tools) =>
      run({ ...tools, say: (line) => tools.say(`${Math.round(process.uptime())} s: ${line}`) }),
    )
    for (const violation of violations.slice(0, maxPrintedViolations)) {
      console.error(`${name}: VIOLATED ${violation}`)
    }
    if (violations.length > maxPrintedViolations) {
      console.error(`${name}: and ${violations.length - maxPrintedViolations} more`)
    }
    for (const line of lines) {
      console.log(line)
    }
    if (violations.length > 0) {
      process.exitCode = 1
    }
  } catch (error) {
    console.error(`${name}: ${error instanceof Error ? error.message : String(error)}`)
    process.exitCode = 1
  }
  // Node.js 20 can spin while closing the handles of exited processes.
  process.exit()
}

/** Returns a function that appends a timestamped line to the `--log` file, if there is one. */
export function openLog(path: string | undefined): (line: string) => void {
  const file = path === undefined ? undefined : createWriteStream(path)
  return (line) => void file?.write(`${new Date().toISOString()} ${line}\n`)
}

/**
 * Runs a query ten times per second and returns the intervals when the machine couldn't keep up. Like a relay, each
 * round needs a timer, the CPU and the database. It takes no locks, so any delay is caused by the machine.
 */
export async function watchStalls(stop: AbortSignal, query: () => Promise<unknown>): Promise<readonly Interval[]> {
  const stalls: Interval[] = []
  while (!stop.aborted) {
    const fromMs = Date.now()
    await pause(WATCH_INTERVAL_MS)
    const start = process.cpuUsage()
    for (let used = { user: 0, system: 0 }; used.user + used.system < COMPUTE_MICROSECONDS;) {
      used = process.cpuUsage(start)
    }
    await query()
    // A relay sleeps less than this task, and so loses more. The whole round therefore counts as stalled.
    if (Date.now() - fromMs > WATCH_INTERVAL_MS + ON_TIME_MS) {
      stalls.push({ fromMs, toMs: Date.now() })
    }
  }
  return stalls
}
