import type { ScriptResult } from '../../../scripts/support/script.js'
import { effectName } from '../chaos/consumers/effects.js'
import type { CommittedEvent, Evidence } from '../chaos/evidence.js'
import type { WriteResults } from '../chaos/writers.js'
import { Arrivals, entryName, judgeDeliveries } from '../../support/deliveries/judge.js'
import { DESTINATION } from './scenario.js'

/** What the writers, the consumer and the last primary recorded. */
export interface FailoverEvidence extends Pick<Evidence, 'applied' | 'crashes'> {
  readonly committed: readonly Pick<CommittedEvent, 'id' | 'key' | 'committedUs' | 'nr'>[]
  readonly results: Pick<WriteResults, 'committed' | 'rolledBack'>
  readonly arrivals: Arrivals
  readonly receivedIds: ReadonlySet<string>
  /** The events that were marked as failed at any time. */
  readonly failedIds: readonly string[]
  /** The number of events that are still in the queue. */
  readonly queued: number
}

/** Checks that every committed event arrived in order and took effect once. Duplicate messages are allowed. */
export function checkEvidence(evidence: FailoverEvidence): ScriptResult {
  const { figures, violations } = judgeArrivals(evidence, evidence.arrivals)
  const problems = [
    ...violations,
    ...findUnexpectedEvents(evidence),
    ...findWrongEffects(evidence),
    ...evidence.failedIds.map((id) => `failed: event ${id} was marked as failed`),
    ...evidence.crashes,
  ]
  if (evidence.queued > 0) {
    problems.push(`stuck: ${evidence.queued} events are still in the queue`)
  }
  if (figures.committed === 0) {
    problems.push('no event was committed')
  }

  const { committed, lost, outOfOrder, duplicates } = figures
  return {
    lines: [`${committed} events, ${lost} lost, ${outOfOrder} out of order, ${duplicates} duplicates`],
    violations: problems,
  }
}

function judgeArrivals({ committed }: FailoverEvidence, arrivals: Arrivals): ReturnType<typeof judgeDeliveries> {
  const inCommitOrder = committed.toSorted((a, b) => a.committedUs - b.committedUs || a.nr - b.nr)
  return judgeDeliveries(
    inCommitOrder.map(({ id, key }) => ({ id, key, destination: DESTINATION, arrival: arrivals.of(id, DESTINATION) })),
  )
}

/** Compares the database with what the writers were told and what the consumer received. */
function findUnexpectedEvents({ committed, results, receivedIds }: FailoverEvidence): readonly string[] {
  const storedIds = new Set(committed.map(({ id }) => id))
  const missingIds = [...results.committed].filter((id) => !storedIds.has(id))
  const revivedIds = [...results.rolledBack].filter((id) => storedIds.has(id))
  const phantomIds = [...receivedIds].filter((id) => !storedIds.has(id))
  return [
    ...missingIds.map((id) => `lost: the commit of event ${id} was confirmed, but the database doesn't have it`),
    ...revivedIds.map((id) => `rolled back: event ${id} is in the database`),
    ...phantomIds.map((id) => `uncommitted: event ${id} arrived, but the database doesn't have it`),
  ]
}

/** The effects must satisfy the same checks as the messages, but without duplicates. */
function findWrongEffects(evidence: FailoverEvidence): readonly string[] {
  const idsByEffect = new Map([...evidence.receivedIds].map((id) => [effectName(entryName(id, DESTINATION), ''), id]))
  const effects = new Arrivals()
  const repeats: string[] = []
  for (const [effect, times] of evidence.applied) {
    const id = idsByEffect.get(effect) ?? effect
    effects.record(id, DESTINATION)
    if (times > 1) {
      repeats.push(`event ${id} took effect ${times} times`)
    }
  }
  return [...judgeArrivals(evidence, effects).violations, ...repeats].map((problem) => `inbox: ${problem}`)
}
