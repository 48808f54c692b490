import { STATUS_CODES } from 'node:http'
import { RETRY_AFTER, type DestinationFault, type EntryResult, type PublishResult } from '../../core/model/outcome.js'
import { describeFailure, MAX_RETRY_AFTER_MS } from '../shared/classify.js'
import { isTlsFailure } from '../shared/fault-codes.js'
import { SecretError, toSecretFault } from '../shared/secret-reader.js'
import { ProxyError } from './proxy.js'
import type { Reply } from './http-client.js'

/** Status codes that fail an event immediately. The endpoint rejected the content, so a retry can't succeed. */
const INVALID_EVENT_STATUSES = new Set([413, 422])
/**
 * Status codes that reject a single event. The event is retried because many endpoints return 400 for an invalid
 * signature.
 */
const REJECTED_EVENT_STATUSES = new Set([400, 409])
/** Status codes that aren't caused by the event, so they don't count toward its `maxAttempts`. */
const ENDPOINT_ERROR_STATUSES = new Set([401, 407, 408, 425, 502, 503, 504])

const DAY_MS = 86_400_000

export const GONE = 'Webhook410'

/**
 * Standard Webhooks recommends disabling an endpoint after a 410. The maximum backoff approximates that without losing
 * events.
 */
export function createGoneFault(): DestinationFault {
  const reason = 'the endpoint responded with 410 Gone, so the relay will retry in one hour'
  return { kind: 'destination-fault', fault: 'busy', code: GONE, reason, retryAfterMs: MAX_RETRY_AFTER_MS }
}

export function classifyReply(reply: Reply, webhookId: string, nowMs: number): PublishResult {
  const { status } = reply
  const toPublishResult = (entry: EntryResult): PublishResult => ({ kind: 'answered', entries: [entry] })
  if (status >= 200 && status < 300) {
    return toPublishResult({ kind: 'accepted', messageId: webhookId })
  }

  const code = `Webhook${status}`
  const reason = `the endpoint responded with ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
  const retryAfterMs = parseRetryAfter(reply, nowMs)
  if (retryAfterMs !== undefined) {
    const retryReason = `${reason} and a Retry-After header, so the relay will wait ${Math.ceil(retryAfterMs / 1000)} s`
    // Honor Retry-After with any error status because some endpoints throttle with 403.
    return { kind: 'destination-fault', fault: 'busy', code: RETRY_AFTER, reason: retryReason, retryAfterMs }
  }
  if (status === 429) {
    return { kind: 'destination-fault', fault: 'busy', throttled: true, code, reason }
  }

  const fault = ENDPOINT_ERROR_STATUSES.has(status) ? 'busy' : 'unclear'
  if (INVALID_EVENT_STATUSES.has(status)) {
    return toPublishResult({ kind: 'refused', fault: 'event', code, reason })
  }
  if (REJECTED_EVENT_STATUSES.has(status)) {
    return toPublishResult({ kind: 'refused', fault, code, reason })
  }
  return { kind: 'destination-fault', fault, code, reason }
}

/** Classifies a request that got no response. Keeps only the error code because the message could quote the request. */
export function classifyFailure(error: unknown, timeoutMs: number): DestinationFault {
  if (error instanceof SecretError) {
    return toSecretFault(error)
  }

  const { code } = describeFailure(error)
  const fault = { kind: 'destination-fault', fault: 'busy' } as const
  if (error instanceof ProxyError) {
    return { ...fault, code: 'WebhookProxyFailed', reason: error.message }
  }
  if (code === 'ABORT_ERR') {
    return { ...fault, code: 'WebhookTimeout', reason: `the endpoint did not respond within ${timeoutMs} ms` }
  }

  return {
    ...fault,
    code: isTlsFailure(code) ? 'WebhookTlsFailed' : 'WebhookUnavailable',
    reason: `the request failed: ${code}`,
  }
}

/** Parses a delay in seconds or a date. Dates are compared with the response's `Date` header to tolerate clock skew. */
function parseRetryAfter({ retryAfter = '', date = '' }: Reply, nowMs: number): number | undefined {
  const sentMs = parseHttpDate(date) || nowMs
  const delayMs = /^\d+(\.\d+)?$/.test(retryAfter)
    ? readDelayMs(Number(retryAfter), sentMs)
    : parseHttpDate(retryAfter) - sentMs
  return delayMs > 0 ? Math.min(Math.ceil(delayMs), MAX_RETRY_AFTER_MS) : undefined
}

/** Handles endpoints that send a Unix timestamp, in seconds or milliseconds, instead of a delay. */
function readDelayMs(value: number, sentMs: number): number {
  return [value * 1000 - sentMs, value - sentMs].find((delayMs) => Math.abs(delayMs) < DAY_MS) ?? value * 1000
}

/**
 * Parses an HTTP date, assuming GMT for the obsolete format without a time zone. Also supports offsets such as +0100.
 * Returns NaN for anything else, including other zone names because abbreviations such as CST and IST are ambiguous.
 */
function parseHttpDate(text: string): number {
  if (/^[A-Z].* \d\d:\d\d:\d\d \d{4}$/.test(text)) {
    return Date.parse(`${text} GMT`)
  }
  return /^[A-Z].* \d\d:\d\d:\d\d (?:GMT|UT|Z|[+-]\d)/.test(text) ? Date.parse(text) : NaN
}
