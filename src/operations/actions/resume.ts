import type { SqlDatabase } from '../../core/ports/index.js'
import { readOperatorPauses, resumeIfUnchanged, wasRequested } from '../../store/actions/pause.js'
import type { PauseChange } from '../../store/shared/engine-port.js'
import { requireDestination } from './destination-name.js'
import { explainLostReply, type PauseResult } from './execute.js'
import { checkNoRenameConflict } from './unfinished-rename.js'

/**
 * Ends the pause that began at `pausedAtMs`. If another pause has replaced it, leaves that pause in place and returns it.
 *
 * @throws ConfigurationError if there is no such destination, or its rename is unfinished
 */
export async function resumeShownPause(
  database: SqlDatabase,
  schema: string,
  change: PauseChange,
  pausedAtMs: number | null,
): Promise<PauseResult> {
  await requireDestination(database, schema, change.destination)
  await checkNoRenameConflict(database, schema, change)

  const findResult = async () => ((await wasRequested(database, schema, change.request)) ? true : null)
  if (await explainLostReply(change.request, resumeIfUnchanged(database, schema, change, pausedAtMs), findResult)) {
    return { changed: true }
  }

  const pauses = await readOperatorPauses(database, schema)
  const heldBy = pauses.find(({ destination }) => destination === change.destination)
  return { changed: false, ...(heldBy && { heldBy }) }
}
