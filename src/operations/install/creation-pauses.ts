// When a replacement construct is rolled back, the original construct's migration doesn't run. The replacement must
// therefore lift its own pauses when it's deleted.
import type { Routing } from '../../core/model/route.js'
import { deadlineAfter } from '../../platform/deadline.js'
import { readOperatorPauses, wasRequested } from '../../store/actions/pause.js'
import { recordSettingDigests } from '../../store/routing/configure.js'
import type { BacklogContext } from '../../store/routing/move-backlog.js'
import { readSettingDigests } from '../../store/routing/recorded-routing.js'
import { changeDestinations, liftMigrationPause } from './change-destinations.js'
import { parseReplacedTarget, requestOfPause } from './destination-pauses.js'

/**
 * How long to wait for the deleted relay to stop sending to the new target. By then, its default timeout has passed and
 * its permissions are gone.
 */
const DELETED_RELAY_WAIT_MS = 95_000

/** How long stack deletion waits for a database that may no longer exist. */
const READ_TIMEOUT_MS = 35_000

/**
 * Records that a construct's first migration is the most recent one, which allows a rollback to lift its pauses. The
 * marker is stored with the setting digests, so any later migration overwrites it.
 */
export async function recordCreation(context: BacklogContext, creation: string): Promise<void> {
  const { database, schema, fenced = database } = context
  await recordSettingDigests(
    fenced,
    schema,
    { ...(await readSettingDigests(database, schema, context)), creation },
    context,
  )
}

/**
 * Restores the previous target and resumes each destination that a construct's first migration paused. Does nothing if
 * another migration has run since, because its relay may be using the new target.
 *
 * @param routing the deleted construct's routing
 * @param creation identifies the construct's first migration
 */
export async function endPausesOfCreation(context: BacklogContext, routing: Routing, creation: string): Promise<void> {
  const { database, schema, clock, fenced = database } = context
  if (
    (await readSettingDigests(database, schema, { deadline: deadlineAfter(clock, READ_TIMEOUT_MS) }))['creation'] !==
    creation
  ) {
    return
  }

  // A canceled first migration may still be running. Read through `fenced` only for its side effect of stopping that
  // migration.
  await readSettingDigests(fenced, schema, context)
  if ((await findEarlierTargets(context, creation)).length === 0) {
    return
  }

  await clock.sleep(DELETED_RELAY_WAIT_MS)
  const previousTargets = await findEarlierTargets(context, creation)
  if (previousTargets.length === 0) {
    return
  }

  const targets = { ...routing.targets, ...Object.fromEntries(previousTargets) }
  await changeDestinations(context, { ...routing, targets })
  for (const [destination] of previousTargets) {
    await liftMigrationPause(context, destination)
  }
}

async function findEarlierTargets(
  { database, schema, deadline }: BacklogContext,
  creation: string,
): Promise<readonly (readonly [destination: string, target: string])[]> {
  const options = { deadline }
  if ((await readSettingDigests(database, schema, options))['creation'] !== creation) {
    return []
  }

  const targets: [string, string][] = []
  for (const { destination, reason } of await readOperatorPauses(database, schema, options)) {
    const target = parseReplacedTarget(reason)
    if (target !== null && (await wasRequested(database, schema, requestOfPause(creation, destination), options))) {
      targets.push([destination, target])
    }
  }
  return targets
}
