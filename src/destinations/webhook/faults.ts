import { STATUS_CODES } from 'node:http'
import { RETRY_AFTER, type DestinationFault, type EntryAnswer, type PublishAnswer } from '../../core/model/outcome.js'
import { describeFailure, MAX_RETRY_AFTER_MS } from '../shared/classify.js'
import { isTlsFailure } from '../shared/fault-codes.js'
import { SecretError, secretFault } from '../shared/secret-reader.js'
import { ProxyError } from './proxy.js'
import type { Reply } from './reply.js'

/** The endpoint has judged the content, so a retry cannot succeed. */
const INVALID_EVENT = new Set([413, 422])
/** The endpoint works and refuses this request. It is retried, because many endpoints answer a wrong signature with 400. */
const REFUSED_REQUEST = new Set([400, 409])
/** These say nothing about the event, so they are never charged to it. */
const NOT_THE_EVENT = new Set([401, 407, 408, 425, 502, 503, 504])

const DAY_MS = 86_400_000

export const GONE = 'Webhook410'

/** Standard Webhooks asks for no more requests after a 410. The longest backoff comes close, and loses no event. */
export function goneFault(): DestinationFault {
  const reason = 'the endpoint responded with 410 Gone, so the relay waits an hour'
  return { kind: 'destination-fault', fault: 'busy', code: GONE, reason, retryAfterMs: MAX_RETRY_AFTER_MS }
}

export function classifyReply(reply: Reply, webhookId: string, nowMs: number): PublishAnswer {
  const { status } = reply
  const answered = (entry: EntryAnswer): PublishAnswer => ({ kind: 'answered', entries: [entry] })
  if (status >= 200 && status < 300) return answered({ kind: 'accepted', messageId: webhookId })

  const code = `Webhook${status}`
  const reason = `the endpoint responded with ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
  const retryAfterMs = parseRetryAfter(reply, nowMs)
  if (retryAfterMs !== undefined) {
    const waiting = `${reason} and Retry-After, so the relay waits ${Math.ceil(retryAfterMs / 1000)} s`
    // Some endpoints throttle with 403. Whatever the status, a request to wait is not a verdict on the event.
    return { kind: 'destination-fault', fault: 'busy', code: RETRY_AFTER, reason: waiting, retryAfterMs }
  }
  if (status === 429) return { kind: 'destination-fault', fault: 'busy', throttled: true, code, reason }
  const fault = NOT_THE_EVENT.has(status) ? 'busy' : 'unclear'
  if (INVALID_EVENT.has(status)) return answered({ kind: 'refused', fault: 'event', code, reason })
  if (REFUSED_REQUEST.has(status)) return answered({ kind: 'refused', fault, code, reason })
  return { kind: 'destination-fault', fault, code, reason }
}

/** Classifies a request without a response. Only the error's code is kept, so that nothing of the request can be quoted. */
export function classifyFailure(error: unknown, timeoutMs: number): DestinationFault {
  if (error instanceof SecretError) return secretFault(error)
  const { code } = describeFailure(error)
  const fault = { kind: 'destination-fault', fault: 'busy' } as const
  if (error instanceof ProxyError) return { ...fault, code: 'WebhookProxyFailed', reason: error.message }
  if (code === 'ABORT_ERR')
    return { ...fault, code: 'WebhookTimeout', reason: `the endpoint did not respond within ${timeoutMs} ms` }
  return { ...fault, code: isTlsFailure(code) ? 'WebhookTlsFailed' : 'WebhookUnavailable', reason: `the request failed: ${code}` }
}

/** Reads seconds or a date. A date is compared with the endpoint's own `Date`, so that the two clocks need not agree. */
function parseRetryAfter({ retryAfter = '', date = '' }: Reply, nowMs: number): number | undefined {
  const sentMs = parseHttpDate(date) || nowMs
  const delayMs = /^\d+(\.\d+)?$/.test(retryAfter) ? readDelayMs(Number(retryAfter), sentMs) : parseHttpDate(retryAfter) - sentMs
  return delayMs > 0 ? Math.min(Math.ceil(delayMs), MAX_RETRY_AFTER_MS) : undefined
}

/** Some endpoints send a Unix time, in seconds or milliseconds, where a number of seconds belongs. */
function readDelayMs(value: number, sentMs: number): number {
  return [value * 1000 - sentMs, value - sentMs].find((delayMs) => Math.abs(delayMs) < DAY_MS) ?? value * 1000
}

/**
 * An HTTP date is in GMT, although its oldest form does not say so. An offset such as +0100 is obeyed. Returns NaN for other text,
 * which includes the name of another zone, because CST or IST can mean several.
 */
function parseHttpDate(text: string): number {
  if (/^[A-Z].* \d\d:\d\d:\d\d \d{4}$/.test(text)) return Date.parse(`${text} GMT`)
  return /^[A-Z].* \d\d:\d\d:\d\d (?:GMT|UT|Z|[+-]\d)/.test(text) ? Date.parse(text) : NaN
}
