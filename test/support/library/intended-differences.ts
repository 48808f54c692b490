// The changes to what a plan stores or throws that we made on purpose. Each one needs an upgrade note. You can delete
// an entry once the ledger has a release that includes the change.
import type { ReleasedCommit } from '../../upgrade/support/releases.js'
import { hasDroppedEnd } from './limits.js'
import { exceedsRequestSize, isNeverAwaited, type Step } from './plans.js'
import type { Call } from './player.js'

interface IntendedDifference {
  readonly description: string
  /** The releases that have the old behavior. */
  readonly releases: readonly ReleasedCommit[]
  /** Receives the plan's first call on the release. */
  readonly appliesTo: (call: Call) => boolean
}

const intendedDifferences: readonly IntendedDifference[] = [
  {
    description: 'the inbox closes a connection whose rollback or queued commit timed out',
    releases: ['7fed6d97', 'f0597f63'],
    // With Prisma, the inbox watches the whole pool, so this also applies to a service that shares it.
    appliesTo: (call) => (call.plan.role === 'consumer' || call.driver.entry === 'prisma') && hasDroppedEnd(call),
  },
  {
    description: "comments and strings don't exempt a rerun from being stopped",
    releases: ['7fed6d97', 'f0597f63'],
    appliesTo: ({ plan, attempts }) =>
      attempts.some(({ writes }) => writes.hasLostEvents) && (plan.comment !== undefined || plan.text !== ''),
  },
  {
    description: "the commit fails with an oversized write that's caught but not awaited",
    releases: ['f0597f63'],
    appliesTo: ({ plan }) =>
      plan.steps.some((step) => isNeverAwaited(step) && step.handling === 'caught' && exceedsRequestSize(step)),
  },
  {
    description: 'an oversized write fails later, so Promise.all reports an invalid write first',
    releases: ['f0597f63'],
    appliesTo: ({ plan }) => plan.steps.some(combinesOversizedAndInvalidWrites),
  },
  {
    description: 'createRdsDataClient() retries a throttled call',
    releases: ['7fed6d97', 'f0597f63'],
    appliesTo: ({ trouble }) => trouble.kind === 'throttling',
  },
]

function combinesOversizedAndInvalidWrites(step: Step): boolean {
  const writes = step.kind === 'all' ? step.members.filter((member) => member.kind === 'write') : []
  return (
    writes.some(exceedsRequestSize) && writes.some((write) => write.defect !== undefined && !exceedsRequestSize(write))
  )
}

/** Returns whether an intended change can explain why this call's outcome in `release` differs from today's. */
export function mayDiffer(release: string, call: Call): boolean {
  return intendedDifferences.some(
    ({ releases, appliesTo }) => releases.some((commit) => release.startsWith(commit)) && appliesTo(call),
  )
}
