import type { ConsumerSummary } from '../../store/consumers/summaries.js'

/** A consumer that records nothing for this long while events are waiting has stopped. */
const STALLED_MS = 60_000
const LATE_MS = 600_000

/**
 * `stalled` means that the consumer has stopped recording events without recording a failure, as when its function
 * can't start. `late` means that it handles some events, while others have been waiting for a long time.
 */
export type ConsumerCondition = 'failing' | 'stalled' | 'late' | 'ok'

export function judgeConsumer(summary: ConsumerSummary, nowMs: number): ConsumerCondition {
  const { failing, gaveUp, unhandledSinceMs, hasMoreUnhandled, examinedSinceMs, lastRecordMs } = summary
  if (failing + gaveUp > 0) {
    return 'failing'
  }
  if (unhandledSinceMs === null) {
    return 'ok'
  }

  // In a busy outbox, the examined deliveries span less than a minute. If the older half has unhandled events, so do
  // the deliveries before it.
  const reachesFurtherBack = hasMoreUnhandled && unhandledSinceMs <= ((examinedSinceMs ?? 0) + nowMs) / 2
  const waitingSinceMs = reachesFurtherBack ? 0 : unhandledSinceMs
  if (nowMs - Math.max(waitingSinceMs, lastRecordMs ?? 0) >= STALLED_MS) {
    return 'stalled'
  }
  return nowMs - unhandledSinceMs >= LATE_MS ? 'late' : 'ok'
}
