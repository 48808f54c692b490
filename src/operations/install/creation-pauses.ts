// The rollback of a new construct never calls the migration of the construct that it was to replace. So the new construct ends
// the pauses that it has begun itself, when it is deleted.
import { deadlineAfter } from '../../core/model/deadline.js'
import type { Routing } from '../../core/model/route.js'
import { readSettingDigests } from '../../store/routing/recorded-routing.js'
import { recordSettingDigests } from '../../store/routing/configure.js'
import type { BacklogContext } from '../../store/routing/move-backlog.js'
import { readOperatorPauses, wasRequested } from '../../store/actions/pause.js'
import { changeDestinations, lift } from './change-destinations.js'
import { replacedTargetOf, requestOfPause } from './destination-pauses.js'

/** The deleted relay's last invocation may still send to the new target. This outlasts its default timeout, and its permissions. */
const DELETED_RELAY_MS = 95_000

/** The deletion of a stack waits this long for a database that may be gone. */
const READ_MS = 35_000

/** Records that a construct's first migration is the latest one. Any later migration replaces the digests, and so this record. */
export async function recordCreation(context: BacklogContext, creation: string): Promise<void> {
  const { database, schema, fenced = database } = context
  await recordSettingDigests(fenced, schema, { ...(await readSettingDigests(database, schema, context)), creation }, context)
}

/**
 * Gives each destination that a construct's first migration has paused its earlier target back, and resumes it. It does nothing
 * if another migration has run since, because that one's relay may have the new target.
 *
 * @param routing is the construct's own. `creation` identifies its first migration.
 */
export async function endPausesOfCreation(context: BacklogContext, routing: Routing, creation: string): Promise<void> {
  const { database, schema, clock, fenced = database } = context
  if ((await readSettingDigests(database, schema, { deadline: deadlineAfter(clock, READ_MS) }))['creation'] !== creation) return
  // The first migration may have been cancelled and still be running. Any statement through the fence stops it.
  await readSettingDigests(fenced, schema, context)
  if ((await findEarlierTargets(context, creation)).length === 0) return
  await clock.sleep(DELETED_RELAY_MS)
  const earlier = await findEarlierTargets(context, creation)
  if (earlier.length === 0) return
  const targets = { ...routing.targets, ...Object.fromEntries(earlier) }
  await changeDestinations(context, { ...routing, targets })
  for (const [destination] of earlier) await lift(context, destination)
}

async function findEarlierTargets(
  { database, schema, deadline }: BacklogContext,
  creation: string,
): Promise<readonly (readonly [destination: string, target: string])[]> {
  const options = { deadline }
  if ((await readSettingDigests(database, schema, options))['creation'] !== creation) return []
  const found: [string, string][] = []
  for (const { destination, reason } of await readOperatorPauses(database, schema, options)) {
    const target = replacedTargetOf(reason)
    if (target !== null && (await wasRequested(database, schema, requestOfPause(creation, destination), options)))
      found.push([destination, target])
  }
  return found
}
