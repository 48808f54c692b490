// Checks the existing rows of a table against a mapping, and changes nothing.
import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlRow } from '../../core/ports/index.js'
import type { AdoptionContext } from '../../store/adoption/context.js'
import { fieldsThatMayFail, fieldSql, mappedColumns, orderSql, tableSql } from '../../store/adoption/move-sql.js'
import { eventFields, type Adoption, type EventField } from '../../store/shared/adoption-port.js'
import { integer, single, text, textOrNull } from '../../store/shared/row.js'
import { checkPendingRows, probe } from './plan.js'

export interface RowProblem {
  readonly reason: string
  /** It is null if an expression fails, because the database stops at the first such row. */
  readonly rows: number | null
  readonly exampleId: string | null
}

export interface DryRun {
  /** The number of pending rows, or null without --pending. */
  readonly pending: number | null
  readonly checked: number
  readonly problems: readonly RowProblem[]
  /** Destinations that some rows name and the outbox does not have. */
  readonly unknownDestinations: readonly string[]
  /** The event of the first row that fits, with long values cut off. */
  readonly example: Readonly<Record<string, string>> | null
}

/** Without pending rows, so many others stand in for the rows to come. */
const SAMPLE_ROWS = 1000
const EXAMPLE_CHARACTERS = 500

export async function dryRun(context: AdoptionContext, adoption: Adoption): Promise<DryRun> {
  const { engine, schema } = context
  const { table, pending } = adoption
  const query = (sql: string): Promise<readonly SqlRow[]> => probe(context, table, '--map', (run) => run(sql))
  const pendingCount = pending === undefined ? null : await checkPendingRows(context, adoption, pending)
  // A LIMIT also makes the database compute each value once.
  const rowsOf = (columns: string, maxRows = Number.MAX_SAFE_INTEGER): string => {
    const select = `SELECT ${columns} FROM ${tableSql(engine, table)}`
    if (pending === undefined || pendingCount === 0) return `(${select} LIMIT ${SAMPLE_ROWS}) AS mapped`
    const order = maxRows === SAMPLE_ROWS ? `ORDER BY ${orderSql({ engine, adoption, pending })}` : ''
    return `(${select} WHERE (${pending.condition}) ${order} LIMIT ${maxRows}) AS mapped`
  }

  const problems: RowProblem[] = []
  const failed: EventField[] = []
  for (const field of fieldsThatMayFail(adoption)) {
    try {
      await probe(context, table, `--map ${field}`, async (run) => {
        await run(`SELECT MAX(LENGTH(value)) AS longest FROM ${rowsOf(`${fieldSql(engine, adoption, field)} AS value`)}`)
        await engine.requireNoWarning?.(run)
      })
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error
      failed.push(field)
      problems.push({ reason: error.message, rows: null, exampleId: null })
    }
  }

  const columns = mappedColumns(engine, adoption, failed)
  const checked = `(SELECT ${engine.findRowProblem(schema)} AS problem, source_id FROM ${rowsOf(columns)} LIMIT ${Number.MAX_SAFE_INTEGER}) AS checked`
  // Reasons that differ only in a size are one problem.
  const groups = await query(`SELECT MIN(problem) AS reason, COUNT(*) AS total, MIN(LEFT(source_id, 100)) AS example_id
    FROM ${checked}
    GROUP BY REGEXP_REPLACE(problem, '[0-9]+', '')
    ORDER BY 2 DESC, 1`)
  for (const group of groups) {
    const reason = textOrNull(group, 'reason')
    if (reason === null || failed.some((field) => reason.startsWith(`${field} `))) continue
    problems.push({ reason, rows: integer(group, 'total'), exampleId: textOrNull(group, 'example_id') })
  }

  const hasDestination = adoption.fields.some(({ field }) => field === 'destination' && !failed.includes(field))
  const unknown = hasDestination
    ? await query(`SELECT DISTINCT LEFT(destination, 255) AS name
        FROM ${rowsOf(`${fieldSql(engine, adoption, 'destination')} AS destination`)}
        WHERE destination <> '' AND NOT EXISTS (
          SELECT 1 FROM ${engine.ownTable(schema, 'destinations')} AS known WHERE known.name = destination AND known.configured
        )
        ORDER BY 1
        LIMIT 20`)
    : []

  const shown = eventFields.map((field) => `LEFT(${exampleSql(context, field)}, ${EXAMPLE_CHARACTERS}) AS ${field}`)
  const examples = await query(
    `SELECT ${shown.join(', ')} FROM ${rowsOf(columns, SAMPLE_ROWS)} WHERE ${engine.findRowProblem(schema)} IS NULL LIMIT 1`,
  )
  const example = examples.length === 0 ? undefined : Object.entries(single(examples)).filter(([, value]) => value !== null)
  return {
    pending: pendingCount,
    checked: groups.reduce((sum, group) => sum + integer(group, 'total'), 0),
    problems,
    unknownDestinations: unknown.map((row) => text(row, 'name')),
    example: example === undefined ? null : Object.fromEntries(example.map(([name, value]) => [name, String(value)])),
  }
}

function exampleSql({ engine, schema }: AdoptionContext, field: EventField): string {
  if (field === 'headers') return engine.call(schema, 'adopted_headers', ['headers', 'source_id'])
  if (field !== 'id') return field
  return `CONCAT(${engine.call(schema, 'adopted_event_id', ['source', 'source_id', 'event_type', 'payload'])}, '')`
}
