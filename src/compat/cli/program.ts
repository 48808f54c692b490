import type { Command } from 'commander'
import type { CommandContext } from '../../cli/commands/command.js'
import { describeFailure } from '../../cli/output/failure.js'
import { writeJson, type Terminal } from '../../cli/output/terminal.js'
import { addActionFlags, LEGACY_ACTIONS } from './actions.js'
import { addAnyDestination, printsChecks, removeAnyDestination } from './any-destination.js'
import { addDemoFlags } from './flags.js'
import { LEGACY_FIELDS } from './json-fields.js'
import { addListFlags } from './list.js'
import type { Fields } from './queries.js'
import { followMovedSchema } from './source.js'

/** Adds the hidden flags of the first release to the current commands. */
export function addDeprecatedFlags(program: Command, context: CommandContext): void {
  for (const command of program.commands) {
    if (command.name() === 'demo') {
      addDemoFlags(command)
    }
    if (command.name() === 'list') {
      addListFlags(command, context.terminal)
    }
    if (command.name() === 'replay') {
      command.hook('preAction', removeAnyDestination)
    }
    if (command.name() in LEGACY_ACTIONS) {
      addActionFlags(command, context)
    }
  }
  program.hook('preAction', (_, command) => followMovedSchema(command, context.terminal))
}

/** Runs a CLI command, buffering its JSON output so that the first release's fields can be added. */
export async function runWithDeprecatedFields(
  args: readonly string[],
  terminal: Terminal,
  createProgram: (terminal: Terminal) => Command,
): Promise<void> {
  const capturedOutput: { command?: Command; json: string } = { json: '' }
  const out = (text: string): void => {
    if (capturedOutput.command === undefined) {
      terminal.out(text)
    } else {
      capturedOutput.json += text
    }
  }

  const program = createProgram({ ...terminal, out }).hook('preAction', (_, command) => {
    // The first release didn't support `--limit all`, so the legacy fields don't apply.
    if (command.getOptionValue('limit') === Infinity) {
      return
    }
    if (command.getOptionValue('json') === true && (command.name() in LEGACY_FIELDS || printsChecks(command))) {
      capturedOutput.command = command
    }
  })

  try {
    await program.parseAsync(args, { from: 'user' })
  } finally {
    const { command, json } = capturedOutput
    if (command !== undefined && json !== '') {
      await printWithFields(printsChecks(command) ? addAnyDestination(json) : json, command, terminal)
    }
  }
}

/** The command's own result is printed even if the deprecated fields cannot be read. */
async function printWithFields(json: string, command: Command, terminal: Terminal): Promise<void> {
  let extendedOutput: Fields | undefined
  try {
    extendedOutput = await LEGACY_FIELDS[command.name()]?.(JSON.parse(json) as Fields, command, terminal)
  } catch (error) {
    terminal.err(`outbox: the deprecated JSON fields were omitted: ${describeFailure(error).line}\n`)
  }

  if (extendedOutput === undefined) {
    terminal.out(json)
  } else {
    writeJson(terminal, extendedOutput)
  }
}
