import { readFileSync } from 'node:fs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { getBOMEncoding } from '../../config/file/bundled-packages.js'
import { ConfigurationError } from '../../core/model/errors.js'
import type { Correction } from '../../operations/actions/refused-rows.js'
import { type ValueColumn, valueColumns } from '../../store/adoption/refused-rows.js'

type Assignment = readonly [column: ValueColumn, value: string | null]

/** Holds the parsed values of the flags that `addCorrectionOptions` adds. */
export interface CorrectionOptions {
  readonly set?: readonly Assignment[]
  readonly unset?: readonly Assignment[]
  readonly payloadFile?: string
  readonly unquote?: true
  readonly wrap?: string
  readonly newId?: true
}

export const correctionFlags = ['set', 'unset', 'payloadFile', 'unquote', 'wrap', 'newId'] as const

/** Adds the flags that `outbox refused send` uses to correct a row. */
export function addCorrectionOptions(command: Command): Command {
  return command
    .addOption(new Option('--set <column=text...>', 'send: set a column to this value').argParser(addAssignment))
    .addOption(new Option('--unset <column...>', 'send: set a column to null').argParser(addNull))
    .option('--payload-file <file>', 'send: read the payload from this file')
    .option('--unquote', 'send: decode a payload that was encoded as JSON twice')
    .option('--wrap <field>', 'send: wrap the payload in an object under this field; non-JSON text becomes a string')
    .option('--new-id', 'send: generate a new event ID to resolve a conflict with an existing event')
}

/**
 * Builds the correction from the flags.
 *
 * @throws ConfigurationError if a column has two values, or the payload's file is not readable UTF-8
 */
export function readCorrection({
  set = [],
  unset = [],
  payloadFile,
  unquote,
  wrap,
  newId,
}: CorrectionOptions): Correction {
  const fromFile: readonly Assignment[] = payloadFile === undefined ? [] : [['payload', readPayloadFile(payloadFile)]]
  const assignments = [...set, ...unset, ...fromFile]

  const duplicate = assignments.find(([column], index) => assignments.findIndex(([other]) => other === column) < index)
  if (duplicate !== undefined) {
    throw new ConfigurationError(
      '--set',
      `${duplicate[0]} has more than one new value. Specify only one, using --set, --unset or --payload-file`,
    )
  }
  return { values: Object.fromEntries(assignments), unquote, wrap, newId }
}

function readPayloadFile(file: string): string {
  let payload: string
  try {
    const bytes = readFileSync(file)
    payload = new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true }).decode(bytes)
  } catch (cause) {
    const problem = `--payload-file "${file}" must be a readable UTF-8 file: ${(cause as Error).message}`
    throw new ConfigurationError('--payload-file', problem, { cause })
  }

  if (!payload.includes('\0')) {
    return payload
  }
  throw new ConfigurationError(
    '--payload-file',
    `--payload-file "${file}" contains a null byte. It must be UTF-8 encoded JSON`,
  )
}

function addAssignment(text: string, assignments: readonly Assignment[] = []): readonly Assignment[] {
  const [, column, value] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  if (column === undefined || value === undefined) {
    throw new InvalidArgumentError('It must be column=value, e.g. event_type=OrderPaid.')
  }
  return [...assignments, [parseValueColumn(column), value]]
}

function addNull(text: string, assignments: readonly Assignment[] = []): readonly Assignment[] {
  return [...assignments, [parseValueColumn(text), null]]
}

function parseValueColumn(name: string): ValueColumn {
  const column = valueColumns.find((known) => known === name.trim().toLowerCase())
  if (column === undefined) {
    throw new InvalidArgumentError(`The column must be one of ${valueColumns.join(', ')}.`)
  }
  return column
}
