import { Argument, Command, InvalidArgumentError, Option } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlDatabase } from '../../core/ports/index.js'
import { isUnresolved } from '../../operations/actions/execute.js'
import { findPayloadProblem, type PayloadProblem } from '../../operations/actions/payload-problem.js'
import {
  type Audit,
  type Correction,
  discardRefusedRows,
  openRefusedRow,
  sendRefusedRows,
} from '../../operations/actions/refused-rows.js'
import { REFUSED_ROW_RISKS } from '../../operations/actions/risks.js'
import { printableJson } from '../../platform/escape.js'
import { pluralize } from '../../platform/text.js'
import {
  listRefusedRows,
  readRefusedValues,
  type RefusedRow,
  type RefusedRowFilter,
} from '../../store/adoption/refused-rows.js'
import { readDatabaseNowMs } from '../../store/monitor/doctor.js'
import { addConnectionOptions, type Connection, type ConnectionOptions, readConnection } from '../options/connection.js'
import { addCorrectionOptions, correctionFlags, type CorrectionOptions, readCorrection } from '../options/correction.js'
import { limitUpTo, readReason, reasonOption } from '../options/option.js'
import { exitCode } from '../output/exit-code.js'
import { withProgress } from '../output/progress.js'
import {
  describeRefusal,
  formatRefusedDetails,
  formatRefusedRows,
  formatRowSample,
  SAMPLE_ROWS,
} from '../output/refused-text.js'
import { writeJson } from '../output/terminal.js'
import { readActor } from './actor.js'
import { type CommandContext, formatExamples, jsonFlag, withOutboxToChange } from './command.js'

interface RefusedOptions extends ConnectionOptions, CorrectionOptions {
  readonly row?: readonly number[]
  readonly table?: string
  readonly column?: string
  readonly all?: true
  readonly payload?: true
  readonly sourceRow?: true
  readonly dryRun?: true
  readonly limit?: number
  readonly reason?: string
  readonly json?: true
}

const changeFlags = ['all', 'limit', 'dryRun', 'reason'] as const
/** The flags that each action accepts in addition to the common ones. */
const flagsByAction = {
  list: ['all', 'limit'],
  show: ['payload', 'sourceRow'],
  send: [...changeFlags, ...correctionFlags],
  discard: changeFlags,
} as const satisfies Record<string, readonly (keyof RefusedOptions)[]>
type Action = keyof typeof flagsByAction

const doneByAction = { send: 'sent', discard: 'discarded' } as const

/** The selected rows and the context needed to act on them. */
interface Selection extends CommandContext {
  readonly database: SqlDatabase
  readonly connection: Connection
  readonly options: RefusedOptions
  readonly filter: RefusedRowFilter
  readonly rows: readonly RefusedRow[]
  /** Whether more rows match than the limit allows. */
  readonly more: boolean
}

/** Creates `outbox refused`. */
export function createRefusedCommand(context: CommandContext): Command {
  const command = new Command('refused')
    .description('List, correct and send, or discard rows from adopted tables that could not be converted to events.')
    .addArgument(
      new Argument('[action]', 'what to do with the rows').choices(Object.keys(flagsByAction)).default('list'),
    )
    .addOption(new Option('--row <number...>', 'one or more row numbers from the list').argParser(addRow))
    .option('--table <name>', 'rows from this adopted table')
    .option('--column <name>', 'rows that were refused because of this column, e.g. payload')
    .addOption(new Option('--all', 'every refused row').conflicts(['row', 'table', 'column']))
    .option(
      '--payload',
      'show: print the payload and record the access in the audit log; redirected output contains only the payload',
    )
    .addOption(
      new Option(
        '--source-row',
        'show: like --payload, but print the original columns if the mapping failed',
      ).conflicts('payload'),
    )
  addCorrectionOptions(command)
    .option('--dry-run', 'print what would be sent or discarded without making changes')
    .addOption(
      new Option(
        '--limit <number>',
        'maximum number of rows, oldest first (default: 20 to list, all to change)',
      ).argParser(limitUpTo(10_000)),
    )
    .addOption(reasonOption('required to send or discard'))
    .option(...jsonFlag)

  return addConnectionOptions(command, 60)
    .addHelpText(
      'after',
      formatExamples([
        ['outbox refused', 'the oldest rows, with their reasons'],
        ['outbox refused show --row 7 --payload > event.json', 'save a payload to edit it'],
        ['outbox refused send --row 7 --payload-file event.json --reason "typo"', 'send it'],
        ['outbox refused send --column payload --unquote --dry-run', 'preview a fix for multiple rows'],
        ['outbox refused send --row 8 --set event_type=Paid --reason "was empty"', 'replace a value'],
        ['outbox refused discard --row 9 --reason "a test"', 'delete a row permanently'],
      ]),
    )
    .action(async (action: Action, options: RefusedOptions) => {
      const connection = readConnection(options, context.terminal)
      checkFlagsForAction(command, action)
      const filter = readRowFilter(action, options)
      const correction = readCorrection(options)

      const isChange = action === 'send' || action === 'discard'
      const reason = isChange && options.dryRun !== true ? readReason(options.reason) : null
      const limit = options.limit ?? (isChange ? Infinity : 20)

      await withOutboxToChange(connection, context.terminal, async (database) => {
        // One extra row shows whether there are more.
        const matchingRows = await listRefusedRows(database, connection.schema, filter, limit + 1)
        const rows = matchingRows.slice(0, limit)
        const selection = { ...context, database, connection, options, filter, rows, more: matchingRows.length > limit }

        const audit = reason === null ? null : { reason, actor: await readActor(connection, database) }
        if (audit !== null) {
          context.willChange(connection)
        }

        if (action === 'list') {
          await list(selection)
        } else if (action === 'show') {
          await show(selection)
        } else if (action === 'send') {
          await send(selection, correction, audit)
        } else {
          await discard(selection, audit)
        }
      })
    })
}

