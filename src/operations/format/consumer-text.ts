import type { UncheckedReason } from '../../core/optional/consumer-scan.js'
import type { Diagnostic } from '../diagnostics/diagnostic.js'
import { atLeast, type CountFormat, type Explanation, pluralize, quoteUnlessPlain } from './text.js'

type ConsumerDiagnostic = Extract<Diagnostic, { readonly consumer: string }>

export const MISSED_REPLAY_RISK =
  'every subscriber receives all events from this period again, after any newer events with the same key. Subscribers that have no inbox record of an event apply it. To avoid this, see "Replay to one consumer" in the manual'

const uncheckedAdvice: Readonly<Record<UncheckedReason['fault'], string>> = {
  'not-recorded': 'deploy again, or run outbox migrate --config <file>',
  unreadable:
    "make sure that the consumer's inbox is in the outbox's schema. To create the inbox or grant access to it, run outbox migrate --inbox as its owner",
  'unknown-name':
    "compare the name in alarms.consumers with the name that the consumer passes to createInbox. If they match, check the consumer's route, subscription, schema and log",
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

  const replay =
    diagnostic.actions.length > 1 ? 'replay only at the destination that the consumer reads from' : 'replay the events'
  return {
    title: `${consumer} missed ${atLeast(diagnostic)}${pluralize(diagnostic.count, 'event', format)}`,
    evidence: [...deliveries, 'deliveries within the missedAfter period have not been checked yet'],
    advice:
      "check the consumer's queue and dead-letter queue. If the events are not there, fix its route, subscription or handler, " +
      `and then ${replay}. If they never went to the consumer's destination, specify it with --to. See "Missed events" in the runbook`,
  }
}
