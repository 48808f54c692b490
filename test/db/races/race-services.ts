import { setTimeout as pause } from 'node:timers/promises'
import type { ServiceConnection } from '../../support/database/connection.js'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import type { EventType } from './race-record.js'
import type { Race } from './race.js'

/**
 * Services wait while committed events outnumber delivered messages by more than this. Otherwise, on a busy machine,
 * claims miss their short send deadline, and the backlog grows too large to drain before the test times out.
 */
const MAX_LEAD_EVENTS = 1000
const KEYS = 1000
const TYPES: readonly EventType[] = ['One', 'Two', 'All', 'One', 'Two', 'All', 'Late']

/** Chooses the event type and the ordering keys for one INSERT. */
export type Workload = (random: () => number) => { readonly type: EventType; readonly keys: readonly (string | null)[] }

const mixedWorkload: Workload = (random) => ({
  type: TYPES[Math.floor(random() * TYPES.length)]!,
  // Some keys are busier than others.
  keys: Array.from({ length: 1 + Math.floor(random() * 8) }, () =>
    random() < 0.1 ? null : `k${Math.floor(random() ** 3 * KEYS)}`,
  ),
})

/** Simulates a service that runs transactions until the load stops. */
export async function write(race: Race, workload = mixedWorkload): Promise<void> {
  const { committed, messages } = race.record
  while (race.isUnderLoad) {
    if (committed.size - messages.size > MAX_LEAD_EVENTS) {
      await pause(20)
      continue
    }

    const client = await race.rig.connect().catch(() => undefined)
    let error: unknown
    if (client !== undefined) {
      error = await runTransaction(race, client, workload).catch((cause: unknown) => cause)
    }
    client?.end(error !== undefined) // Closing the connection rolls back any open transaction.

    // Transactions deadlock if they lock two keys in opposite order.
    const isDeadlock = ['40P01', 'ER_LOCK_DEADLOCK'].includes(
      String((error as { readonly code?: string } | undefined)?.code),
    )
    if (isDeadlock) {
      race.count('deadlocks of services')
    } else if (error !== undefined && !race.isOutage(error)) {
      race.errors.add(`a service could not write: ${(error as Error).message}`)
    }
    await pause(race.random() * 40)
  }
}

async function runTransaction(race: Race, client: ServiceConnection, workload: Workload): Promise<undefined> {
  const { record, random } = race
  const ids: string[] = []
  await client.query('BEGIN')

  for (let statement = 0; statement < (random() < 0.2 ? 3 : 1); statement++) {
    const { type, keys } = workload(random)
    const rows = keys.map((key) => ({ id: nextEventId(), key }))
    const values = rows.map(({ id, key }) => `('${id}', '${type}', ${key === null ? 'NULL' : `'${key}'`}, '{}')`)
    await client.query(`INSERT INTO outbox.events (id, event_type, ordering_key, payload) VALUES ${values.join(', ')}`)
    ids.push(...rows.map(({ id }) => id))
    if (random() < 0.05) {
      await pause(random() * 50)
    }
  }
  if (random() < 0.2) {
    for (const id of ids) {
      record.rolledBack.add(id)
    }
    await client.query('ROLLBACK')
    return
  }
  record.commits.push(...ids)
  await client.query('COMMIT')
  for (const id of ids) {
    record.committed.add(id)
  }
}
