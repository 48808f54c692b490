// Lets a command that changes the outbox report what it did before Ctrl-C stopped it.
import { SqlError } from '../../core/model/errors.js'
import type { SqlDatabase } from '../../core/ports/index.js'
import { isUnresolved } from '../../operations/actions/execute.js'
import type { Terminal } from './terminal.js'

/** How long to wait for a call that's already running. It's enough for a full batch, but not for a stuck lock. */
const GRACE_MS = 10_000

/** The `errorName` of a call that an interruption prevented or abandoned. */
const INTERRUPTED = 'Interrupted'

export const isInterruptedCall = (error: unknown): boolean =>
  error instanceof SqlError && error.errorName === INTERRUPTED

export class InterruptedError extends Error {
  override readonly name: string = 'InterruptedError'

  constructor(cause?: Error) {
    super(cause === undefined ? 'interrupted' : `interrupted, and ${cause.message}`, { cause })
  }
}

/**
 * Runs `work` with a database that accepts no more calls after Ctrl-C or SIGTERM. A call that's already running can
 * finish, because its result is the only way to tell whether it changed anything.
 *
 * @throws InterruptedError if `work` fails after the interruption
 */
export async function withInterruption<Result>(
  terminal: Terminal,
  database: SqlDatabase,
  work: (database: SqlDatabase) => Promise<Result>,
): Promise<Result> {
  const signal = terminal.stopSignal({ changesData: true })
  const runningCalls = new Set<(error: Error) => void>()
  let graceTimer: NodeJS.Timeout | undefined

  const onAbort = (): void => {
    terminal.err(`outbox: stopping after the current database call, within ${GRACE_MS / 1000} seconds\n`)
    const error = new SqlError('ambiguous', 'the database call was still running', { errorName: INTERRUPTED })
    graceTimer = setTimeout(() => runningCalls.forEach((abandon) => abandon(error)), GRACE_MS)
  }

  function guard<Response>(call: () => Promise<Response>): Promise<Response> {
    if (signal.aborted) {
      // Use a SqlError so that a caller that's retrying a lost commit still reports its outcome as unknown.
      return Promise.reject(new SqlError('permanent', 'interrupted', { errorName: INTERRUPTED }))
    }
    return new Promise((resolve, reject) => {
      runningCalls.add(reject)
      void call()
        .then(resolve, reject)
        .finally(() => runningCalls.delete(reject))
    })
  }

  signal.addEventListener('abort', onAbort)
  try {
    return await work({
      execute: (statement, options) => guard(() => database.execute(statement, options)),
      begin: (options) => guard(() => database.begin(options)),
      serverVersion: (options) => guard(() => database.serverVersion(options)),
    })
  } catch (error) {
    throw signal.aborted ? new InterruptedError(isUnresolved(error) ? error : undefined) : error
  } finally {
    signal.removeEventListener('abort', onAbort)
    clearTimeout(graceTimer)
  }
}
