import { printable } from '../../platform/escape.js'
import { pluralize } from '../../platform/text.js'
import type { Waiting } from '../actions/waiting.js'

/** Returns one sentence for each reason that an action's events aren't delivered yet. */
export function describeWaiting({ paused = [], unconfigured = [], scheduled = 0 }: Waiting): string[] {
  const sentences = [
    ...unconfigured.map((name) => `"${name}" is not configured, so its events wait until you reroute them`),
    ...paused.map((name) => `"${name}" is paused, so its events wait until it is resumed`),
  ]
  if (scheduled > 0) {
    const rest = scheduled === 1 ? 'is scheduled and waits until it is' : 'are scheduled and wait until they are'
    sentences.push(`${pluralize(scheduled, 'event')} ${rest} due`)
  }
  return sentences.map(printable)
}
