// The flags that turn a command toward one consumer's events.
import { type Command, Option } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import type { ConsumerStateName } from '../../store/shared/engine-port.js'
import type { ConsumerFilter } from '../../store/consumers/search.js'
import { type FilterOptions, readFilter } from './filter.js'

export interface ConsumerOptions {
  readonly consumer?: string
  readonly location?: string
}

/** The values of `--status` with and without `--consumer`. */
export interface StatusChoices {
  readonly statuses: readonly string[]
  readonly states: readonly ConsumerStateName[]
}

/** Adds `--consumer` to a command whose `--status` accepts both lists, and rejects a value from the wrong one. */
export function addConsumerOptions(
  command: Command,
  description: string,
  { statuses, states }: StatusChoices,
): Command {
  command.addOption(new Option('--consumer <name>', description).conflicts(['destination', 'unacknowledged']))
  if (states.length > 0) {
    command.option('--location <location>', 'with --consumer: failures that were thrown here, as status prints it')
  }

  return command.hook('preAction', () => {
    const { consumer, status, location } = command.opts<ConsumerOptions & { readonly status?: string }>()
    if (consumer === undefined && location !== undefined) {
      throw new ConfigurationError('--location', '--location requires --consumer')
    }

    const choices: readonly string[] = consumer === undefined ? statuses : states
    if (status !== undefined && choices.length > 0 && !choices.includes(status)) {
      const problem =
        consumer === undefined ? 'requires --consumer. Without it' : 'is not a state at a consumer. With --consumer'
      throw new ConfigurationError('--status', `--status ${status} ${problem}, the choices are ${choices.join(', ')}`)
    }
  })
}

export function readConsumerFilter(consumer: string, options: FilterOptions & ConsumerOptions): ConsumerFilter {
  const { destination: _destination, unacknowledged: _unacknowledged, status, ...filter } = readFilter(options)
  return { consumer, ...filter, state: status as ConsumerStateName | undefined, location: options.location }
}
