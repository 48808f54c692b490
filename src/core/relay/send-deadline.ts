import type { Deadline } from '../model/deadline.js'
import { SETTLE_MS } from './claimer.js'
import type { Dispatcher } from './dispatcher.js'
import type { RelayPassOptions } from './pass-options.js'

/** A destination goes on past the end of the pass only if it would otherwise be idle for longer than this. */
const TOLERATED_IDLE_MS = 500

/**
 * Returns the deadline for starting requests to a destination, which is normally the end of the pass. But a pass cannot return
 * before its slowest request, and a process starts the next pass only then. So a destination goes on for as long as its
 * requests are expected to end before one that is in flight to another destination.
 */
export function sendDeadline(
  { deadline, hardDeadline, stop, settings, publishers }: RelayPassOptions,
  destination: string,
  dispatchers: () => readonly Dispatcher[],
): Deadline {
  const timeoutMs = publishers.get(destination)?.pace?.requestTimeoutMs ?? settings.requestTimeoutMs
  const overtimeMs = (): number => {
    const own = dispatchers().find((dispatcher) => dispatcher.destination === destination)
    const othersMs = dispatchers().map((dispatcher) => (dispatcher === own ? 0 : dispatcher.requests.remainingMs))
    return Math.max(...othersMs) - (own?.requests.averageMs ?? 0) - TOLERATED_IDLE_MS
  }
  return {
    remainingMs() {
      if (stop?.aborted === true) return 0
      const passMs = deadline.remainingMs()
      return Math.min(passMs > 0 ? passMs : overtimeMs(), hardDeadline.remainingMs() - timeoutMs - SETTLE_MS)
    },
  }
}
