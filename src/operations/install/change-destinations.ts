import { randomUUID } from 'node:crypto'
import { appendSchemaFlag } from '../../config/problem.js'
import { digestEndpoint, hasEndpoint, type SettingDigests } from '../../config/setting-digests.js'
import { deploymentActor } from '../../core/model/backlog.js'
import { SqlError } from '../../core/model/errors.js'
import {
  appendDigest,
  currentNames,
  parseRecordedTarget,
  splitDigest,
  targetOfFormerName,
} from '../../core/model/former-name.js'
import { listRouteDestinations, type Route, type Routing } from '../../core/model/route.js'
import { readDestinations } from '../../store/meta/destinations.js'
import { readRecordedRouting, readSettingDigests } from '../../store/routing/recorded-routing.js'
import { addDestinationRow, configure, type StrandedEvents } from '../../store/routing/configure.js'
import { recordEarlierRenames } from '../../store/routing/earlier-renames.js'
import { type BacklogContext, moveBacklog, waitForOpenTransactions } from '../../store/routing/move-backlog.js'
import { readOperatorPauses, setPaused } from '../../store/actions/pause.js'
import { findSubscriptionRisk } from '../actions/risks.js'
import { canLiftPause, MOVING, planPause, parseReplacedTarget, requestOfPause } from './destination-pauses.js'
import {
  type DestinationChange,
  findRenames,
  findUnfinishedRenames,
  findDestinationByName,
  type Rename,
} from './destination-renames.js'

export interface DestinationsReport {
  readonly stranded: readonly StrandedEvents[]
  /** One message per destination that the migration left paused, explaining how to resume it. */
  readonly paused: readonly string[]
}

/**
 * Stores a deployment's destinations and routes without losing or reordering events. A renamed destination's backlog
 * moves to the new name, and a replacement bus or topic without subscribers starts paused.
 *
 * Every step is derived from the database state, so it's safe to rerun after any failure. A rollback is just another
 * change.
 *
 * @throws ConfigurationError before making any changes if destinations swap names.
 */
export async function changeDestinations(context: BacklogContext, routing: Routing): Promise<DestinationsReport> {
  const { database, schema, fenced = database } = context
  const change = await readChange(context, routing)
  const renames = findRenames(change)
  const moves = [...renames, ...findUnfinishedRenames(change, renames)]

  const pauses = await readOperatorPauses(database, schema, context)
  const plans = change.wanted.map((destination) => ({
    name: destination.name,
    target: destination.target,
    ...planPause(destination, change, renames, pauses),
  }))

  if (change.wanted.some(({ name }) => findDestinationByName(change.recorded, name)?.renamedTo !== undefined)) {
    await recordEarlierRenames(fenced, schema, currentNames(await readDestinations(database, schema, context)), context)
  }

  // Pause first because storing the new routes and targets overwrites the state that shows a pause is needed.
  for (const { name, lasting } of plans) {
    const reason = lasting ?? (moves.some(({ to }) => to.name === name) ? MOVING : null)
    const currentReason = pauses.find(({ destination }) => destination === name)?.reason
    if (reason === null || reason === currentReason) {
      continue
    }

    if (!findDestinationByName(change.recorded, name)) {
      await addDestinationRow(fenced, schema, name, context)
    }
    if (currentReason !== undefined) {
      await liftMigrationPause(context, name)
    }

    // Don't attribute the pause to this construct if a renamed destination inherited it from an earlier deployment.
    const creation = pauses.some((existingPause) => existingPause.reason === reason) ? undefined : routing.creation
    await pause(context, name, reason, creation && requestOfPause(creation, name))
  }

  // Keep the former name paused. Otherwise the old relay could deliver a late event ahead of the moved ones.
  for (const { from } of moves) {
    await pause(context, from.name, MOVING)
  }

  const unfinished: Rename[] = []
  if (moves.length > 0) {
    await configure(fenced, schema, withFormerNames(routing, change, moves), context)
    await waitForOpenTransactions(context)
    for (const move of moves) {
      if (!(await moveBacklog(context, move.from.name, move.to.name))) {
        unfinished.push(move)
      }
    }
  }

  const stranded = await configure(fenced, schema, withFormerNames(routing, change, unfinished), context)
  for (const { name, lasting } of plans) {
    const isPaused = pauses.some(({ destination }) => destination === name) || moves.some(({ to }) => to.name === name)
    if (isPaused && lasting === null && !unfinished.some(({ to }) => to.name === name)) {
      await liftMigrationPause(context, name)
    }
  }

  const paused = [
    ...unfinished.map(
      ({ from, to }) =>
        `"${to.name}" is paused because there was not enough time to move the backlog from its former name "${from.name}". ` +
        'Run the migration again before resuming it',
    ),
    ...plans.flatMap(({ name, target, notice }) => {
      const resume = appendSchemaFlag(`outbox resume --destination ${name} --reason "subscribed"`, schema)
      const risk = parseReplacedTarget(notice ?? '') === null ? null : findSubscriptionRisk(target ?? '')
      const warning = risk === null ? '' : ` Risk: ${risk}.`
      return notice === null ? [] : [`"${name}" is paused. ${notice}.${warning} To resume: ${resume}`]
    }),
  ]
  return { stranded, paused }
}

