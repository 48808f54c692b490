// Implements `outbox discard --consumer` and `outbox reopen`.
import { Command, Option } from 'commander'
import { appendSchemaFlag } from '../../config/problem.js'
import {
  changeConsumerEvents,
  type ConsumerAction,
  type ConsumerActionResult,
} from '../../operations/consumers/change-events.js'
import { formatFlag, MISSING_REASON } from '../../operations/format/command-line.js'
import { describeConsumerResult, findConsumerRisk, listConsumerNotes } from '../../operations/consumers/outcome-text.js'
import { resolveFilter } from '../../operations/input/event-ids.js'
import { printable } from '../../platform/escape.js'
import { pluralize } from '../../platform/text.js'
import { addConnectionOptions, type ConnectionOptions, readConnection } from '../options/connection.js'
import { addId } from '../options/filter.js'
import { readReason, reasonOption } from '../options/option.js'
import { formatSample } from '../output/action-text.js'
import { exitCode } from '../output/exit-code.js'
import { withProgress } from '../output/progress.js'
import { writeJson } from '../output/terminal.js'
import { wrapProse } from '../output/wrap.js'
import { readActor } from './actor.js'
import { type CommandContext, formatExamples, jsonFlag, withOutboxToChange } from './command.js'

const EVENTS_PER_PROGRESS_LINE = 10_000

interface ConsumerActionOptions extends ConnectionOptions {
  readonly dryRun?: true
  readonly reason?: string
  readonly json?: true
}

/** Creates `outbox reopen`. */
export function createReopenCommand(context: CommandContext): Command {
  const command = new Command('reopen')
    .description('Undo a discard at a consumer, or let it run a partly handled event again.')
    .requiredOption('--consumer <name>', 'the name of the consumer')
    .addOption(new Option('--id <id...>', 'the events to reopen').argParser(addId).makeOptionMandatory())
    .option('--dry-run', 'print the events that would be reopened without making changes')
    .addOption(reasonOption('required'))
    .option(...jsonFlag)

  const example = 'outbox reopen --consumer stock --id 0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d --reason "needed after all"'
  return addConnectionOptions(command, 60)
    .addHelpText('after', formatExamples([[example, 'undo a discard']]))
    .action((options: ConsumerActionOptions & { readonly consumer: string; readonly id: readonly string[] }) => {
      const filter = { consumer: options.consumer, ids: options.id }
      return runConsumerAction({ action: 'reopen', filter, limit: Infinity }, options, context)
    })
}

export async function runConsumerAction(
  intent: ConsumerAction,
  options: ConsumerActionOptions,
  { terminal, finish, willChange }: CommandContext,
): Promise<void> {
  const connection = readConnection(options, terminal)
  const { schema } = connection
  const isDryRun = options.dryRun === true
  const reason = isDryRun ? null : readReason(options.reason)

  let changedEvents = 0
  const result = await withProgress(terminal, intent.action, (say) =>
    withOutboxToChange(connection, terminal, async (database) => {
      const onProgress = (events: number): void => {
        if (Math.floor(events / EVENTS_PER_PROGRESS_LINE) > Math.floor(changedEvents / EVENTS_PER_PROGRESS_LINE)) {
          say(`${pluralize(events, 'event')} changed so far`)
        }
        changedEvents = events
      }
      const execution = reason === null ? null : { reason, actor: await readActor(connection, database), onProgress }
      const filter = await resolveFilter(database, schema, intent.filter, '--id')
      if (execution !== null) {
        willChange(connection)
      }
      return changeConsumerEvents(database, schema, { ...intent, filter }, execution)
    }).catch((error: unknown) => {
      if (changedEvents > 0) {
        say(`not finished: at least ${pluralize(changedEvents, 'event')} changed. To continue, rerun the command`)
      }
      throw error
    }),
  )

  const risk = isDryRun && result.events > 0 ? findConsumerRisk(intent) : null
  if (options.json === true) {
    writeJson(terminal, {
      action: intent.action,
      dryRun: isDryRun,
      filter: intent.filter,
      ...result,
      ...(risk && { risk }),
    })
  } else {
    if (result.events > 0) {
      const summary = wrapProse(printable(describeConsumerResult(intent, result, { isDryRun })), terminal.outWidth)
      terminal.out(`${[...summary, ...(isDryRun ? formatSample(result) : [])].join('\n')}\n`)
    }
    const hints = [...listHints(intent, result, { schema, isDryRun }), ...(risk === null ? [] : [`risk: ${risk}`])]
    hints.forEach((hint) => terminal.err(`outbox: ${printable(hint)}\n`))
  }

  if (result.running.length > 0) {
    finish(exitCode.failed)
  } else if (result.events === 0) {
    finish(exitCode.nothing)
  }
}

function listHints(
  intent: ConsumerAction,
  result: ConsumerActionResult,
  { schema, isDryRun }: { readonly schema: string; readonly isDryRun: boolean },
): string[] {
  const { action, filter } = intent
  const hints = listConsumerNotes(intent, result)
  if (result.events === 0 && hints.length === 0) {
    const kind = filter.state === 'unhandled' ? 'unhandled events' : 'failures'
    hints.push(`consumer "${filter.consumer}" has no matching ${kind} to ${action}`)
  }
  if (result.more && !isDryRun) {
    hints.push('more events match: rerun the command')
  }

  // An event without destinations has been deleted, so only its message in SQS remains.
  if (action === 'reopen' && !isDryRun && result.destinations.length > 0) {
    for (const replay of listReplayCommands(filter.consumer, result)) {
      const command = appendSchemaFlag(replay, schema)
      hints.push(`unless the message is still in the consumer's queue or dead-letter queue, send it again: ${command}`)
    }
  }
  return hints
}

function listReplayCommands(consumer: string, { sample, requiresAgain, destinations }: ConsumerActionResult): string[] {
  const candidates = destinations.includes(consumer) ? [consumer] : destinations
  const [first = '', ...others] = candidates
  const destination =
    others.length === 0 ? formatFlag('--destination', first) : `--destination <${candidates.join(' or ')}>`

  const idsByFlag = Map.groupBy(sample, (id) => (requiresAgain.includes(id) ? ' --again' : ''))
  return [...idsByFlag].map(
    ([flag, ids]) => `outbox replay ${formatFlag('--id', ids)} ${destination}${flag} ${MISSING_REASON}`,
  )
}
