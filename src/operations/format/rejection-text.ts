import { DESTINATION_RECREATED, RETRY_AFTER } from '../../core/model/outcome.js'
import { plainCode } from '../../destinations/shared/fault-codes.js'
import { type CountFormat, pluralize, truncateText } from '../../platform/text.js'
import type { Contrast, Trait } from '../diagnostics/contrast.js'
import type { BlockingEvents, DeliveryError, Diagnostic, RejectedEvents } from '../diagnostics/diagnostic.js'
import { describeBottleneck, throttlingFix } from './bottleneck-text.js'
import { atLeast, type Explanation, formatAge, quoteUnlessPlain } from './text.js'

type DiagnosticWithCause<Cause> = Extract<Diagnostic, { readonly cause: Cause }>

export const listDeletedEvents = 'to list the deleted events, run the query under "Failed events" in the runbook'

/** Fallbacks for when the destination type doesn't provide specific advice. */
const fixes: Readonly<Record<DeliveryError['kind'], string>> = {
  permission: "grant the permission named in the error, using the relay's role or the destination's policy",
  'not-found': 'create it again, or correct its name in the configuration',
  configuration: 'fix the credentials, key or endpoint named in the error',
  throttling: throttlingFix,
  other: 'fix the cause of the error',
}
const fixesIfOthersAccepted: typeof fixes = {
  ...fixes,
  permission: "correct the condition in the relay's role or the destination's policy that denies these events",
  other: 'fix the problem that causes the destination to reject these events',
}

const RECREATED_ADVICE = 'if its consumers are not subscribed yet, pause it until they are'

/** The codes of AWS's server errors, in the form returned by `plainCode`. */
const SERVER_ERROR_CODES = new Set([
  'Internal',
  'InternalError',
  'InternalFailure',
  'InternalServer',
  'InternalServerError',
  'ServiceUnavailable',
])

export function explainOutage(diagnostic: DiagnosticWithCause<'destination-down'>, format: CountFormat): Explanation {
  const { error, retryInSeconds, rejectsAll, contrast, failed, heals } = diagnostic
  if (error.code === DESTINATION_RECREATED) {
    return { evidence: describeLoss(error), advice: RECREATED_ADVICE }
  }

  const failing = rejectsAll ? 'it is reachable but rejects every request' : 'it is down and not accepting requests'
  const symptom = isMissing(error) ? 'it cannot be found' : failing
  const state =
    error.kind === 'throttling'
      ? 'it is throttling requests'
      : contrast === null
        ? symptom
        : 'it has rejected all recent requests'

  const evidence = [
    `${state}, so the relays are backing off; the next attempt is ${retryInSeconds < 1 ? 'now' : `in ${formatAge(retryInSeconds)}`}`,
    ...(failed === 0
      ? []
      : [`${atLeast(diagnostic)}${format(failed)} of the events ${failed === 1 ? 'has' : 'have'} failed`]),
    ...(contrast === null ? [] : [describeContrast(contrast, format)]),
    ...describeLoss(error),
  ]

  const outageFix = error.kind === 'other' && !rejectsAll ? 'restore the destination' : fixes[error.kind]
  const fix = error.advice ?? (contrast === null ? outageFix : fixesIfOthersAccepted[error.kind])
  if (heals && error.code !== RETRY_AFTER) {
    return {
      evidence,
      advice: 'the relays keep retrying and will deliver the events once the destination accepts them',
    }
  }
  return { evidence, advice: adviseOnServerError(diagnostic) ?? appendNextStep(fix, diagnostic) }
}

/** Lists the steps that remain before a destination can be resumed. Nothing shows whether they've been taken. */
export function explainPausedAfterError(
  error: DeliveryError,
  { needsSubscribers }: { readonly needsSubscribers: boolean },
): { readonly evidence: readonly string[]; readonly advice: string } {
  if (error.code === DESTINATION_RECREATED) {
    return { evidence: describeLoss(error), advice: 'subscribe its consumers before you resume it' }
  }

  const fix = `if the problem is not fixed yet, ${error.advice ?? fixes[error.kind]}`
  const resume = needsSubscribers
    ? 'Subscribe its consumers before you resume it, or they will not receive its events'
    : 'Then resume the destination'
  return { evidence: describeLoss(error), advice: `${fix}. ${resume}` }
}

