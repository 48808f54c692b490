import { type Command, InvalidArgumentError, Option } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import { isEventId, parseUuid } from '../../operations/input/uuid.js'
import { engines } from '../../store/engine.js'

/** Reads an option that must be an integer from `min` to `max`. */
export function integerBetween(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^-?\d{1,10}$/.test(text.trim()) ? Number(text) : Number.NaN
    if (!(value >= min && value <= max)) {
      throw new InvalidArgumentError(`It must be an integer from ${min} to ${max}.`)
    }
    return value
  }
}

/** Parses `--limit` as an integer up to `max`. The value `all` becomes Infinity. */
export function limitUpTo(max: number): (text: string) => number {
  return (text) => {
    if (text.trim().toLowerCase() === 'all') {
      return Infinity
    }
    try {
      return integerBetween(1, max)(text)
    } catch {
      throw new InvalidArgumentError(`It must be an integer from 1 to ${max}, or all.`)
    }
  }
}

/** Creates an option with case-insensitive choices. `choices` must be lowercase. */
export function choiceOption(flags: string, description: string, choices: readonly string[]): Option {
  return new Option(flags, description).choices(choices).argParser((text) => {
    const choice = text.trim().toLowerCase()
    if (!choices.includes(choice)) {
      throw new InvalidArgumentError(`Allowed choices are ${choices.join(', ')}.`)
    }
    return choice
  })
}

export function engineOption(description: string): Option {
  return choiceOption('--engine <name>', description, Object.keys(engines))
}

/** Parses an event ID. `resolveEventIds` finishes validating it once the engine is known. */
export function parseEventIdOption(text: string): string {
  const id = parseUuid(text) ?? text.trim()
  if (isEventId(id)) {
    return id
  }
  throw new InvalidArgumentError(
    'It must be a UUID, e.g. 0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d, or on MySQL up to 36 characters.',
  )
}

/** Reads an option that must be a UUID. */
export function parseUuidOption(text: string): string {
  const id = parseUuid(text)
  if (id === null) {
    throw new InvalidArgumentError('It must be a UUID, e.g. 0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d.')
  }
  return id
}

/** Creates the `--reason` option of commands that write to the audit log. `required` is appended to its help. */
export function reasonOption(required: string): Option {
  return new Option('--reason <text>', `reason to record in the audit log; ${required}`).argParser((text) => {
    const trimmed = text.trim()
    if (trimmed === '' || Array.from(trimmed).length > 500) {
      throw new InvalidArgumentError('It must be 1 to 500 characters long and not blank.')
    }
    return trimmed
  })
}

/**
 * Returns the reason for an action.
 *
 * @throws ConfigurationError if none was given
 */
export function readReason(reason: string | undefined): string {
  if (reason !== undefined) {
    return reason
  }
  throw new ConfigurationError(
    '--reason',
    '--reason is not set. Specify a reason (1 to 500 characters) for the audit log',
  )
}

/**
 * An option that takes one value each time that it's specified. Unlike a variadic option, it doesn't take a stray
 * argument as another value, so `discard --type OrderPaid order-42` fails instead of discarding the whole type.
 */
export class RepeatableOption extends Option {
  constructor(flags: string, description: string) {
    super(flags, description)
    this.argParser((value, earlierValues: readonly string[] | undefined) => [...(earlierValues ?? []), value])
  }
}

/**
 * Rejects repeated single-value options because Commander would silently use the last value. Variadic options such as
 * `--id <id...>` can be repeated.
 */
export function rejectRepeatedOptions(command: Command): void {
  for (const option of command.options) {
    if (option.isBoolean() || option.variadic || option instanceof RepeatableOption) {
      continue
    }

    let isSpecified = false
    command.on(`option:${option.name()}`, () => {
      const flag = `--${option.name()}`
      if (isSpecified) {
        throw new ConfigurationError(flag, `${flag} was specified twice, but accepts only one value`)
      }
      isSpecified = true
    })
  }
}

/**
 * Rejects an option that's followed by another flag instead of its value. If the variable in `--reason $TICKET
 * --dry-run` is empty, Commander would use `--dry-run` as the reason and make the change.
 *
 * @param args the arguments before Commander parses them, because `--key --all` and `--key=--all` look alike afterward
 */
export function rejectFlagsAsValues(command: Command, args: readonly string[]): void {
  const flags = ['-h', '--help', ...command.options.flatMap(({ short, long }) => [short, long])]
  const valueFlags = command.options.filter(({ required }) => required).map(({ long }) => long)

  for (const [index, flag] of args.entries()) {
    const value = args[index + 1]
    if (flag === '--' || value === undefined) {
      return
    }

    const [name = ''] = value.split('=')
    // A key or an ID can start with dashes, but a reason that looks like a flag is almost certainly a misspelled flag.
    const isFlag = flags.includes(name) || (flag === '--reason' && /^--[a-z][\w-]*$/i.test(name))
    if (valueFlags.includes(flag) && isFlag) {
      const fix = `Specify a value, or write ${flag}=${name} if that is the value`
      throw new ConfigurationError(flag, `${flag} has no value because it is followed by the flag ${name}. ${fix}`)
    }
  }
}
