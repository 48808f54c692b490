import { Option, type Command, InvalidArgumentError } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import { printable } from '../../operations/format/escape.js'
import { explainRefusedTime, parseTime } from '../../operations/input/time.js'
import type { EventFilter, StatusName } from '../../store/shared/engine-port.js'
import { choiceOption, eventId } from './option.js'

/** Holds the parsed values of the flags that `addFilterOptions` adds. */
export interface FilterOptions {
  readonly id?: readonly string[]
  readonly aggregate?: string
  readonly key?: string
  readonly type?: string
  readonly destination?: string
  readonly status?: StatusName
  readonly error?: string
  readonly from?: number
  readonly until?: number
}

/** Lists the names of the filter flags. */
export const filterFlags = ['id', 'aggregate', 'key', 'type', 'destination', 'status', 'error', 'from', 'until'] as const

/** Adds the filter flags, which `list` and all actions share. */
export function addFilterOptions(command: Command, statuses: readonly StatusName[]): Command {
  return command
    .addOption(new Option('--id <id...>', 'this event, or several').argParser(addId))
    .option('--aggregate <id>', 'events of this aggregate, e.g. an order')
    .option('--key <key>', 'events of this ordering key')
    .option('--type <type>', 'events of this type')
    .option('--destination <name>', 'at this destination; "" are events without a route')
    .addOption(choiceOption('--status <status>', 'in this state', statuses))
    .option('--error <code>', 'whose last error has this code; TooLarge includes PayloadTooLarge and the like')
    .addOption(
      new Option(
        '--from <time>',
        'due, failed, delivered or discarded at this time (UTC) or later: 2026-11-29T10:00, yesterday, 1h',
      ).argParser(parseTimeOption),
    )
    .addOption(new Option('--until <time>', 'the same, before this time').argParser(parseTimeOption))
}

/**
 * Builds the event filter from the flags.
 *
 * @throws ConfigurationError unless --until is later than --from
 */
export function readFilter(options: FilterOptions): EventFilter {
  const { from: fromMs, until: untilMs } = options
  if (fromMs !== undefined && untilMs !== undefined && fromMs >= untilMs)
    throw new ConfigurationError(
      '--until',
      `--until is wrong: must be later than --from. Seen: ${new Date(untilMs).toISOString()}`,
    )
  return {
    ids: options.id,
    aggregateId: options.aggregate,
    orderingKey: options.key,
    eventType: options.type,
    destination: options.destination,
    status: options.status,
    errorCode: options.error,
    fromMs,
    untilMs,
  }
}

/** Describes a filter, such as `failed events at "queue" of type OrderPaid`. */
export function describeFilter(filter: EventFilter, status: string | undefined = filter.status): string {
  const { ids, aggregateId, orderingKey, eventType, destination, errorCode } = filter
  const parts = [
    status,
    'events',
    destination === undefined ? undefined : describeDestination(destination),
    eventType && `of type ${eventType}`,
    aggregateId && `of aggregate ${aggregateId}`,
    orderingKey && `of ordering key ${orderingKey}`,
    errorCode && `with error ${errorCode}`,
    ids && `with ${ids.length === 1 ? `id ${ids[0]}` : `one of ${ids.length} ids`}`,
    describePeriod(filter),
  ]
  return printable(parts.filter((part) => part).join(' '))
}

function describePeriod({ fromMs, untilMs }: EventFilter): string {
  const bound = (word: string, epochMs: number | undefined): string[] =>
    epochMs === undefined ? [] : [`${word} ${new Date(epochMs).toISOString()}`]
  return [...bound('since', fromMs), ...bound('before', untilMs)].join(' and ')
}

/** Says how --from and --until were understood, if either was given. */
export function periodHints(filter: EventFilter): string[] {
  const period = describePeriod(filter)
  return period === '' ? [] : [`this covers the events ${period}`]
}

/** Returns `at "queue"`, or `without a route` for the empty name. */
export const describeDestination = (destination: string) =>
  destination === '' ? 'without a route' : `at "${printable(destination)}"`

function addId(given: string, before: readonly string[] = []): readonly string[] {
  return [...before, eventId(given)]
}

/** Reads an option that must be a time, and returns milliseconds since 1970. */
export function parseTimeOption(text: string): number {
  const epochMs = parseTime(text, Date.now())
  if (epochMs === null) throw new InvalidArgumentError(explainRefusedTime(text))
  return epochMs
}
