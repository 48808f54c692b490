// Finds when each destination's delivery last restarted. Errors and timings from before then are out of date.
import type { SqlExecutor } from '../../core/ports/index.js'
import type { Cause } from '../../store/monitor/causes.js'
import { readResumes, type Resume } from '../../store/monitor/resumes.js'
import { readFirstAcceptedMs, sampleRejected } from '../../store/monitor/samples.js'
import type { Recovery } from './recovery.js'

interface Backlogs {
  /** The causes of the events that relays will send without an operator's help. */
  readonly waiting: readonly Cause[]
  readonly nowMs: number
  /** How long due events can wait for a healthy relay to start. */
  readonly maxStartDelayMs: number
}

type Restart = Omit<Recovery, 'earlierErrorCodes'>

/** A destination had an outage if it accepted nothing for this long while events were waiting. */
const MIN_OUTAGE_MS = 30_000
/** Requests that were in flight when an outage began can still succeed for this long. */
const OUTAGE_ONSET_MS = 10_000
/** A rejection this soon after a recovery can come from a request that was already in flight. */
const IN_FLIGHT_MS = 1000

/** Reads the latest recovery of each destination that has waiting events. */
export async function readRecoveries(executor: SqlExecutor, schema: string, backlogs: Backlogs): Promise<Recovery[]> {
  const resumes = backlogs.waiting.length === 0 ? [] : await readResumes(executor, schema)

  const recoveries: Recovery[] = []
  for (const [destination, waiting] of Map.groupBy(backlogs.waiting, (cause) => cause.destination)) {
    const resume = resumes.find((entry) => entry.destination === destination)
    const restart = await findRestart(executor, schema, { ...backlogs, waiting, destination, resume })
    if (restart !== undefined) {
      recoveries.push({ ...restart, earlierErrorCodes: await listEarlierErrors(executor, schema, waiting, restart) })
    }
  }
  return recoveries
}

/** Recognizes an outage by its gap in the deliveries, because a closed circuit breaker doesn't record its history. */
async function findRestart(
  executor: SqlExecutor,
  schema: string,
  backlog: Backlogs & { readonly destination: string; readonly resume: Resume | undefined },
): Promise<Restart | undefined> {
  const { destination, waiting, resume, nowMs, maxStartDelayMs } = backlog
  const stoppedAtMs = Math.max(resume?.atMs ?? 0, Math.min(...waiting.map(({ oldestMs }) => oldestMs)))
  const earliestEndMs = stoppedAtMs + maxStartDelayMs + MIN_OUTAGE_MS

  if (earliestEndMs <= nowMs) {
    const atMs = await readFirstAcceptedMs(executor, schema, { destination, fromMs: stoppedAtMs + OUTAGE_ONSET_MS })
    if (atMs !== null && atMs >= earliestEndMs) {
      return { destination, after: 'outage', atMs, stoppedAtMs }
    }
  }
  return resume && { destination, after: 'pause', atMs: resume.atMs, stoppedAtMs: resume.pausedAtMs }
}

async function listEarlierErrors(
  executor: SqlExecutor,
  schema: string,
  waiting: readonly Cause[],
  { destination, atMs }: Restart,
): Promise<string[]> {
  const errorCodes: string[] = []
  for (const { errorCode, oldestMs } of waiting) {
    if (errorCode === null || oldestMs > atMs) {
      continue
    }

    const rejected = await sampleRejected(executor, schema, { destination, errorCode })
    if (rejected.every(({ triedMs }) => (triedMs ?? 0) <= atMs + IN_FLIGHT_MS)) {
      errorCodes.push(errorCode)
    }
  }
  return errorCodes
}
