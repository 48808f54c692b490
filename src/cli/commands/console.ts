import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Command, InvalidArgumentError, Option } from 'commander'
import { readActor } from './actor.js'
import { formatExamples, type CommandContext, withDatabase } from './command.js'
import { createRingRelay } from './ring-relay.js'
import {
  addConnectionOptions,
  readConnection,
  toConnectionFlags,
  type ConnectionOptions,
} from '../options/connection.js'
import { integerBetween } from '../options/option.js'
import { formatProse } from '../output/terminal.js'

interface ConsoleOptions extends ConnectionOptions {
  readonly port: number
  readonly open: string
  readonly write?: true
  readonly browser: boolean
}

/** Creates `outbox console`. */
export function createConsoleCommand({ terminal }: CommandContext): Command {
  const command = new Command('console')
    .description('Open the web console: backlog, problems, event history and audit log. Runs until Ctrl-C.')
    .addOption(
      new Option('--open <page>', 'page to open; use "Copy command" in the console to get this value')
        .argParser(parsePageOption)
        .default('', 'the overview'),
    )
    .option('--write', 'allow actions such as retry and discard (default: read-only)')
    .addOption(
      new Option('--port <number>', 'port to listen on; 0 picks a free one')
        .argParser(integerBetween(0, 65_535))
        .default(0),
    )
    .option('--no-browser', 'print the URL without opening a browser')

  return addConnectionOptions(command, 60)
    .addHelpText(
      'after',
      formatExamples([
        ['outbox console', 'open a read-only console'],
        ['outbox console --write', 'allow actions on events and destinations'],
        ["outbox console --open '#/events?status=failed'", 'open a page that a colleague shared'],
      ]),
    )
    .action(async (options: ConsoleOptions) => {
      const connection = readConnection(options, terminal)
      const { schema, database: databaseName } = connection
      const stop = terminal.stopSignal()
      const { startConsole } = await import('../../console/server.js')

      await withDatabase(connection, async (database) => {
        const actor = await readActor(connection, database)
        const mayWrite = options.write === true
        const afterChange = createRingRelay(connection, terminal)
        const server = await startConsole(
          { database, databaseName, schema, connection: toConnectionFlags(connection), actor, mayWrite, afterChange },
          options.port,
        )

        try {
          const address = server.address + options.open
          terminal.out(`${address}\n`)
          const note = `This sign-in URL works once. ${mayWrite ? '' : 'The console is read-only without --write. '}Press Ctrl-C to stop it.`
          terminal.err(formatProse([note], terminal.errWidth))

          if (options.browser && terminal.watched) {
            openBrowser(address)
          }
          if (!stop.aborted) {
            await once(stop, 'abort')
          }
        } finally {
          await server.stop()
        }
      })
    })
}

function parsePageOption(text: string): string {
  if (!text.startsWith('#/')) {
    throw new InvalidArgumentError("It must be a console page, e.g. '#/events?status=failed'.")
  }
  return new URL(text, 'http://console').hash
}

/** Opens the default browser. Failures are ignored because the URL was already printed. */
function openBrowser(address: string): void {
  const [program, ...args] =
    process.platform === 'darwin'
      ? ['open']
      : process.platform === 'win32'
        ? ['rundll32', 'url.dll,FileProtocolHandler']
        : ['xdg-open']

  const browser = spawn(program, [...args, address], { stdio: 'ignore', detached: true })
  browser.on('error', () => undefined)
  browser.unref()
}
