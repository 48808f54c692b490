import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { aborted } from 'node:util'
import { Command, Option } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import type { LocalStack } from '../../local/stack.js'
import { printableJson } from '../../platform/escape.js'
import type { EngineName } from '../../store/shared/engine-name.js'
import { engineOption, integerBetween } from '../options/option.js'
import { exitCode } from '../output/exit-code.js'
import { maskUrlPasswords } from '../output/failure.js'
import { formatStackAddresses, formatReadyMessage } from '../output/local-text.js'
import { withProgress } from '../output/progress.js'
import { writeJson, type Terminal } from '../output/terminal.js'
import { formatExamples, jsonFlag, type CommandContext } from './command.js'

interface LocalOptions {
  readonly port?: number
  readonly relays: number
  readonly config?: string
  readonly engine?: EngineName
  readonly mysqlUrl?: string
  readonly data?: string
  readonly resourceArn?: string
  readonly secretsEndpoint?: string
  readonly detach?: true
  readonly verbose?: true
  readonly json?: true
}

/** Creates `outbox local`. */
export function createLocalCommand({ terminal, finish }: CommandContext): Command {
  return new Command('local')
    .description(
      'Start a local stack: PostgreSQL or MySQL, RDS Data API, SQS, SNS, EventBridge and relays. Runs until Ctrl-C.',
    )
    .usage('[options] [-- command...]')
    .argument('[command...]', 'command to run against the stack; the stack stops when the command exits')
    .addOption(
      new Option(
        '--port <number>',
        'port to listen on; 0 picks a free one (default: 4566; with a command: 0)',
      ).argParser(integerBetween(0, 65_535)),
    )
    .addOption(
      new Option('--relays <number>', 'number of relay processes; 0 disables the relay')
        .argParser(integerBetween(0, 64))
        .default(1),
    )
    .option('--config <file>', 'read destinations, routes and settings from the configuration file used by cdk deploy')
    .addOption(engineOption('database engine (default: postgres); mysql uses mysqld from your PATH'))
    .option('--mysql-url <url>', 'use a running MySQL server: mysql://user:password@host:port')
    .option(
      '--data <directory>',
      'keep the database here across restarts (default: a temporary directory, removed at exit)',
    )
    .option('--resource-arn <arn>', 'cluster ARN that the local Data API accepts (default: a built-in one)')
    .option('--secrets-endpoint <url>', 'fallback Secrets Manager endpoint for secrets not found in the local stack')
    .option('--detach', 'keep running after the parent process exits')
    .option('--verbose', 'show all logs and metrics, not only deliveries, warnings and errors')
    .option(...jsonFlag)
    .addHelpText(
      'after',
      formatExamples([
        ['outbox local', 'one relay, on port 4566'],
        ['outbox local -- npm test', 'run your tests against the stack on a free port'],
        ['outbox local --port 0 --json', 'use a free port and print one JSON line when ready'],
        ['outbox local --data ./outbox-data', 'keep the events across restarts'],
        ['outbox local --engine mysql', 'use MySQL instead of PostgreSQL'],
        ['outbox local --config outbox.json', 'use the destinations and routes that you deploy'],
      ]),
    )
    .action(async (command: readonly string[], options: LocalOptions) =>
      finish(await runLocal(command, options, terminal)),
    )
}

async function runLocal(command: readonly string[], options: LocalOptions, terminal: Terminal): Promise<number> {
  const hasCommand = command.length > 0
  if (hasCommand && options.json === true) {
    throw new ConfigurationError(
      '--json',
      '--json cannot be used with a command because stdout is reserved for its output',
    )
  }

  const interruptExitCode = hasCommand ? exitCode.interrupted : exitCode.ok
  const stop = terminal.stopSignal({ detached: options.detach === true })
  const { startLocalStack } = await import('../../local/index.js')
  const { createActivityReporter } = await import('../output/local-activity.js')
  const { watchUnroutedEvents } = await import('../output/local-unrouted.js')

  const print = (line: string) => terminal.err(`${printableJson(line)}\n`)
  const { log, exchange } =
    options.verbose === true ? { log: print, exchange: undefined } : createActivityReporter(print)

  const stack = await withProgress(terminal, 'starting the database and the services', () =>
    startLocalStack({
      port: options.port ?? (hasCommand ? 0 : 4566),
      relays: options.relays,
      log,
      // While a command runs, only warnings and errors are printed.
      onExchange: hasCommand ? undefined : exchange,
      config: options.config,
      engine: options.engine,
      mysqlUrl: options.mysqlUrl,
      dataDirectory: options.data,
      resourceArn: options.resourceArn,
      secretsEndpoint: options.secretsEndpoint,
    }),
  ).catch((error: unknown) => {
    // Ignore startup errors after Ctrl-C, which also kills the child processes that are still starting.
    if (stop.aborted) {
      return undefined
    }
    throw error
  })
  if (stack === undefined) {
    return interruptExitCode
  }

  const stopWatching = options.json === true ? undefined : watchUnroutedEvents(stack.description, print)
  try {
    const { description } = stack
    if (stop.aborted) {
      return interruptExitCode
    }

    if (hasCommand) {
      // Mask the password of a user-supplied server because this output often ends up in CI logs.
      terminal.err(
        maskUrlPasswords(
          formatStackAddresses(description),
          options.mysqlUrl === undefined ? [] : [description.databaseUrl],
        ),
      )
      return await runCommand(command, withStackEnvironment(terminal, stack), stop)
    }

    if (options.json === true) {
      writeJson(terminal, description)
    } else {
      terminal.out(formatReadyMessage(description, stack.environment, { detached: options.detach }))
    }

    await aborted(stop, stop)
    return exitCode.ok
  } finally {
    await stopWatching?.()
    await stack.stop()
  }
}

function withStackEnvironment(terminal: Terminal, stack: LocalStack): Terminal {
  // Unset the variables that would override the local stack's credentials or cluster.
  const inheritedEnvironment = {
    ...terminal.environment,
    AWS_PROFILE: undefined,
    AWS_SESSION_TOKEN: undefined,
    OUTBOX_DATABASE_URL: undefined,
  }
  return { ...terminal, environment: { ...inheritedEnvironment, ...stack.environment } }
}

/** The time between asking the command to stop and killing it. */
const KILL_GRACE_MS = 10_000
/**
 * How long to wait before forwarding SIGINT. Without a terminal, we can't tell whether the command already received it.
 */
const INTERRUPT_DELAY_MS = 2_000

/**
 * Runs a command with inherited stdio and signals it to stop when `stop` aborts.
 *
 * @returns the exit code, or 128 plus the signal number if a signal terminated the command
 * @throws ConfigurationError if the command can't be started
 */
export function runCommand(
  [program = '', ...args]: readonly string[],
  { environment, watched }: Pick<Terminal, 'environment' | 'watched'>,
  stop: AbortSignal,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: 'inherit', env: environment })
    const stopChild = () => {
      // The terminal already sent Ctrl-C to the command, and a second signal would interrupt its cleanup.
      if (watched && stop.reason === 'SIGINT') {
        return
      }

      if (stop.reason === 'SIGINT') {
        setTimeout(() => child.kill('SIGINT'), INTERRUPT_DELAY_MS).unref()
      } else {
        child.kill('SIGTERM')
      }
      setTimeout(() => child.kill('SIGKILL'), KILL_GRACE_MS).unref()
    }

    stop.addEventListener('abort', stopChild, { once: true })
    child.once('error', ({ message }) =>
      reject(new ConfigurationError('command', `could not start the command: ${message}. Received: ${program}`)),
    )
    child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGTERM']))
  })
}
