import { createRing, loadLambdaSdk, type Ring } from '../../client/doorbell/ring.js'
import { formatAge } from '../../operations/format/text.js'
import { deadlineAfter } from '../../platform/deadline.js'
import { printable } from '../../platform/escape.js'
import { systemClock } from '../../platform/system-clock.js'
import { readSchedule } from '../../store/meta/schedule.js'
import { parseRegion, type Connection } from '../options/connection.js'
import type { Terminal } from '../output/terminal.js'
import { withDatabase } from './command.js'

const READ_TIMEOUT_MS = 5_000
/** The timeout for invoking the relay. It allows time to fetch credentials and reach a distant region. */
const RING_TIMEOUT_MS = 10_000

/**
 * Returns a function to call after each operator change. With the `on-demand` profile, it invokes the relay, printing a
 * warning instead of rejecting on failure. This is needed even if no events became due because alarms only update when
 * the monitor runs.
 */
export function createRingRelay(connection: Connection, terminal: Terminal): () => Promise<void> {
  const { databaseOptions, schema } = connection
  const functionName = terminal.environment['OUTBOX_RELAY_FUNCTION'] ?? ''
  const clusterArn = databaseOptions.kind === 'data-api' ? databaseOptions.resourceArn : undefined
  const arn = functionName.startsWith('arn:') ? functionName : clusterArn

  let ring: Ring | undefined
  let lastReason: string | null = null

  return async () => {
    const deadline = deadlineAfter(systemClock, Math.min(READ_TIMEOUT_MS, 1000 * connection.timeoutSeconds))
    const scheduleRead = withDatabase(connection, (database) => readSchedule(database, schema, { deadline }), [])
    const schedule = await scheduleRead.catch(() => null)
    // The profile is unknown if it wasn't recorded or the user only has the `outbox_eraser` role. An extra invocation
    // is harmless, so in that case invoke the function if its name is configured.
    if (schedule === null ? functionName === '' : schedule.profile !== 'on-demand') {
      return
    }

    ring ??= createRing(loadLambdaSdk(), arn && parseRegion(arn))
    const reason = await ring(functionName, RING_TIMEOUT_MS)
    // Don't repeat the same warning, since the console invokes the relay after every batch.
    if (reason !== null && reason !== lastReason) {
      const limit = schedule ? `, for up to ${formatAge(schedule.tickSeconds)}` : ''
      terminal.err(
        `outbox: the relay was not invoked: ${printable(reason)}. Due events and alarm updates will wait for its next run${limit}. To avoid the delay, invoke the relay function\n`,
      )
    }
    lastReason = reason
  }
}
