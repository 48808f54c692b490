// In the profile `on-demand`, the monitor runs only when a wake-up has been booked for it. Every invocation of the relay books the
// next minute, and the monitor books again for as long as anything will happen by itself. A wake-up is never moved or cancelled,
// and its minute is its name, so callers need no coordination. Decision 56 has the reasons.

import type { Backlog } from '../model/backlog.js'
import type { Clock } from '../model/clock.js'
import type { Deadline } from '../model/deadline.js'
import type { OutboxStore, Telemetry } from '../ports/index.js'

const MINUTE_MS = 60_000
/** A wake-up lies at least this far ahead, so that it is still in the future when the scheduler stores it. */
const LEAD_MS = 10_000
/** A later tick books what lies further ahead. This is two of the longest ticks, so one of them may be lost. */
const HORIZON_MS = 48 * 60 * MINUTE_MS
const RETRY_MS = 2_000
/** Scheduler refuses a new role for tens of seconds. Other errors get one retry, because a waiting ring holds concurrency. */
const NEW_ROLE_RETRIES = 25
const NEW_ROLE_ERROR = /assume the role/

/** Runs the monitor once, at or soon after this whole minute. It also succeeds if that minute is booked already. */
export type WakeUpScheduler = (epochMs: number) => Promise<void>

/** Books the first possible minute from `fromEpochMs` on. It never rejects, and returns whether it has succeeded. */
export type Book = (fromEpochMs: number, deadline: Deadline) => Promise<boolean>

export function createBooker(schedule: WakeUpScheduler, clock: Clock, telemetry: Telemetry): Book {
  let bookedMs: number | undefined
  return async (fromEpochMs, deadline) => {
    for (let failures = 0; ;) {
      const minuteMs = Math.ceil(Math.max(fromEpochMs, clock.epochMs() + LEAD_MS) / MINUTE_MS) * MINUTE_MS
      try {
        if (minuteMs !== bookedMs) await schedule(minuteMs)
        bookedMs = minuteMs
        // If that minute has begun, its wake-up may have fired already, or may never fire.
        if (clock.epochMs() < minuteMs) return true
      } catch (error) {
        const retries = NEW_ROLE_ERROR.test(String(error)) ? NEW_ROLE_RETRIES : 1
        if (++failures > retries || deadline.remainingMs() <= RETRY_MS) {
          telemetry.log('invoke-failed', { target: 'wake-up', error: String(error) })
          telemetry.metric('WakeUpsFailed', 1)
          return false
        }
        await clock.sleep(RETRY_MS)
      }
    }
  }
}

/** Runs an invocation of the relay. The booking begins first, so that it survives a crash and a database that is down. */
export function withWakeUp<Result>(book: Book, deadline: Deadline, work: () => Promise<Result>): Promise<Result> {
  const booking = book(0, deadline)
  return work().finally(() => booking)
}

export interface WatchOptions {
  readonly store: Pick<OutboxStore, 'nextWorkMs'>
  readonly measure: () => Promise<readonly Backlog[]>
  /** Invokes the relay. It never rejects. */
  readonly ring: () => Promise<void>
  /** The threshold of the alarms on ages. */
  readonly alarmAgeMs: number
  readonly clock: Clock
  readonly deadline: Deadline
}

/** Rings the relay if it has work, and measures the backlog. Returns when the monitor must run again, or null for never. */
export async function watch({ store, measure, ring, alarmAgeMs, clock, deadline }: WatchOptions): Promise<number | null> {
  // This comes first. If a relay changes what is measured next, it had work, and so another measurement follows.
  const workMs = (await store.nextWorkMs({ deadline })) ?? Infinity
  const workAtMs = clock.epochMs() + workMs
  if (workMs === 0) await ring()
  // An event that no relay can take must be measured once more, when it is old enough for its alarm.
  const agesMs = (await measure()).map(({ ageSeconds }) => ageSeconds * 1000).filter((ageMs) => ageMs > 0 && ageMs <= alarmAgeMs)
  const nextMs = Math.min(workAtMs, clock.epochMs() + alarmAgeMs - Math.max(...agesMs) + 1)
  return nextMs - clock.epochMs() <= HORIZON_MS ? nextMs : null
}

/**
 * Runs an invocation of the monitor, and books the wake-up that it asks for. After a failure it books the next minute.
 *
 * @throws if the work or the booking fails, so that Lambda retries the invocation.
 */
export async function withNextWakeUp(
  { book, telemetry }: { readonly book: Book; readonly telemetry: Telemetry },
  deadline: Deadline,
  work: () => Promise<number | null>,
): Promise<void> {
  const nextMs = await work().catch(async (error: unknown) => {
    await book(0, deadline)
    throw error
  })
  if (nextMs !== null && !(await book(nextMs, deadline))) throw new Error('The next wake-up could not be booked')
  telemetry.metric('WakeUpsFailed', 0)
}
