import type { Deadline } from '../model/deadline.js'
import type { OutboxStore, Telemetry } from '../ports/index.js'

/**
 * Reports events that are in no queue and have no receipt, which nothing else would notice. Each call examines the newest events
 * and the next page of a scan through all others.
 */
export async function checkLostEvents(
  store: Pick<OutboxStore, 'findLostEvents' | 'moveEventScan'>,
  telemetry: Telemetry,
  deadline: Deadline,
): Promise<void> {
  const { events, scan } = await store.findLostEvents({ deadline })
  telemetry.metric('LostEvents', events)
  if (scan.nextId !== scan.startId) await store.moveEventScan(scan, { deadline })
}
