// Scripts written for 0.13.0 build a replay from a diagnostic's action, but don't know its `missedBy` field. Without a
// destination, they would replay every delivery. This placeholder makes them stop instead.
import type { Command } from 'commander'
import { ConfigurationError } from '../../core/model/errors.js'
import { printableJson } from '../../operations/format/escape.js'
import type { Check } from '../../operations/format/checks.js'

/** No destination can have this name. */
const ANY_DESTINATION = ':any'

export const printsChecks = (command: Command): boolean => ['status', 'doctor'].includes(command.name())

/** Adds the placeholder to the actions for missed events in a command's JSON output. */
export function addAnyDestination(json: string): string {
  const output = JSON.parse(json) as { readonly checks?: readonly Check[] }
  for (const { diagnostic } of output.checks ?? []) {
    if (diagnostic?.cause === 'events-missed') {
      diagnostic.actions.forEach(({ filter }) => Object.assign(filter, { destination: ANY_DESTINATION }))
    }
  }
  return `${printableJson(JSON.stringify(output))}\n`
}

/**
 * Removes the placeholder from the options of a replay.
 *
 * @throws ConfigurationError if the replay has the placeholder but no `--missed-by`
 */
export function removeAnyDestination(replay: Command): void {
  if (replay.getOptionValue('destination') !== ANY_DESTINATION) {
    return
  }

  if (replay.getOptionValue('missedBy') === undefined) {
    const problem = `--destination ${ANY_DESTINATION} requires --missed-by, or the replay would resend every destination's events`
    const fix = "Pass the action's filter.missedBy as --missed-by, and add --to"
    throw new ConfigurationError('--destination', `${problem}. ${fix} (docs/reference/runbook.md#missed-events)`)
  }
  replay.setOptionValue('destination', undefined)
}