async function list({ terminal, database, options, filter, rows, more }: Selection): Promise<void> {
  const nowMs = await readDatabaseNowMs(database)
  if (options.json === true) {
    writeJson(terminal, { nowMs, rows, more })
    return
  }

  terminal.out(
    `${rows.length === 0 ? describeNoMatch(filter) : formatRefusedRows(rows, nowMs, terminal.outWidth).join('\n')}\n`,
  )
  if (more) {
    terminal.err(`outbox: showing only the oldest ${rows.length}; use --limit to see more\n`)
  }
}

async function show({
  terminal,
  finish,
  database,
  connection,
  options,
  filter,
  rows: [row],
}: Selection): Promise<void> {
  const values = row === undefined ? null : await readRefusedValues(database, connection.schema, row.row)
  if (row === undefined || values === null) {
    terminal.err(`outbox: ${describeNoMatch(filter)}\n`)
    finish(exitCode.nothing)
    return
  }

  const column = options.payload ? 'payload' : options.sourceRow && 'source_row'
  const content =
    column &&
    (await openRefusedRow(database, connection.schema, { row, column, actor: await readActor(connection, database) }))
  const problem = await findPayloadProblem(database, connection.schema, row, { values: {} })

  if (options.json === true) {
    writeJson(terminal, {
      ...row,
      ...(problem && { problem }),
      ...values,
      [options.payload ? 'payload' : 'sourceRow']: content,
    })
    return
  }

  // When the payload is redirected, print the details to stderr so that stdout contains only the payload.
  const isTerminal = terminal.stdoutIsTerminal === true
  const printDetails = column === undefined || isTerminal ? terminal.out : terminal.err
  const reason = problem === null ? row.reason : `${row.reason}: it ${problem.text}`
  printDetails(`${formatRefusedDetails({ ...row, reason }, values).join('\n')}\n`)
  if (typeof content === 'string') {
    terminal.out(isTerminal ? `\n${printableJson(content)}\n` : content)
  }

  if (content !== null) {
    return
  }
  terminal.err(`outbox: row ${row.row} has no ${column === 'payload' ? 'payload' : 'source row'}\n`)
  finish(exitCode.nothing)
}

async function send(selection: Selection, correction: Correction, audit: Audit | null): Promise<void> {
  const { terminal, finish, database, connection, options, rows } = selection
  if (options.payloadFile !== undefined && rows.length > 1) {
    terminal.err(
      `outbox: --payload-file applies the same payload to all ${rows.length} rows; use --row to select one\n`,
    )
  }

  const { sent, ...report } = await withChangeCount(selection, 'send', (onChange) =>
    sendRefusedRows(database, connection.schema, { rows, correction }, audit, audit === null ? undefined : onChange),
  )
  const stillRefused = await addPayloadProblems(selection, report.stillRefused, correction)
  printChange(selection, { action: 'send', count: sent.length, rows: sent, stillRefused })
  if (stillRefused.length === 0) {
    return
  }

  finish(exitCode.usage)
  if (options.json === true) {
    return
  }

  const lines = formatRowSample(
    stillRefused,
    (refusedRow) => `row ${refusedRow.row}: ${describeRefusal(refusedRow, correction, options.payloadFile)}`,
  )
  terminal.err(
    `outbox: still refused and left unchanged: ${pluralize(stillRefused.length, 'row')}\n${lines.join('\n')}\n`,
  )
}

/** Examines only the rows that are printed, because each payload must be read. */
async function addPayloadProblems(
  { database, connection }: Selection,
  rows: readonly RefusedRow[],
  correction: Correction,
): Promise<readonly (RefusedRow & { readonly problem?: PayloadProblem })[]> {
  const sample = []
  for (const row of rows.slice(0, SAMPLE_ROWS)) {
    // Other rows have been sent, so a failed lookup must not hide the result.
    const problem = await findPayloadProblem(database, connection.schema, row, correction).catch(() => null)
    sample.push({ ...row, ...(problem && { problem }) })
  }
  return [...sample, ...rows.slice(SAMPLE_ROWS)]
}

