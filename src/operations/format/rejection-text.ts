import type { DeliveryError, Diagnostic, RejectedEvents } from '../diagnostics/diagnostic.js'
import type { SharedTraits } from '../diagnostics/shared-traits.js'
import { formatAge, quotedUnlessPlain, shortened } from './text.js'

type DiagnosticOf<Cause> = Extract<Diagnostic, { readonly cause: Cause }>

const fixes: Readonly<Partial<Record<DeliveryError['kind'], string>>> = {
  permission: "grant the permission that the error names, in the relay's role or in the destination's policy",
  'not-found': 'create it again, or correct its name in the configuration',
  configuration: 'fix the credentials, key or endpoint that the error names',
}

const throttlingFix = "raise the destination's quota, or set its maxPerSecond below that quota"

/** Says what the rejected events have in common, except for the error that the title names. It is empty if there is nothing. */
export function describeShared(shared: SharedTraits | null, named: DeliveryError): string {
  if (shared === null) return ''
  const { events, eventType, orderingKey, keyPrefix, errorCode } = shared
  const quoted = (text: string): string => JSON.stringify(shortened(text, 100))
  const traits = [
    eventType && `the type ${quotedUnlessPlain(eventType)}`,
    orderingKey && `the ordering key ${quoted(orderingKey)}`,
    keyPrefix && `an ordering key that begins with ${quoted(keyPrefix)}`,
    errorCode && errorCode !== named.code && `the error ${quotedUnlessPlain(errorCode)}`,
  ].filter((trait) => typeof trait === 'string')
  if (traits.length === 0) return ''
  return `${events <= 1 ? 'the rejected event has' : `all ${events} rejected events have`} ${traits.join(' and ')}`
}

/** Appends to a text what the rejected events have in common. */
export function withShared(text: string, { shared, error }: RejectedEvents): string {
  const traits = describeShared(shared, error)
  return traits === '' ? text : `${text}; ${traits}`
}

export function adviseOnOutage({ error, retryInSeconds, rejectsAll, heals }: DiagnosticOf<'destination-down'>): string {
  const fix = error.advice ?? fixes[error.kind]
  const isPassing = error.kind === 'other' || error.kind === 'throttling'
  if (fix !== undefined && !isPassing) return `${fix}; delivery then resumes within a minute`
  const nextProbe = `the next probe is ${retryInSeconds < 1 ? 'now' : `in ${formatAge(retryInSeconds)}`}`
  if (heals) return nextProbe
  if (fix !== undefined) return `${fix}; ${nextProbe}`
  if (error.kind === 'throttling') return `${throttlingFix}; ${nextProbe}`
  const task = rejectsAll ? 'find out why the destination rejects these events' : 'bring the destination back'
  return `${task}, because its backlog is older than its alarm allows; ${nextProbe}`
}

export function adviseOnRejections({ error, heals, blocked }: DiagnosticOf<'events-retrying'>): string {
  if (error.advice !== undefined) return error.advice
  if (error.kind === 'throttling') return heals ? 'the relay keeps retrying' : throttlingFix
  if (heals) return 'it is retried, and is marked as failed if the destination keeps rejecting only this event'
  return fixes[error.kind] ?? `fix the cause and retry, or discard what ${blocked > 0 ? 'blocks the key' : 'is not needed'}`
}

export function adviseOnFailures({ error, count, unsendable }: DiagnosticOf<'events-failed'>): string {
  const [them, they] = count <= 1 ? ['it', 'it is'] : ['them', 'they are']
  if (!unsendable) return `${error.advice ?? 'fix the cause'} and retry, or else reroute or discard ${them}`
  const change = error.advice === undefined ? 'the destination has changed' : `you ${error.advice}`
  return `discard or reroute ${them}, because ${they} invalid for this destination and will fail again unless ${change}`
}
