// Runs `outbox retry --consumer`.
import type { Command } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import {
  checkRefusals,
  followRetry,
  previewRetry,
  type Redrive,
  type RetryPreview,
  startRetry,
} from '../../operations/consumers/retry-dead-letters.js'
import { formatFlag } from '../../operations/format/command-line.js'
import { describeMoved, describeNoDeadLetters, describeUnreached } from '../../operations/consumers/redrive-text.js'
import { printable } from '../../platform/escape.js'
import { type ConnectionOptions, readConnection } from '../options/connection.js'
import { filterFlags, type FilterOptions, toFlag } from '../options/filter.js'
import { readReason } from '../options/option.js'
import { exitCode } from '../output/exit-code.js'
import { withProgress } from '../output/progress.js'
import { type Terminal, writeJson, writeProse } from '../output/terminal.js'
import { readActor } from './actor.js'
import { type CommandContext, withMigratedOutbox } from './command.js'

interface ConsumerRetryOptions extends ConnectionOptions, FilterOptions {
  readonly consumer: string
  readonly queue?: string
  readonly outOfOrder?: true
  readonly dryRun?: true
  readonly limit: number
  readonly reason?: string
  readonly json?: true
}

/** Adds the flags that `retry` accepts only together with `--consumer`. */
export function addConsumerRetryOptions(command: Command): void {
  command
    .option(
      '--queue <arn>',
      'with --consumer: its queue (default: its destination, or the queue of its latest failure)',
    )
    .option('--out-of-order', 'with --consumer: accept that events can be applied after later events with the same key')
    .hook('preAction', () => {
      const { consumer, queue, outOfOrder } = command.opts<Partial<ConsumerRetryOptions>>()
      if (consumer === undefined && (queue ?? outOfOrder) !== undefined) {
        const flag = queue === undefined ? '--out-of-order' : '--queue'
        throw new ConfigurationError(flag, `${flag} requires --consumer`)
      }
    })
}

export async function runConsumerRetry(options: ConsumerRetryOptions, context: CommandContext): Promise<void> {
  const { terminal, finish, willChange } = context
  checkNoSelection(options)
  const connection = readConnection(options, terminal)
  const reason = options.dryRun === true ? null : readReason(options.reason)
  const { consumer, queue: queueArn } = options
  const outOfOrder = options.outOfOrder === true

  const { preview, redrive } = await withProgress(terminal, 'checking the dead letters', (say) =>
    withMigratedOutbox(connection, async (database) => {
      const outbox = { database, schema: connection.schema }
      const preview = await previewRetry(outbox, { consumer, queueArn })
      if (options.json !== true) {
        say(`queue: ${preview.queueArn}`)
        say(`dead-letter queue: ${preview.deadLetterQueueArn}`)
      }
      if (reason === null) {
        return { preview, redrive: null }
      }

      const actor = await readActor(connection, database)
      willChange(connection)
      return { preview, redrive: await startRetry(outbox, preview, { actor, reason, outOfOrder }) }
    }),
  )

  if (reason === null) {
    report(preview, preview.deadLetters, options, terminal)
    checkRefusals(preview, outOfOrder)
  } else {
    const moved = redrive === null ? 0 : await follow(redrive, preview, terminal)
    report(preview, moved, options, terminal)
  }

  if (preview.deadLetters === 0 && preview.running === null) {
    finish(exitCode.nothing)
  }
}

/** `--all` is allowed because it says what the command does anyway. */
function checkNoSelection(options: ConsumerRetryOptions): void {
  const filter = filterFlags.find((name) => options[name] !== undefined)
  if (filter === undefined && options.limit === Infinity) {
    return
  }

  const flag = toFlag(filter ?? 'limit')
  throw new ConfigurationError(
    flag,
    `${flag} cannot be used with retry --consumer because SQS moves all dead letters or none. ` +
      `To exclude events, first discard them with outbox discard ${formatFlag('--consumer', options.consumer)}`,
  )
}

/** Waits for a redrive, and returns the number of dead letters that it moved. */
function follow(redrive: Redrive, { consumer, running }: RetryPreview, terminal: Terminal): Promise<number> {
  return withProgress(terminal, 'moving the dead letters', (say) => {
    if (running !== null) {
      say('following a redrive that was already running')
    }

    let reportedMoved: number | undefined
    return followRetry({}, redrive, (moved) => {
      if (reportedMoved === undefined) {
        say('the redrive continues in SQS even if you stop this command')
      } else if (moved > reportedMoved) {
        say(printable(`${describeMoved(consumer, moved, 'moved')} so far`))
      }
      reportedMoved = moved
    })
  })
}

function report(preview: RetryPreview, deadLetters: number, options: ConsumerRetryOptions, terminal: Terminal): void {
  const { consumer, queueArn, deadLetterQueueArn, hiddenDeadLetters, refusals } = preview
  const dryRun = options.dryRun === true
  const wasRunning = preview.running !== null
  if (options.json === true) {
    const queues = { queueArn, deadLetterQueueArn }
    writeJson(terminal, {
      action: 'retry',
      dryRun,
      consumer,
      ...queues,
      deadLetters,
      hiddenDeadLetters,
      wasRunning,
      refusals,
    })
    return
  }

  const notes = wasRunning ? [] : describeUnreached(preview)
  if (preview.deadLetters === 0 && !wasRunning) {
    notes.unshift(describeNoDeadLetters(consumer))
  } else {
    writeProse(terminal, printable(describeMoved(consumer, deadLetters, dryRun ? 'would be moved' : 'moved')))
  }
  if (dryRun && wasRunning) {
    notes.push('a redrive is already running. To follow it, omit --dry-run')
  }

  for (const note of notes) {
    terminal.err(`outbox: ${printable(note)}\n`)
  }
}