/** Runs a change that takes multiple transactions. If it fails partway, prints how many rows it changed. */
function withChangeCount<Result>(
  { terminal }: Selection,
  action: Change['action'],
  change: (onChange: (rows: number) => void) => Promise<Result>,
): Promise<Result> {
  let count = 0
  return withProgress(terminal, action, async (say) => {
    try {
      return await change((rows) => (count += rows))
    } catch (error) {
      if (count > 0) {
        const changed = `${isUnresolved(error) ? 'at least ' : ''}${pluralize(count, 'row')} ${doneByAction[action]}`
        say(`not finished: ${changed} so far. To continue, rerun the command`)
      }
      throw error
    }
  })
}

async function discard(selection: Selection, audit: Audit | null): Promise<void> {
  const { database, connection, rows } = selection
  const count =
    audit === null
      ? rows.length
      : await withChangeCount(selection, 'discard', (onChange) =>
          discardRefusedRows(database, connection.schema, selection, audit, onChange),
        )
  printChange(selection, { action: 'discard', count, rows })
}

interface Change {
  readonly action: 'send' | 'discard'
  readonly count: number
  readonly rows: readonly RefusedRow[]
  readonly stillRefused?: readonly RefusedRow[]
}

function printChange({ terminal, finish, options, filter, more }: Selection, change: Change): void {
  const { action, count, rows, stillRefused = [] } = change
  const dryRun = options.dryRun === true
  if (count === 0) {
    finish(exitCode.nothing)
  }

  if (options.json === true) {
    writeJson(terminal, { dryRun, filter, more, ...change })
    return
  }

  if (count > 0) {
    const summary = `${pluralize(count, 'row')} ${dryRun ? 'would be ' : ''}${doneByAction[action]}`
    const sample = formatRowSample(
      rows,
      ({ row, table, sourceId }) => `row ${row}: ${table}, source id ${sourceId ?? '-'}`,
    )
    terminal.out([summary, ...sample, ''].join('\n'))
  } else if (stillRefused.length === 0) {
    terminal.err(`outbox: ${describeNoMatch(filter)} to ${action}\n`)
  }

  if (more) {
    terminal.err(`outbox: more rows match than --limit allows${dryRun ? '' : ': rerun the command'}\n`)
  }
  if (count > 0) {
    terminal.err(`outbox: risk: ${REFUSED_ROW_RISKS[action]}\n`)
  }

  const missingRows = more
    ? []
    : (filter.rows ?? []).filter((number) => ![...rows, ...stillRefused].some(({ row }) => row === number))
  if (count > 0 && missingRows.length > 0) {
    terminal.err(`outbox: skipped: there are ${describeNoMatch({ ...filter, rows: missingRows })}\n`)
  }
}

function describeNoMatch({ rows, table, column }: RefusedRowFilter): string {
  const parts = [
    rows && `with the number ${rows.join(' or ')}`,
    table && `from table ${JSON.stringify(table)}`,
    column && `with a problem in ${JSON.stringify(column)}`,
  ]
  return ['no refused rows', ...parts.filter((part) => part)].join(' ')
}

function checkFlagsForAction(command: Command, action: Action): void {
  const includesOption = (flags: readonly string[], option: Option): boolean => flags.includes(option.attributeName())
  for (const option of command.options) {
    const actions = Object.entries(flagsByAction).flatMap(([name, flags]) =>
      includesOption(flags, option) ? [name] : [],
    )
    if (
      actions.length === 0 ||
      actions.includes(action) ||
      command.getOptionValue(option.attributeName()) === undefined
    ) {
      continue
    }

    const flag = `--${option.name()}`
    throw new ConfigurationError(
      flag,
      `${flag} cannot be used with "refused ${action}". The action must be ${actions.join(' or ')}`,
    )
  }
}

function readRowFilter(action: Action, { row: rows, table, column, all }: RefusedOptions): RefusedRowFilter {
  if (action === 'show' && rows?.length !== 1) {
    throw new ConfigurationError('--row', 'show requires --row. Specify one row number listed by outbox refused')
  }
  if (action !== 'list' && [rows, table, column, all].every((flag) => flag === undefined)) {
    throw new ConfigurationError(
      '--all',
      `${action} requires a filter. Specify at least one of --row, --table, --column; or use --all`,
    )
  }
  return { rows, table, column }
}

function addRow(text: string, rows: number[] = []): number[] {
  if (!/^\d{1,15}$/.test(text.trim())) {
    throw new InvalidArgumentError('It must be a row number listed by outbox refused.')
  }
  rows.push(Number(text))
  return rows
}