export function explainRetrying(
  diagnostic: DiagnosticWithCause<'events-retrying'>,
  age: string,
  format: CountFormat,
): Explanation {
  const { error, count, eventId, heals } = diagnostic
  const verb = error.kind === 'throttling' ? 'throttled' : 'waiting for a retry'
  const summary =
    count <= 1
      ? `event ${eventId} is ${verb},`
      : `${atLeast(diagnostic)}${format(count)} events are ${verb}, the oldest`

  const { evidence, advice } = explainRejections(diagnostic, `${summary} due for ${age}`, format)
  if (heals) {
    return { evidence, advice: error.code === DESTINATION_RECREATED ? RECREATED_ADVICE : 'the relays keep retrying' }
  }

  // Qualify the advice because the problem may be over. In a large backlog, events keep their last error until they're
  // retried.
  const mightBeResolved = error.kind === 'other' && !isServerError(error) && diagnostic.actions[0]?.action === 'send'
  return {
    evidence,
    advice: mightBeResolved && !mayBeFixed(diagnostic) ? `unless the error was temporary, ${advice}` : advice,
  }
}

export function explainFailed(
  diagnostic: DiagnosticWithCause<'events-failed'>,
  nowMs: number,
  format: CountFormat,
): Explanation {
  const { count, retrying, failedAtMs, actions } = diagnostic
  const age = formatAge((nowMs - failedAtMs) / 1000)
  const more =
    retrying === 0
      ? ''
      : `, and ${atLeast(diagnostic)}${format(retrying)} more ${retrying === 1 ? 'is' : 'are'} still being retried`
  const { evidence, advice } = explainRejections(diagnostic, describeFailed(diagnostic, age, format) + more, format)

  const [first] = actions
  const singleEvent = first !== undefined && 'ids' in first.filter ? `event ${diagnostic.eventId}` : null
  const [subject, object] =
    count <= 1
      ? ['the event is', 'the event']
      : singleEvent === null
        ? ['the events are', 'the events']
        : [`${singleEvent} is`, 'that event']

  const discardAdvice = `a retry cannot succeed because ${subject} invalid for this destination. Check whether consumers need a replacement. Then discard ${object} and fix the service. A replacement needs a new idempotency key`
  return { evidence, advice: first?.action === 'discard' ? discardAdvice : advice }
}

function explainRejections(diagnostic: Diagnostic & RejectedEvents, summary: string, format: CountFormat): Explanation {
  const { error, acceptsOthers, delayed, bottleneck } = diagnostic
  const slots = bottleneck && describeBottleneck(bottleneck, null)
  const evidence = [
    summary + describeBlocked(diagnostic, format),
    ...describeAcceptance(diagnostic, format),
    ...describeLoss(error),
    ...(delayed === 0
      ? []
      : [
          `${atLeast(diagnostic)}${pluralize(delayed, 'other event', format)} ${delayed === 1 ? 'is' : 'are'} late because of this`,
        ]),
    ...(slots?.evidence ?? []),
  ]

  const fix = error.advice ?? (acceptsOthers ? fixesIfOthersAccepted : fixes)[error.kind]
  const qualifiedFix = mayBeFixed(diagnostic) ? `if the problem is not fixed yet, ${fix}` : fix
  return {
    evidence,
    advice: slots?.advice ?? adviseOnServerError(diagnostic) ?? appendNextStep(qualifiedFix, diagnostic),
  }
}

function isServerError({ code }: DeliveryError): boolean {
  return SERVER_ERROR_CODES.has(plainCode(code))
}

/** A server error can affect any event, so accepted events don't show that the rejected ones are at fault. */
function adviseOnServerError({ error, actions }: Diagnostic & { readonly error: DeliveryError }): string | undefined {
  if (!isServerError(error)) {
    return undefined
  }

  const events = actions[0]?.action === 'redrive' ? 'failed events' : 'events'
  return `this is an AWS server error and may have been temporary, so first retry the ${events}. If it happens again, check the AWS Health Dashboard`
}

