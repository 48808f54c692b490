// The checks of `outbox doctor` on adopted tables.
import { inSchema } from '../../config/problem.js'
import { SqlError } from '../../core/model/errors.js'
import type { SqlDatabase } from '../../core/ports/index.js'
import { adoptionEngineOf, type AdoptionContext } from '../../store/adoption/context.js'
import { readRecords, type AdoptionRecord } from '../../store/adoption/records.js'
import { readMeta } from '../../store/queries/meta.js'
import {
  sourceOf,
  triggerPrefix,
  type AdoptionEngine,
  type InstalledTrigger,
  type RunSql,
  type TableState,
} from '../../store/shared/adoption-port.js'
import { isPermissionDenied } from '../../store/shared/check-schema.js'
import type { Check } from '../format/checks.js'
import { describeConstraint, readMarking, touchedConstraints } from './mark.js'
import { adoptCommandLine, undoCommandLine } from './options.js'

const FIRST_SCHEMA_VERSION = 18

interface Problem {
  readonly text: string
  readonly help: string
}

/** Returns one check for each table that is adopted. */
export async function checkAdoptions(database: SqlDatabase, schema: string): Promise<readonly Check[]> {
  if ((await readMeta(database, schema)).schemaVersion < FIRST_SCHEMA_VERSION) return []
  const engine = await adoptionEngineOf(database)
  const checks: Check[] = []
  for (const record of await readRecords({ database, engine, schema })) {
    if (record.state !== 'undone') checks.push(await checkAdoption({ database, engine, schema }, record))
  }
  return checks
}

async function checkAdoption(
  { database, engine, schema }: Pick<AdoptionContext, 'database' | 'engine' | 'schema'>,
  record: AdoptionRecord,
): Promise<Check> {
  const { definition } = record
  const source = sourceOf(definition.table)
  const failed = (text: string, help: string): Check => ({
    name: 'adoption',
    ok: false,
    heals: false,
    text: `${source} ${text}`,
    help,
  })
  const undo = undoCommandLine(engine, schema, definition.table)
  const table = await engine.readTableState(database, schema, definition.table)
  const columns = Object.keys(table.columns)
  if (columns.length === 0) return failed('was dropped or renamed, or this user cannot see it', `if it is gone, run ${undo}`)

  const problem =
    findProblem(record, table, undo) ??
    findTriggerProblem(record, await engine.readTriggers(database), schema) ??
    (await findNewConstraint(engine, database, record))
  if (typeof problem === 'object') {
    const command = inSchema(adoptCommandLine(engine, definition, columns), schema)
    return failed(problem.text, `${problem.help}; the command in use: ${command}`)
  }
  const limit = problem === 'unreadable' ? '; this user may not read it, so its constraints were not checked' : ''
  return { name: 'adoption', ok: true, text: `${source} is forwarded${limit}` }
}

function findProblem({ state, definition }: AdoptionRecord, table: TableState, undo: string): Problem | undefined {
  const missing = definition.triggers.filter((name) => !table.enabledTriggers.includes(name))
  if (missing.length > 0) {
    const isRecoverable = definition.wasAlwaysMarked
    return {
      text: `lacks the trigger ${missing.join(' and ')}, or it is disabled, so new rows may not be sent`,
      help: `${isRecoverable ? 'run' : `run ${undo}, and then`} outbox adopt again, with a --pending that selects the missed rows`,
    }
  }
  const changes = Object.entries(definition.columns).flatMap(([name, type]) => {
    if (!Object.hasOwn(table.columns, name)) return [`the column ${name} is gone`]
    return table.columns[name] === type ? [] : [`the column ${name} was ${type} and is ${table.columns[name]}`]
  })
  if (changes.length > 0) {
    return {
      text: `has changed: ${changes.join(', ')}`,
      help: 'run outbox adopt again, with every option, corrected for the change',
    }
  }
  if (state !== 'moving') return undefined
  return {
    text: 'has pending rows that are still being moved, and new rows with an ordering key wait behind them',
    help: 'if outbox adopt is no longer running, run it again with the same options',
  }
}

async function findNewConstraint(
  engine: AdoptionEngine,
  database: SqlDatabase,
  { definition: { table: name, mark, constraints: known } }: AdoptionRecord,
): Promise<Problem | 'unreadable' | undefined> {
  const marked = Object.keys(mark)
  if (marked.length === 0 || known === undefined) return undefined
  const table = await engine.readTable(database, name.schema, name.name)
  if (table === undefined) return 'unreadable'
  const run: RunSql = async (sql) => (await database.execute({ sql, repeatable: true })).rows
  try {
    const added = touchedConstraints(await readMarking(engine, run, table, marked)).filter((one) => !known.includes(one.name))
    if (added.length === 0) return undefined
    return {
      text: `has gained ${added.map(describeConstraint).join(' and ')}, so its mark may fail an INSERT`,
      help: 'run outbox adopt again with the same options, which checks the mark',
    }
  } catch (error) {
    if (error instanceof SqlError && isPermissionDenied(error)) return 'unreadable'
    throw error
  }
}

/** Both problems are typical of a restored dump. */
function findTriggerProblem(
  { definition: { table } }: AdoptionRecord,
  installed: readonly InstalledTrigger[],
  schema: string,
): Problem | undefined {
  const triggers = installed.filter(({ name }) => name.startsWith(triggerPrefix(schema, table)))
  const again = 'run outbox adopt again with the same options'
  const copy = triggers.find((trigger) => sourceOf(trigger.table) !== sourceOf(table))
  if (copy !== undefined) {
    return {
      text: `shares its trigger with ${sourceOf(copy.table)}, whose new rows are sent too`,
      help: `${again}, which removes the trigger from the other table`,
    }
  }
  const definer = triggers.find(({ missingDefiner }) => missingDefiner !== undefined)?.missingDefiner
  if (definer === undefined) return undefined
  return {
    text: `has a trigger whose definer ${definer} does not exist, so every INSERT fails`,
    help: `${again}, as a user that will stay`,
  }
}
