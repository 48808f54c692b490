import { Command, Option } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import { type ActionDescription, keepsAwakeText, replayToOneConsumer } from '../../operations/actions/catalogue.js'
import { runRetry } from '../../operations/actions/retry.js'
import { type ActionReport, executeOrPreview } from '../../operations/actions/execute.js'
import { resolveFilter } from '../../operations/input/event-ids.js'
import type { QueuedEvents } from '../../store/actions/actions.js'
import type { OperatorAction, ActionFilter } from '../../store/shared/engine-port.js'
import { readActor } from './actor.js'
import { examples, jsonFlag, type CommandContext, withDatabase } from './command.js'
import { addConnectionOptions, readConnection, type ConnectionOptions } from '../options/connection.js'
import { exitCode } from '../output/exit-code.js'
import {
  addFilterOptions,
  filterFlags,
  describeFilter,
  describeDestination,
  periodHints,
  readFilter,
  type FilterOptions,
} from '../options/filter.js'
import { integerBetween, readReason, reasonOption, uuid } from '../options/option.js'
import { withProgress } from '../output/progress.js'
import { writeJson } from '../output/terminal.js'
import { formatAge, countOf, formatTimestamp } from '../output/text.js'

interface ActionOptions extends ConnectionOptions, FilterOptions {
  readonly all?: true
  readonly to?: string
  readonly again?: true
  readonly replayId?: string
  readonly dryRun?: true
  readonly limit: number
  readonly reason?: string
  readonly json?: true
}

/** Describes the command for one operator action. */
export interface ActionCommand extends ActionDescription {
  readonly action: OperatorAction['action'] | 'retry'
  /** A hidden command works, but `outbox --help` does not list it. */
  readonly isHidden?: true
  readonly examples: readonly (readonly [command: string, meaning: string])[]
}

/** Creates `outbox retry`, `send`, `redrive`, `reroute`, `release`, `discard`, `acknowledge` or `replay`. */
export function actionCommand(definition: ActionCommand, { terminal, finish, willChange }: CommandContext): Command {
  const { action, among, done } = definition
  const command = addFilterOptions(new Command(action).description(definition.description), definition.statuses)
  // A repeated command may add --until, so that does not conflict.
  command.addOption(new Option('--all', `every ${among} event`).conflicts(filterFlags.filter((flag) => flag !== 'until')))
  if (action === 'reroute') command.requiredOption('--to <name>', 'the destination to move the events to')
  if (action === 'replay') {
    command
      .option('--to <name>', 'send all matching events to this destination (default: their original destinations)')
      .option('--again', 'mark the messages so that consumers with an inbox process them again')
      .addOption(new Option('--replay-id <id>', 'continue an earlier replay (default: start a new one)').argParser(uuid))
  }
  command
    .option('--dry-run', 'print the number of matching events, their destinations and the first ten ids; change nothing')
    .addOption(
      new Option('--limit <number>', 'maximum number of events to change, oldest first')
        .argParser(integerBetween(1, 10_000))
        .default(1000),
    )
    .addOption(reasonOption('required'))
    .option(...jsonFlag)
  return addConnectionOptions(command, 60)
    .addHelpText('after', examples(definition.examples))
    .action(async (options: ActionOptions) => {
      const connection = readConnection(options, terminal)
      const filter = readActionFilter(action, options)
      const reason = options.dryRun === true ? null : readReason(options.reason)
      const report = await withProgress(terminal, action, () =>
        withDatabase(connection, async (database) => {
          const execution =
            reason === null ? null : { reason, actor: await readActor(connection, database), maxRows: options.limit }
          const resolved = await resolveFilter(database, connection.schema, filter, '--id')
          if (execution !== null) willChange(connection)
          return action === 'retry'
            ? runRetry(database, connection.schema, resolved, execution)
            : executeOrPreview(database, connection.schema, { action, filter: resolved }, execution)
        }),
      )
      const { events, sample = [] } = report.result
      const dryRun = options.dryRun === true
      const more = dryRun ? events > options.limit : events === options.limit || report.hasLeftovers || report.isUnfinished
      if (options.json === true) writeJson(terminal, { action, dryRun, filter, more, ...report.result, ...report.queues })
      else if (events > 0)
        terminal.out(
          [
            `${countOf(events, 'event')} ${dryRun ? 'would be ' : ''}${done}${describeCounts(report)}`,
            ...new Set(sample),
            ...(dryRun && events > sample.length ? [`and ${events - sample.length} more`] : []),
            '',
          ].join('\n'),
        )
      // The JSON has the same counts as the hints.
      const messages = options.json === true ? [] : hints(definition, filter, report, { more, dryRun, limit: options.limit })
      for (const hint of messages) terminal.err(`outbox: ${hint}\n`)
      // Scripts repeat an action while it exits with 0, so skipped events show only in `more`, `held` and the hints.
      if (events === 0) finish(exitCode.nothing)
    })
}