/** Later deliveries suggest a recovery, unless the errors were caused by throttling or by the events themselves. */
function mayBeFixed(diagnostic: Diagnostic & RejectedEvents): boolean {
  const { error, acceptsOthers, contrast } = diagnostic
  const isCausedByEvents = acceptsOthers || (diagnostic.cause === 'events-failed' && diagnostic.unsendable)
  return contrast?.mayHaveRecovered === true && error.kind !== 'throttling' && !isCausedByEvents
}

function appendNextStep(fix: string, { actions: [first] }: Diagnostic): string {
  if (first?.action === 'pause') {
    return `pause the destination first, or its events will be published before consumers subscribe. Then ${fix}. Subscribe the consumers and resume the destination`
  }
  return first === undefined ? fix : `${fix}. Then retry the ${first.action === 'redrive' ? 'failed ' : ''}events`
}

/**
 * Returns whether the destination may have been deleted. Excludes webhooks, where a 404 shows that the server still
 * exists.
 */
function isMissing({ kind, code }: DeliveryError): boolean {
  return kind === 'not-found' && !code.startsWith('Webhook')
}

function describeLoss(error: DeliveryError): readonly string[] {
  if (error.code === 'EventRowMissing') {
    return [listDeletedEvents]
  }
  if (!isMissing(error)) {
    return []
  }
  return [
    'if it was deleted, replay the events that its consumers had not received: see "Destinations missing" in the runbook',
  ]
}

/**
 * Describes whether other events were accepted. Skipped for throttling, which can affect any event regardless of its
 * content.
 */
function describeAcceptance(diagnostic: Diagnostic & RejectedEvents, format: CountFormat): readonly string[] {
  const { error, acceptsOthers, contrast } = diagnostic
  if (error.kind === 'throttling') {
    return []
  }
  if (acceptsOthers) {
    return [describeContrast(contrast, format)]
  }
  if (diagnostic.cause === 'events-failed' && diagnostic.unsendable) {
    return []
  }
  if (mayBeFixed(diagnostic)) {
    return ['the destination has accepted other events since these were rejected, so it may have recovered']
  }
  return contrast === null
    ? []
    : ['no other events were accepted during this time, so the problem may affect the entire destination']
}

function describeContrast(contrast: Contrast | null, format: CountFormat): string {
  if (contrast === null || contrast.traits.length === 0) {
    return 'the destination accepted other events during this time'
  }

  const { traits, accepted, alike } = contrast
  const last = accepted === 1 ? 'the last event' : `the last ${format(accepted)} events`
  const comparedEvents = alike === 0 ? last : `${format(accepted - alike)} of ${last}`
  return `the rejected events have ${traits.map(describeTrait).join(' and ')}, unlike ${comparedEvents} that the destination accepted`
}

function describeTrait({ name, value }: Trait): string {
  const quoted = JSON.stringify(truncateText(String(value), 100))
  return {
    eventType: `type ${quoteUnlessPlain(String(value))}`,
    eventVersion: `version ${value}`,
    aggregateType: `aggregate type ${quoted}`,
    aggregateId: `aggregate ID ${quoted}`,
    orderingKey: `ordering key ${quoted}`,
    keyPrefix: `an ordering key that begins with ${quoted}`,
  }[name]
}

function describeFailed(diagnostic: Diagnostic & BlockingEvents, age: string, format: CountFormat): string {
  const { count, eventId } = diagnostic
  if (count === 0) {
    return `event ${eventId} failed and is acknowledged`
  }
  return count === 1
    ? `event ${eventId} failed ${age} ago`
    : `${atLeast(diagnostic)}${format(count)} events failed, the first ${age} ago`
}

export function describeBlocked(
  diagnostic: Diagnostic & BlockingEvents & { readonly retrying?: number },
  format: CountFormat,
): string {
  const { count, blocked, retrying = 0 } = diagnostic
  if (blocked === 0) {
    return ''
  }

  const [keys, pronoun] = count + retrying > 1 ? ['the same ordering keys', 'them'] : ['the same ordering key', 'it']
  return `, and ${atLeast(diagnostic)}${pluralize(blocked, 'later event', format)} with ${keys} ${blocked === 1 ? 'is' : 'are'} waiting behind ${pronoun}`
}
