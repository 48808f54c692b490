// A run stops on a signal in one of two ways. If all of its waits take an AbortSignal, it uses abortOnSignal, unwinds
// and reports how far it got. Otherwise, it uses withTools, which cleans up while the work is still running and exits.
import { chmod, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { getFailureMessage } from './failure.js'

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Stops programs and removes directories in reverse order, continuing after errors. */
export class CleanUp {
  readonly #actions: (() => Promise<unknown>)[] = []
  #running = Promise.resolve()

  add(action: () => Promise<unknown>): void {
    this.#actions.push(action)
  }

  /** Creates a temporary directory. */
  async directory(): Promise<string> {
    const directory = await mkdtemp(path.join(tmpdir(), 'outbox-rig-'))
    this.add(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }))
    // Under root, PostgreSQL runs as another user that needs access to the directory.
    await chmod(directory, 0o755)
    return directory
  }

  /** Also waits for earlier calls so that no caller exits while an action is running. */
  run(): Promise<void> {
    this.#running = this.#running.then(async () => {
      for (let action = this.#actions.pop(); action !== undefined; action = this.#actions.pop()) {
        await action().catch((error: unknown) => console.error(`cleanup: ${getFailureMessage(error)}`))
      }
    })
    return this.#running
  }
}

/** From now on, a signal aborts the result instead of ending the process. npm forwards Ctrl-C a second time. */
export function abortOnSignal(): AbortSignal {
  const stop = new AbortController()
  for (const signal of STOP_SIGNALS) {
    process.on(signal, () => stop.abort(new Error(`stopped by ${signal}`)))
  }
  return stop.signal
}

/** Utilities available to a running rig or benchmark. */
export interface RunTools {
  /** Registers a cleanup action that runs regardless of how the run ends. Actions run in reverse order. */
  atEnd(action: () => Promise<unknown>): void
  /** Prints a line of progress to stderr. */
  say(line: string): void
}

/** Calls to withTools can be nested, and a signal must clean up all of them before the process exits. */
const openCleanUps = new Set<CleanUp>()
let exiting: Promise<never> | undefined

async function cleanUpAndExit(): Promise<never> {
  for (const cleanUp of [...openCleanUps].reverse()) {
    await cleanUp.run()
  }
  process.exit(130)
}

/** Runs `work` and then its cleanup actions, even after an error. After a signal, it exits with 130. */
export async function withTools<Value>(name: string, work: (tools: RunTools) => Promise<Value>): Promise<Value> {
  const cleanUp = new CleanUp()
  const interrupt = (): void => void (exiting ??= cleanUpAndExit())
  openCleanUps.add(cleanUp)
  for (const signal of STOP_SIGNALS) {
    process.on(signal, interrupt)
  }

  try {
    return await work({ atEnd: (action) => cleanUp.add(action), say: (line) => console.error(`${name}: ${line}`) })
  } finally {
    await cleanUp.run()
    // Work that fails because of the cleanup must not make the caller start the next run.
    await exiting
    openCleanUps.delete(cleanUp)
    for (const signal of STOP_SIGNALS) {
      process.off(signal, interrupt)
    }
  }
}