/** Explains why nothing changed, which events were skipped, and how to continue. */
function hints(
  { action, among, except }: ActionCommand,
  filter: ActionFilter,
  { result, queues, isUnfinished, hasLeftovers, shared }: ActionReport,
  { more, dryRun, limit }: { readonly more: boolean; readonly dryRun: boolean; readonly limit: number },
): string[] {
  const { nowMs, queued, held, heldUntilMs, skipped } = queues
  const status = filter.status ?? among
  const waits = queued.length === 0 ? 'all queues are empty' : `in the queues: ${describeQueues(queued, nowMs)}`
  const others = except === undefined ? '' : ` (${action} skips ${except})`
  const isOnlyHeld = isUnfinished && held > 0 && !hasLeftovers
  const unmatchedIds = more ? 0 : new Set(filter.ids).size - result.events - held - skipped
  const inFlight = action === 'reroute' ? 'they or earlier events of their keys are' : 'they are'
  if (result.events === 0 && filter.replayId !== undefined)
    return [`replay ${filter.replayId} is complete: nothing is left of it`]
  return [
    result.events === 0 && !isUnfinished ? `no ${describeFilter(filter, status)} to ${action}; ${waits}${others}` : '',
    ...(result.events > 0 ? periodHints(filter) : []),
    action === 'replay' && filter.to !== undefined && filter.destination === undefined && result.events > 0
      ? `these were ${status} at any destination; --destination chooses those of one`
      : '',
    heldUntilMs === null
      ? ''
      : `skipped because ${inFlight} in flight until ${formatTimestamp(heldUntilMs)} at the latest: ${countOf(held, 'event')}. Try again then`,
    result.events > 0 && skipped > 0 ? `skipped ${countOf(skipped, 'matching event')}${others}` : '',
    result.events > 0 && unmatchedIds > 0
      ? `skipped at least ${unmatchedIds} of the ids, for which no ${status} event matches`
      : '',
    result.overtaking !== undefined && result.events > 0
      ? `${result.mayHaveMoreOvertaking ? 'at least ' : ''}${countOf(result.overtaking, 'later event')} would overtake ${result.events === 1 ? 'it' : 'them'}`
      : '',
    action === 'release' && result.events > 0 && !dryRun
      ? 'the ordering keys are unblocked; the failed events stay until you retry, reroute, discard or acknowledge them'
      : '',
    result.keepsClusterAwake === undefined ? '' : keepsAwakeText(result.keepsClusterAwake),
    ...shared.map(
      (name) =>
        `every subscriber of "${name}" gets the replay, even one that is newer than the events. To reach only one, see ${replayToOneConsumer}`,
    ),
    action === 'replay' && status === 'delivered' && result.events > 0 && filter.to === undefined && filter.again !== true
      ? 'an inbox skips those that its consumer has already handled; add --again only to repeat their effect'
      : '',
    more && dryRun ? `one command takes ${limit} of them (--limit), the oldest first` : '',
    more && !dryRun && !isOnlyHeld ? `there may be more: repeat the command${continuation(action, filter, result, nowMs)}` : '',
  ].filter((hint) => hint !== '')
}

/** Names the flags with which a repeated command comes to an end, although relays keep delivering and rejecting events. */
function continuation(
  action: ActionCommand['action'],
  filter: ActionFilter,
  result: ActionReport['result'],
  nowMs: number,
): string {
  const needsBound = filter.untilMs === undefined && (action === 'replay' || action === 'retry' || action === 'redrive')
  const flags = [
    ...(needsBound ? [`--until ${new Date(nowMs + 1).toISOString()}`] : []),
    ...(action === 'replay' ? [`--replay-id ${filter.replayId ?? result.request ?? ''}`] : []),
  ]
  // A relative time moves on, past the oldest events that are left.
  const from =
    filter.fromMs === undefined ? '' : `. If --from is relative, replace it with ${new Date(filter.fromMs).toISOString()}`
  return `${flags.length === 0 ? '' : ` with ${flags.join(' ')}`}${from}`
}

function readActionFilter(action: string, options: ActionOptions): ActionFilter {
  if (options.all === undefined && filterFlags.every((flag) => options[flag] === undefined)) {
    const flags = filterFlags.map((flag) => `--${flag}`).join(', ')
    throw new ConfigurationError('--all', `${action} has no filter. It must be at least one of ${flags}; or --all`)
  }
  return { ...readFilter(options), to: options.to, replayId: options.replayId, again: options.again }
}

/** Formats the counts by destination, such as `: 3 at "queue"`. */
function describeCounts({ result, queues }: ActionReport): string {
  const counted = ', each destination of an event counted'
  const places = result.destinations?.map(({ destination, events }) => `${events} ${describeDestination(destination)}`)
  if (places === undefined) return queues.queued.length > 1 ? counted : ''
  return `${places.length > 1 ? counted : ''}: ${places.join(', ')}`
}

/** Formats queue counts, such as `3 pending and 1 failed at "queue", the oldest for 12 minutes`. */
function describeQueues(queued: readonly QueuedEvents[], nowMs: number): string {
  const texts = queued.map(({ destination, pending, failed, oldestMs }) => {
    const counts = [pending > 0 ? `${pending} pending` : '', failed > 0 ? `${failed} failed` : ''].filter((count) => count !== '')
    const oldest = oldestMs === null || oldestMs > nowMs ? '' : `, the oldest for ${formatAge((nowMs - oldestMs) / 1000)}`
    return `${counts.join(' and ')} ${describeDestination(destination)}${oldest}`
  })
  return texts.join('; ')
}
