import type { MigrationContext } from '../../schema/port.js'
import { engines } from '../../engine.js'
import { integer, single } from '../../shared/row.js'
import type { Format1Table } from './find.js'
import { runSteps } from './steps.js'

export interface TakeoverReport {
  /** The tables of format 1 that this call took over, such as `public.outbox`. */
  readonly takenOver: readonly string[]
  /** What was left alone or needs checking, each with its reason and cure. */
  readonly warnings: readonly string[]
}

export const nothingTakenOver: TakeoverReport = { takenOver: [], warnings: [] }

/** This many of the highest event ids, which are usually the newest, are compared between the two inboxes. */
const SAMPLE_ROWS = 100

/** Links an inbox of format 1 with the installed one, and copies its rows. */
export async function linkInbox(context: MigrationContext, inbox: Format1Table): Promise<TakeoverReport> {
  const name = `${inbox.schema}.outbox_inbox`
  const leaveAlone = (reason: string): TakeoverReport => ({
    takenOver: [],
    warnings: [`${name} was not linked with ${context.schema}.inbox, because ${reason}`],
  })
  if (inbox.state === 'finished') return nothingTakenOver
  if (!inbox.isOwned) return leaveAlone('it belongs to another user: run outbox migrate --inbox as that user')
  if (inbox.state === 'untouched' && (await servesTwoConsumers(context, inbox))) {
    return leaveAlone(
      'both hold the same recent events. If two consumers use them, linking would make each skip events. If one consumer does, ' +
        `delete the rows of ${name} that the other table has too, and run outbox migrate --inbox`,
    )
  }
  await runSteps({ context, oldSchema: inbox.schema, table: 'outbox_inbox' }, [
    { name: 'link', files: ['link-inbox'] },
    { name: 'copy', files: ['copy-inbox'] },
  ])
  return { takenOver: [name], warnings: [] }
}

/** One consumer that changed tables has few events in both. Two consumers of the same events have nearly all of them in both. */
async function servesTwoConsumers(context: MigrationContext, inbox: Format1Table): Promise<boolean> {
  const sql = `
    SELECT count(*) AS in_both
    FROM (SELECT * FROM ${engines.postgres.quoted(inbox.schema)}.outbox_inbox ORDER BY event_id DESC LIMIT ${SAMPLE_ROWS}) AS sample
    JOIN ${engines.postgres.quoted(context.schema)}.inbox USING (event_id)
    WHERE inbox.replay_id = ''
      AND inbox.handled_at <> sample.handled_at`
  const { rows } = await context.database.execute({ sql, repeatable: true }, context)
  return integer(single(rows), 'in_both') > SAMPLE_ROWS / 2
}
