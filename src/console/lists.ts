// Reads the console's lists. Each response says which filter and time it used, and an action reuses both.
import { ConfigurationError } from '../core/model/errors.js'
import type { SqlDatabase } from '../core/ports/index.js'
import { excludeLaterChanges } from '../operations/actions/bound-filter.js'
import { resolveFilter } from '../operations/input/event-ids.js'
import { explainInvalidTime, parseTime } from '../operations/input/time.js'
import { findRenames } from '../store/actions/actions.js'
import { readAuditedEventIds } from '../store/actions/audit-log.js'
import { readOperatorPauses } from '../store/actions/pause.js'
import { MAX_LISTED_ROWS, readEventsPage } from '../store/list/browse.js'
import { listEvents } from '../store/list/events.js'
import { readKeyEvents } from '../store/list/key-events.js'
import { readGroups } from '../store/list/queued-groups.js'
import { readDestinations } from '../store/meta/destinations.js'
import { readDatabaseNowMs } from '../store/monitor/doctor.js'
import type { EventFilter } from '../store/shared/engine-port.js'
import type { Calls, ResolvedView, View } from './contract.js'

export async function listMatchingEvents(
  database: SqlDatabase,
  schema: string,
  { order, limit, cursor, ...view }: Calls['events']['request'],
): Promise<Calls['events']['answer']> {
  // A replay includes the events that a destination received under a former name, so its list must too.
  const { status, destination } = view.filter
  const isReplayable = status === 'delivered' || status === 'discarded'
  const [resolved, renames] = await Promise.all([
    resolveView(database, schema, view),
    isReplayable ? findRenames(database, schema, destination) : undefined,
  ])

  const search = { ...buildSearchFilter(view, resolved), order, limit, cursor, isQueuedOnly: view.isOpen }
  return { ...resolved, ...(await readEventsPage(database, schema, { ...search, renames })) }
}

export async function countMatchingEvents(
  database: SqlDatabase,
  schema: string,
  view: View,
): Promise<Calls['groups']['answer']> {
  const resolved = await resolveView(database, schema, view)
  return { ...resolved, ...(await readGroups(database, schema, buildSearchFilter(view, resolved))) }
}

export async function listKeyEvents(
  database: SqlDatabase,
  schema: string,
  key: Calls['key']['request'],
): Promise<Calls['key']['answer']> {
  const nowMs = await readDatabaseNowMs(database)
  const [events, destinations, pauses] = await Promise.all([
    readKeyEvents(database, schema, key),
    readDestinations(database, schema),
    readOperatorPauses(database, schema),
  ])

  return {
    ...events,
    nowMs,
    isConfigured: destinations.some(({ name, configured }) => name === key.destination && configured),
    pause: pauses.find(({ destination }) => destination === key.destination) ?? null,
  }
}

export async function listAuditedEvents(
  database: SqlDatabase,
  schema: string,
  { auditIds, offset, limit }: Calls['auditedEvents']['request'],
): Promise<Calls['auditedEvents']['answer']> {
  const ids = await readAuditedEventIds(database, schema, { auditIds, offset, limit: limit + 1 })
  const search = { ids: ids.slice(0, limit), order: 'oldest', limit: MAX_LISTED_ROWS } as const
  return { events: await listEvents(database, schema, search), more: ids.length > limit }
}

/** @throws ConfigurationError if a time is invalid or a time range is empty */
export async function resolveView(
  database: SqlDatabase,
  schema: string,
  { filter, times = {} }: View,
): Promise<ResolvedView> {
  const [nowMs, resolvedFilter] = await Promise.all([
    readDatabaseNowMs(database),
    resolveFilter(database, schema, filter, 'filter.ids'),
  ])
  const resolvedTimes = Object.entries(times).map(([field, text]) => {
    const epochMs = parseTime(text, nowMs)
    if (epochMs === null) {
      throw new ConfigurationError(`times.${field}`, `"${text}" is not a time. ${explainInvalidTime(text)}`)
    }
    return [field, epochMs] as const
  })

  const timedFilter: EventFilter = { ...resolvedFilter, ...Object.fromEntries(resolvedTimes) }
  checkPeriods(timedFilter)
  return { filter: timedFilter, nowMs }
}

/** @throws ConfigurationError if a time range doesn't end after it starts */
export function checkPeriods({ fromMs, untilMs, writtenFromMs, writtenUntilMs }: EventFilter): void {
  if ((fromMs ?? -Infinity) >= (untilMs ?? Infinity)) {
    throw new ConfigurationError('filter.untilMs', '"Until" must be later than "From"')
  }
  if ((writtenFromMs ?? -Infinity) >= (writtenUntilMs ?? Infinity)) {
    throw new ConfigurationError('filter.writtenUntilMs', '"Written until" must be later than "Written from"')
  }
}

/** Applies the same time limit as an action on pending or failed events. The limit also excludes scheduled events. */
function buildSearchFilter({ isOpen }: View, { filter, nowMs }: ResolvedView): EventFilter {
  const isDue = isOpen === true || filter.status === 'pending' || filter.status === 'failed'
  return isDue ? excludeLaterChanges(filter, nowMs) : filter
}
