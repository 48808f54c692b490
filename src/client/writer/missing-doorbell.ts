import { doorbellState } from '../../core/model/invocation.js'
import { emitWarning } from '../../platform/node-process.js'

/** Warns once per process if the relay should be invoked after each commit but the process has no doorbell. */
export function warnIfDoorbellMissing(): void {
  const state = doorbellState()
  if (state.exists || state.isChecked) {
    return
  }
  state.isChecked = true

  // Check for `process` because some runtimes that the writer supports don't define it.
  if (typeof process === 'undefined' || process.env['OUTBOX_RING_AFTER_COMMIT'] !== 'on') {
    return
  }

  emitWarning(
    'OUTBOX_RING_AFTER_COMMIT is "on", but this database client does not invoke the relay. Call createDoorbell() when the service ' +
      'starts, and call ring() after each commit. Otherwise, events wait for the next scheduled run of the relay',
    'DoorbellWarning',
  )
}
