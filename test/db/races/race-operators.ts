import { CONFIGURED, LATE_ROUTE, ROUTED_DESTINATIONS, ROUTES } from './race-record.js'
import type { Race } from './race.js'

/** Runs random operator actions and deployments, one at a time, alongside the relays. */
export async function operate(race: Race): Promise<void> {
  const { random } = race.rig.dialect
  await act(race, 'discard', { ids: [...race.poison] }, 0.05)

  const failedIds = await queryEventIds(
    race,
    `SELECT event_id AS id FROM outbox.queue WHERE failed_at IS NOT NULL ORDER BY ${random} LIMIT 10`,
  )
  await act(race, 'redrive', { ids: failedIds.slice(0, 6) })
  await act(race, 'release', { ids: failedIds.slice(6, 8) })
  await act(race, 'discard', { ids: failedIds.slice(8) })

  const queuedIds = await queryEventIds(race, `SELECT event_id AS id FROM outbox.queue ORDER BY ${random} LIMIT 3`)
  await act(
    race,
    'reroute',
    { ids: queuedIds.slice(0, 1), to: ROUTED_DESTINATIONS[Math.floor(race.random() * 3)] },
    0.3,
  )
  await act(race, 'discard', { ids: queuedIds.slice(1, 2) }, 0.3)
  await act(race, 'acknowledge', { ids: queuedIds.slice(2) }, 0.3)
  await act(race, 'send', {}, 0.3)

  if (race.injects(0.2)) {
    await tolerateOutage(race, race.rig.act('replay', {}, { maxRows: 10 }))
    race.count('replays')
  }
  if (race.injects(0.1)) {
    const routes = race.random() < 0.5 ? ROUTES : [...ROUTES, LATE_ROUTE]
    await tolerateOutage(race, race.rig.configure(CONFIGURED, routes))
    race.count('deployments')
  }
}

/** Makes every failed or delayed event due and discards the poison events. */
export async function sendAll(race: Race): Promise<void> {
  for (const action of ['redrive', 'send']) {
    await tolerateOutage(race, race.rig.act(action, {}))
  }
  if (race.poison.size > 0) {
    await tolerateOutage(race, race.rig.act('discard', { ids: [...race.poison] }))
  }
}

async function act(
  race: Race,
  action: string,
  filter: { readonly ids?: readonly string[]; readonly to?: string | undefined },
  probability = 1,
): Promise<void> {
  if (filter.ids?.length === 0 || race.random() >= probability) {
    return
  }
  const events = await tolerateOutage(race, race.rig.act(action, filter))
  race.count(action, events ?? 0)
}

/** Returns an empty list if the server is down. */
export async function queryEventIds(race: Race, sql: string): Promise<readonly string[]> {
  const rows = await tolerateOutage(race, race.rig.query<{ id: string }>(sql))
  return (rows ?? []).map(({ id }) => id)
}

/** Returns the call's result, or undefined if it fails. Records any error that isn't an outage. */
export async function tolerateOutage<Value>(race: Race, call: Promise<Value>): Promise<Value | undefined> {
  try {
    return await call
  } catch (error) {
    if (!race.isOutage(error)) {
      race.errors.add(`an operator's call failed: ${String(error)}`)
    }
    return undefined
  }
}
