import { abortOnSignal, CleanUp } from './cleanup.js'
import { getSanitizedEnvironment, mustSucceed, type ProgramOptions, runProgram } from './program.js'
import { reportResults } from './results.js'
import { runSteps, type Step } from './steps.js'

/** A temporary directory for a rig that consists of a list of steps. */
export interface Workspace {
  readonly directory: string
  readonly cleanUp: CleanUp
  /** Runs a command and returns its trimmed output. Throws if it fails. An undefined variable is removed. */
  readonly run: (cwd: string, command: readonly string[], variables?: ProgramOptions['env']) => Promise<string>
  /** Runs the steps, cleans up and reports the results. A signal fails the remaining steps. */
  readonly finish: (name: string, steps: readonly Step[]) => Promise<void>
}

export async function openWorkspace(): Promise<Workspace> {
  const signal = abortOnSignal()
  const cleanUp = new CleanUp()
  const directory = await cleanUp.directory()

  return {
    directory,
    cleanUp,
    async run(cwd, [command = '', ...args], variables) {
      const env = { ...getSanitizedEnvironment(), ...variables }
      const exit = await runProgram(command, args, { cwd, env, signal })
      mustSucceed(exit)
      return exit.output.trim()
    },
    async finish(name, steps) {
      const results = await runSteps(name, steps, signal)
      await cleanUp.run()
      reportResults(results)
    },
  }
}
