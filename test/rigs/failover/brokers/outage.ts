import type { Traffic } from '../traffic.js'

/** Throws if the relay counted an event as delivered while the broker couldn't replicate it. */
export async function checkStillQueued(traffic: Traffic, eventId: string): Promise<void> {
  const rows = await traffic.query(`SELECT 1 FROM outbox.queue WHERE event_id = '${eventId}'`)
  if (rows.length === 0) {
    throw new Error(`event ${eventId} was marked as delivered while the broker had too few replicas`)
  }
}

/** Errors count as "not yet" because a cluster can't describe itself during an election. */
export const CLUSTER_POLL = { seconds: 180, intervalMs: 200, ignoreErrors: true }
