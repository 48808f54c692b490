import { setTimeout as pause } from 'node:timers/promises'
import type { ChaosDatabase } from '../read-evidence.js'
import type { Interval, Suspect } from './evidence.js'

const INTERVAL_MS = 100
/** The system prefers a process that mostly sleeps, so a round also computes, as a relay does. */
const COMPUTE_MICROSECONDS = 2000
/** On an idle machine, a round takes much less than this beside its interval. */
const ON_TIME_MS = 30

/**
 * Looks for suspects ten times a second. That is also the run's control: it needs a timer, the processor and the database, as a
 * relay does, but no lock. So when a round is late, the machine is to blame.
 */
export class Observer {
  readonly stalls: Interval[] = []
  readonly #suspects = new Map<string, Suspect>()

  constructor(private readonly database: ChaosDatabase) {}

  /** An event is listed once for each of its crashes. */
  get suspects(): readonly Suspect[] {
    return [...this.#suspects.values()]
  }

  async run(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const fromMs = Date.now()
      await pause(INTERVAL_MS)
      compute()
      await this.#noteSuspects()
      // A relay sleeps less than this task, and so loses more. The whole round therefore counts as stalled.
      if (Date.now() - fromMs > INTERVAL_MS + ON_TIME_MS) this.stalls.push({ fromMs, toMs: Date.now() })
    }
  }

  async #noteSuspects(): Promise<void> {
    const sql = 'SELECT event_id AS id, crashes FROM outbox.queue WHERE crashes > 0'
    for (const { id, crashes } of await this.database.query<Omit<Suspect, 'seenMs'>>(sql)) {
      if (!this.#suspects.has(`${id} ${crashes}`)) this.#suspects.set(`${id} ${crashes}`, { id, crashes, seenMs: Date.now() })
    }
  }
}

function compute(): void {
  const start = process.cpuUsage()
  for (;;) {
    const { user, system } = process.cpuUsage(start)
    if (user + system >= COMPUTE_MICROSECONDS) return
  }
}
