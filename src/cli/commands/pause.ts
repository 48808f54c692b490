import { randomUUID } from 'node:crypto'
import { Command } from 'commander'
import { appendSchemaFlag } from '../../config/problem.js'
import { ConfigurationError } from '../../core/model/errors.js'
import { pauseDescriptions } from '../../operations/actions/catalog.js'
import { executePause, type PauseResult } from '../../operations/actions/execute.js'
import { commandLine } from '../../operations/format/command-line.js'
import { describeExistingPause } from '../../operations/format/pause-text.js'
import { printable } from '../../platform/escape.js'
import { readDestinations } from '../../store/meta/destinations.js'
import type { PauseChange } from '../../store/shared/engine-port.js'
import { addConnectionOptions, readConnection, type ConnectionOptions } from '../options/connection.js'
import { readReason, reasonOption } from '../options/option.js'
import { withProgress } from '../output/progress.js'
import { writeJson, writeProse } from '../output/terminal.js'
import { readActor } from './actor.js'
import { formatExamples, jsonFlag, type CommandContext, withOutboxToChange } from './command.js'

interface PauseOptions extends ConnectionOptions {
  readonly destination?: string
  readonly reason?: string
  readonly json?: true
}

const examplesByAction = {
  pause: ['outbox pause --destination queue --reason "consumer maintenance"', 'hold its events in the outbox'],
  resume: ['outbox resume --destination queue --reason "maintenance is over"', 'deliver the waiting events'],
} as const

/** Creates `outbox pause` or `outbox resume`. Both succeed if the destination is in that state already. */
export function createPauseCommand(action: PauseChange['action'], { terminal, willChange }: CommandContext): Command {
  const command = new Command(action)
    .description(pauseDescriptions[action])
    .argument('[destination]', 'alternative to --destination')
    .option('--destination <name>', `the destination to ${action}`)
    .addOption(reasonOption('required'))
    .option(...jsonFlag)

  return addConnectionOptions(command, 60)
    .addHelpText('after', formatExamples([examplesByAction[action]]))
    .action(async (argument: string | undefined, options: PauseOptions) => {
      const connection = readConnection(options, terminal)
      const destination = readDestination(argument, options.destination)
      const reason = readReason(options.reason)

      const { isConfigured, ...result } = await withProgress(terminal, action, () =>
        withOutboxToChange(connection, terminal, async (database) => {
          const destinations = await readDestinations(database, connection.schema)
          const isConfigured = destinations.some(({ name, configured }) => configured && name === destination)
          const change = {
            action,
            destination,
            reason,
            actor: await readActor(connection, database),
            request: randomUUID(),
          }

          willChange(connection)
          return { ...change, ...(await executePause(database, connection.schema, change)), isConfigured }
        }),
      )

      if (options.json === true) {
        writeJson(terminal, result)
      } else {
        writeProse(terminal, `"${printable(destination)}" ${describePauseResult(result, connection.schema)}`)
      }

      if (isConfigured) {
        return
      }
      terminal.err(
        `outbox: "${printable(destination)}" was removed or renamed, so this has no effect on delivery. See "outbox status"\n`,
      )
    })
}

function readDestination(argument: string | undefined, option: string | undefined): string {
  if (argument !== undefined && option !== undefined) {
    throw new ConfigurationError(
      '--destination',
      `the destination was specified twice, as "${argument}" and "${option}". Specify only one`,
    )
  }

  const destination = argument ?? option
  if (destination !== undefined) {
    return destination
  }
  throw new ConfigurationError(
    '--destination',
    '--destination is not set. Specify a destination listed by outbox status',
  )
}

function describePauseResult(
  { action, destination, changed, heldBy }: PauseChange & PauseResult,
  schema: string,
): string {
  if (action === 'resume') {
    return changed ? 'is resumed' : 'was not paused by an operator'
  }
  if (!changed) {
    return heldBy === undefined ? 'was already paused' : printable(describeExistingPause(heldBy, Date.now()))
  }

  const resumeCommand = commandLine({ action: 'resume', filter: { destination } })
  return `is paused. Events in flight may still arrive, and the backlog alarm stays active. To resume: ${appendSchemaFlag(resumeCommand, schema)}`
}
