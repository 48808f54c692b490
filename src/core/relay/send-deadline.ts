import type { Deadline } from '../../platform/deadline.js'
import { SETTLE_MS } from './claimer.js'
import type { Dispatcher } from './dispatcher.js'
import type { RelayPassOptions } from './pass-options.js'

/** A destination keeps sending past the run's deadline only if it would otherwise be idle for longer than this. */
const TOLERATED_IDLE_MS = 500

/**
 * Returns the deadline for starting requests to a destination, which is normally the end of the run. However, the run
 * can't return until its slowest request completes, and a process can't start the next run before that. To avoid
 * idling, a destination keeps sending while its requests are expected to finish before another destination's in-flight
 * request.
 */
export function createSendDeadline(
  { deadline, hardDeadline, stop, settings, publishers }: RelayPassOptions,
  destination: string,
  dispatchers: () => readonly Dispatcher[],
): Deadline {
  const timeoutMs = publishers.get(destination)?.pace?.requestTimeoutMs ?? settings.requestTimeoutMs
  const overtimeMs = (): number => {
    const self = dispatchers().find((dispatcher) => dispatcher.destination === destination)
    const otherRemainingMs = dispatchers().map((dispatcher) =>
      dispatcher === self ? 0 : dispatcher.requests.remainingMs,
    )
    return Math.max(...otherRemainingMs) - (self?.requests.averageMs ?? 0) - TOLERATED_IDLE_MS
  }

  return {
    remainingMs() {
      if (stop?.aborted === true) {
        return 0
      }
      const passMs = deadline.remainingMs()
      return Math.min(passMs > 0 ? passMs : overtimeMs(), hardDeadline.remainingMs() - timeoutMs - SETTLE_MS)
    },
  }
}