async function readChange(context: BacklogContext, routing: Routing): Promise<DestinationChange> {
  const { database, schema } = context
  const { routes } = await readRecordedRouting(database, schema, context)
  const settingDigests = await readSettingDigests(database, schema, context).catch(ignoreOversize)
  const recorded = (await readDestinations(database, schema, context)).map((row) => {
    const { target, digest } = splitDigest(row.target)
    return { ...row, ...parseRecordedTarget(target), digest, eventTypes: getRoutedEventTypes(routes, row.name) }
  })

  const targets = new Map(Object.entries(routing.targets ?? {}))
  const endpoints = new Map(Object.entries(routing.endpoints ?? {}))
  const isInEffect = routing.isInEffect === true
  const wanted = routing.destinations.map((name) => {
    const endpoint = endpoints.get(name)
    const kept = targets.has(name) ? undefined : findDestinationByName(recorded, name)
    return {
      name,
      target: targets.get(name) ?? kept?.target ?? null,
      digest: endpoint === undefined ? kept?.digest : digestEndpoint(endpoint),
      hasEndpointOf: (other: string) => endpoint !== undefined && hasEndpoint(settingDigests, other, endpoint),
      eventTypes: getRoutedEventTypes(routing.routes, name),
      // On rollback, the previous bus or topic still has its subscribers.
      isUnsubscribed: !isInEffect && routing.unsubscribed?.includes(name) === true,
    }
  })
  return { recorded, wanted, isInEffect }
}

/**
 * The digests for hundreds of destinations can exceed the Data API's row size limit. Without them, a webhook that's
 * renamed during the upgrade keeps its backlog under the old name.
 */
function ignoreOversize(error: unknown): SettingDigests {
  if (error instanceof SqlError && error.kind === 'oversize') {
    return {}
  }
  throw error
}

function getRoutedEventTypes(routes: readonly Route[], destination: string): readonly string[] {
  return routes.filter((route) => listRouteDestinations(route).includes(destination)).map(({ eventType }) => eventType)
}

/**
 * Keeps the former names in `moves` configured so that the next migration knows their backlogs still need to be moved.
 */
function withFormerNames(
  { destinations, routes }: Routing,
  { wanted }: DestinationChange,
  moves: readonly Rename[],
): Routing {
  const targets = [
    ...wanted.flatMap(({ name, target, digest }) =>
      target === null ? [] : [[name, appendDigest(target, digest)] as const],
    ),
    ...moves.map(
      ({ from, to }) => [from.name, targetOfFormerName(appendDigest(from.target ?? '', from.digest), to.name)] as const,
    ),
  ]
  return {
    destinations: [...destinations, ...moves.map(({ from }) => from.name)],
    routes,
    targets: Object.fromEntries(targets),
  }
}

/** Has no effect if the destination is already paused. */
async function pause(
  context: BacklogContext,
  destination: string,
  reason: string,
  request: string = randomUUID(),
): Promise<void> {
  const change = { action: 'pause', destination, actor: deploymentActor, reason, request } as const
  await setPaused(context.fenced ?? context.database, context.schema, change, context)
}

/** Lifts a pause set by a migration. Rereads it first because an operator may have replaced it during a long move. */
export async function liftMigrationPause(context: BacklogContext, destination: string): Promise<void> {
  const { database, schema, fenced = database } = context
  const pauses = await readOperatorPauses(database, schema, context)
  if (
    !pauses.some((existingPause) => existingPause.destination === destination && canLiftPause(existingPause.reason))
  ) {
    return
  }

  const reason = 'The reason for the pause no longer applies'
  const change = { action: 'resume', destination, actor: deploymentActor, reason, request: randomUUID() } as const
  await setPaused(fenced, schema, change, context)
}
