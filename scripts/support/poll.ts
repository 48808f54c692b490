import { setTimeout as pause } from 'node:timers/promises'
import { getFailureMessage } from './failure.js'

export interface PollOptions {
  readonly seconds: number
  /** The pause between calls. The default is 100 ms. */
  readonly intervalMs?: number
  readonly signal?: AbortSignal
  /** Treats errors as "not yet" and reports the last one on timeout. Use it only if the poll is safe to repeat. */
  readonly ignoreErrors?: boolean
}

type Poll<Found> = () => Promise<Found | false | undefined> | Found | false | undefined

class PollTimeout extends Error {}

/** Calls `poll` until it returns a truthy value, and returns that value. Throws on timeout. */
export async function waitFor<Found>(description: string, options: PollOptions, poll: Poll<Found>): Promise<Found> {
  const { seconds, intervalMs = 100, signal, ignoreErrors = false } = options
  const giveUpAtMs = performance.now() + seconds * 1000
  let lastError = ''

  for (;;) {
    signal?.throwIfAborted()
    try {
      const found = await poll()
      if (found) {
        return found
      }
    } catch (error) {
      signal?.throwIfAborted()
      if (!ignoreErrors) {
        throw error
      }
      lastError = `. The last error was: ${getFailureMessage(error)}`
    }

    if (performance.now() > giveUpAtMs) {
      throw new PollTimeout(`${description}: not within ${seconds} s${lastError}`)
    }
    await pause(intervalMs)
  }
}

/** Only warns on timeout so that the rig's verdict can report what's missing. */
export async function waitOrWarn(description: string, seconds: number, poll: Poll<true>): Promise<void> {
  await waitFor(description, { seconds, intervalMs: 200 }, poll).catch((error: unknown) => {
    if (!(error instanceof PollTimeout)) {
      throw error
    }
    process.emitWarning(error.message)
  })
}
