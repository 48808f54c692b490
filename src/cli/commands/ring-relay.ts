import { createRing, loadLambdaSdk, type Ring } from '../../client/doorbell/ring.js'
import { deadlineAfter } from '../../core/model/deadline.js'
import { systemClock } from '../../db/shared/system-clock.js'
import { printable } from '../../operations/format/escape.js'
import { readSchedule } from '../../store/meta/schedule.js'
import { regionOf, type Connection } from '../options/connection.js'
import type { Terminal } from '../output/terminal.js'
import { formatAge } from '../output/text.js'
import { withDatabase } from './command.js'

const READ_TIMEOUT_MS = 5_000
/** An operator's machine may be far from the region, and may have to fetch credentials first. */
const RING_TIMEOUT_MS = 10_000

/**
 * Returns what follows each change by an operator. It rings the relay in profile `on-demand`, or says why it could not, and never
 * rejects. A change that makes no event due rings too, because an alarm keeps its state until the monitor runs again.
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
    const read = withDatabase(connection, (database) => readSchedule(database, schema, { deadline }), [])
    const schedule = await read.catch(() => null)
    // No profile may be recorded, and the role outbox_eraser may not read it. A needless ring does no harm, so then the
    // function's name decides.
    if (schedule === null ? functionName === '' : schedule.profile !== 'on-demand') return

    ring ??= createRing(loadLambdaSdk(), arn && regionOf(arn))
    const reason = await ring(functionName, RING_TIMEOUT_MS)
    // The console rings after each batch.
    if (reason !== null && reason !== lastReason) {
      const limit = schedule ? `, for up to ${formatAge(schedule.tickSeconds)}` : ''
      terminal.err(
        `outbox: the relay was not invoked: ${printable(reason)}. Due events and alarms wait for its next run${limit}, unless you invoke its function\n`,
      )
    }
    lastReason = reason
  }
}
