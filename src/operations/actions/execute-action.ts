import { OutboxError, SchemaError, SqlError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { applyAction } from '../../store/queue/actions.js'
import { setPaused } from '../../store/queue/pause.js'
import type { OperatorAction, PauseChange } from '../../store/shared/engine-port.js'
import { readMeta } from '../../store/queries/meta.js'
import { schemaVersion as currentVersion } from '../../store/shared/check-schema.js'
import { nameOfEngine } from '../../store/shared/engine-name.js'
import { requireDestination } from './destination-name.js'

const firstSchemaWithPause = 5

/**
 * Executes an action on events, with its entry in the audit log, and returns how many it changed.
 *
 * @throws SchemaError if a MySQL outbox lacks this release's routines
 * @throws OutboxError with the code `Unresolved` if no reply arrived before the timeout
 */
export async function executeAction(executor: SqlExecutor, schema: string, action: OperatorAction): Promise<number> {
  if ((await nameOfEngine(executor)) === 'mysql') await requireVersion(executor, schema, action.action, currentVersion)
  return explainLostReply(action.request, applyAction(executor, schema, action))
}

/**
 * Pauses or resumes a destination, with an entry in the audit log. Returns false if it was in that state already.
 *
 * @throws ConfigurationError if there is no such destination
 * @throws SchemaError if the outbox has not been migrated to a version that can pause
 */
export async function executePause(executor: SqlExecutor, schema: string, change: PauseChange): Promise<boolean> {
  const isMysql = (await nameOfEngine(executor)) === 'mysql'
  await requireVersion(executor, schema, change.action, isMysql ? currentVersion : firstSchemaWithPause)
  await requireDestination(executor, schema, change.destination)
  return explainLostReply(change.request, setPaused(executor, schema, change))
}

/** MySQL's routines get new names when they change, and the call of a missing one would be retried until its deadline. */
async function requireVersion(executor: SqlExecutor, schema: string, action: string, needed: number): Promise<void> {
  const { schemaVersion } = await readMeta(executor, schema)
  if (schemaVersion >= needed) return
  throw new SchemaError(`${action} needs schema version ${needed}, and "${schema}" has ${schemaVersion}: run "outbox migrate"`)
}

async function explainLostReply<Result>(request: string, call: Promise<Result>): Promise<Result> {
  try {
    return await call
  } catch (error) {
    if (!(error instanceof SqlError && error.kind === 'ambiguous')) throw error
    const advice = `it is unknown whether the action took effect; if it did, the audit log has an entry with request ${request}`
    throw new OutboxError('Unresolved', `${advice}: ${error.message}`, { cause: error })
  }
}
