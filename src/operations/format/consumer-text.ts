import type { UncheckedReason } from '../../core/optional/consumer-scan.js'
import type { Diagnostic } from '../diagnostics/diagnostic.js'
import { atLeast, type CountFormat, type Explanation, pluralize, quoteUnlessPlain } from './text.js'

type ConsumerDiagnostic = Extract<Diagnostic, { readonly consumer: string }>

export const MISSED_REPLAY_RISK =
  'without --to, every subscriber of the destination receives all events from this period again and applies those that its inbox has not recorded. The events arrive after any newer events with the same key. See "Replay to one consumer" in docs/guide/repair-a-consumer.md'

const uncheckedAdvice: Readonly<Record<UncheckedReason['fault'], string>> = {
  'not-recorded': 'deploy again, or run outbox migrate --config <file>',
  unreadable:
    "make sure that the consumer's inbox is in the outbox's schema. To create the inbox or grant access to it, run outbox migrate --inbox as its owner",
  'unknown-name':
    'compare the name in alarms.consumers with the name that the consumer passes to createInbox. If they match and the consumer uses this schema, it has never handled an event, so check its route, subscription and log',
  behind: 'check that the monitor is running. If it is, see "Missed events" in the runbook',
}

export function describeConsumer(
  diagnostic: ConsumerDiagnostic,
  format: CountFormat,
): Explanation & { readonly title: string } {
  const consumer = `consumer ${JSON.stringify(diagnostic.consumer)}`
  const deliveries = diagnostic.groups.map(({ eventType, destination, events, eventId, fromMs, untilMs }) => {
    const count = atLeast(diagnostic) + pluralize(events, `${quoteUnlessPlain(eventType)} event`, format)
    const period = `between ${new Date(fromMs).toISOString()} and ${new Date(untilMs).toISOString()}`
    return `${count} delivered to ${JSON.stringify(destination)} ${period}, such as ${eventId}`
  })

  if (diagnostic.cause === 'consumer-unchecked') {
    return {
      title: `${consumer} cannot be checked`,
      evidence: [diagnostic.problem, ...deliveries],
      advice: uncheckedAdvice[diagnostic.fault],
    }
  }

  const hasFanOut = diagnostic.actions.length > 1
  const replay = hasFanOut
    ? 'run only one of these replays, preferably for the destination that the consumer reads from'
    : 'replay the events'
  return {
    title: `${consumer} missed ${atLeast(diagnostic)}${pluralize(diagnostic.count, 'event', format)}`,
    evidence: [
      ...deliveries,
      ...(hasFanOut ? ['an event is listed once for each destination that received it'] : []),
      'deliveries are checked only after alarms.missedAfter, so the gap may continue',
    ],
    advice:
      "check the consumer's queue and dead-letter queue. If the events are not there, fix its route, subscription or handler, " +
      `and then ${replay}. To reach only this consumer, or one that reads from another destination, add --to with a destination for its queue. ` +
      'See "Missed events" in the runbook',
  }
}
