import type { SqlCallOptions, SqlExecutor } from '../../../core/ports/index.js'
import { nameOfEngine } from '../../shared/engine-name.js'
import { boolean, text, textOrNull } from '../../shared/row.js'
import { LOCAL_NAMES_SCHEMA } from './local-names.js'
import { readStatements, type Takeover } from './sql-files.js'

/** An outbox or inbox that the first release installed. */
export interface Format1Table {
  readonly schema: string
  readonly table: Takeover['table']
  readonly state: 'untouched' | 'unfinished' | 'finished'
  /** The schema that now holds the events of an outbox, or null if they have not moved. */
  readonly movedTo: string | null
  /** Whether the current user may alter it. */
  readonly isOwned: boolean
}

/** Lists every outbox and inbox of format 1 in the database, including those that have been taken over. */
export async function listFormat1(executor: SqlExecutor, options?: SqlCallOptions): Promise<readonly Format1Table[]> {
  if ((await nameOfEngine(executor, options)) !== 'postgres') return []
  const { rows } = await executor.execute({ sql: readStatements('find').join(), repeatable: true }, options)
  return rows
    .map((row): Format1Table => {
      const stateAtRest = boolean(row, 'is_switched') ? 'finished' : 'untouched'
      return {
        schema: text(row, 'schema_name'),
        table: text(row, 'name') === 'outbox' ? 'outbox' : 'outbox_inbox',
        state: boolean(row, 'is_unfinished') ? 'unfinished' : stateAtRest,
        movedTo: textOrNull(row, 'moved_to'),
        isOwned: boolean(row, 'is_owned'),
      }
    })
    .filter(({ schema }) => schema !== LOCAL_NAMES_SCHEMA)
}

/** Lists what is left to take over. It is one query of the catalogue, which needs no permission. */
export async function findFormat1(executor: SqlExecutor, options?: SqlCallOptions): Promise<readonly Format1Table[]> {
  return (await listFormat1(executor, options)).filter(({ state }) => state !== 'finished')
}

/** Picks the table that belongs to a schema by its name: the one in that schema, else the old default for the new default. */
export function pickByName<Table extends Format1Table>(tables: readonly Table[], schema: string): Table | undefined {
  const inSchema = (name: string): Table | undefined => tables.find((table) => table.schema === name)
  return inSchema(schema) ?? (schema === 'outbox' ? inSchema('public') : undefined)
}
