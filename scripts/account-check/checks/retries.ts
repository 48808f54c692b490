import assert from 'node:assert'
import type { Delivery } from '../deployed-service.js'
import type { NoteDifference } from '../runner.js'
import { VISIBILITY_SECONDS } from '../service/contract.js'

/** The delays after the first two attempts, according to the manual. */
const QUICK_RETRY_SECONDS = [2, 10]
/** The time that a failing attempt and Lambda's polling can add without being worth a report. */
const TOLERANCE_SECONDS = 10
/** A cold start delays the record of an attempt, so a full visibility timeout can look this much shorter. */
const COLD_START_SECONDS = 10

/** Describes the delays between an event's deliveries. Throws if a quick retry waited for the visibility timeout. */
export function checkQuickRetries(deliveries: readonly Delivery[], noteDifference: NoteDifference): string {
  const descriptions: string[] = []
  for (const [index, expectedSeconds] of QUICK_RETRY_SECONDS.entries()) {
    const subject = `Retry ${index + 1} of a failed message.`
    const expected = `after ${expectedSeconds} s`
    const attempt = deliveries.find(({ receiveCount }) => receiveCount === index + 1)
    const retry = deliveries.find(({ receiveCount }) => receiveCount === index + 2)

    // If Lambda is throttled, a receive never reaches the handler, which then can't shorten the delay.
    if (attempt === undefined || retry === undefined) {
      const seen = `the handler saw only receives ${deliveries.map(({ receiveCount }) => receiveCount).join(', ')}`
      noteDifference({ subject, expected, seen })
      descriptions.push(`retry ${index + 1} couldn't be timed`)
      continue
    }

    const seconds = retry.receivedAtSeconds - attempt.receivedAtSeconds
    const seen = `after ${seconds.toFixed(1)} s`
    assert(
      seconds < VISIBILITY_SECONDS - COLD_START_SECONDS,
      `retry ${index + 1} came ${seen}, so it waited for the visibility timeout of ${VISIBILITY_SECONDS} s`,
    )
    if (seconds > expectedSeconds + TOLERANCE_SECONDS) {
      noteDifference({ subject, expected, seen })
    }
    descriptions.push(`retry ${index + 1} came ${seen}`)
  }
  return descriptions.join(', and ')
}
