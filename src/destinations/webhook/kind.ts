import { z } from 'zod'
import { property } from '../shared/config-property.js'
import { checkCredentials, credentialPlaceholders, credentialProperties } from '../shared/credentials.js'
import { endpointUrl, isLoopback } from '../shared/endpoint-url.js'
import { commonProperties, defineKind, type ErrorAdvice } from '../shared/kind.js'

const schema = z.strictObject({
  type: property(z.literal('webhook'), 'An HTTP endpoint', 'required'),
  url: property(
    endpointUrl(
      (url) => url.protocol === 'https:' || (url.protocol === 'http:' && isLoopback(url)),
      'must be an https:// URL, or an http:// URL on localhost',
    ),
    'The URL that receives a POST for each event. It must be HTTPS, except on localhost',
    'required',
  ),
  ...credentialProperties,
  ...commonProperties,
})

export type WebhookDestination = Readonly<z.output<typeof schema>>

/** The first pattern that matches an error code applies. */
const ADVICE: readonly (readonly [RegExp, ErrorAdvice['kind'], string])[] = [
  [
    /^RetryAfter$/,
    'throttling',
    "wait for the time that the endpoint asked for. If this recurs, set the destination's maxPerSecond",
  ],
  [/^Webhook3\d\d$/, 'configuration', "set the destination's url to the final address, because redirects are not followed"],
  [/^Webhook400$/, 'other', "check that the endpoint has the same signing secret, and search its logs for the event's id"],
  [/^Webhook40[13]$/, 'permission', 'check that the relay and the endpoint have the same secret, and that their clocks agree'],
  [/^Webhook(404|405|410)$/, 'not-found', "correct the destination's url, or remove the destination if the endpoint is gone"],
  [/^Webhook413$/, 'configuration', "raise the endpoint's limit on the size of a request"],
  [/^Webhook429$/, 'throttling', "set the destination's maxPerSecond, or ask the endpoint's owner for a higher rate limit"],
  [/^Webhook\d{3}$/, 'other', "search the endpoint's logs for the event's id, which is in the header webhook-id"],
  [
    /^WebhookTimeout$/,
    'other',
    "check that the relay can reach the endpoint. If it is slow, raise the destination's requestTimeoutMs",
  ],
  [/^WebhookTlsFailed$/, 'configuration', 'check the endpoint\'s certificate, and add a private authority to the secret as "ca"'],
  [/^WebhookUnavailable$/, 'other', 'check that the endpoint is running, and that the relay can reach it'],
]

export const webhook = defineKind({
  configSchema: schema,
  settingsSchema: schema,
  placeholders: { ...credentialPlaceholders, url: `https://example.com/${'x'.repeat(500)}` },
  checkConfig: (config, path) => checkCredentials(config, path),
  toSettings: (config) => config,
  // The path and the query are left out, because they often hold a token. At synthesis the URL may be unresolved.
  target: ({ url }) => (URL.canParse(url) ? new URL(url).origin : 'webhook'),
  advise(code) {
    const found = ADVICE.find(([pattern]) => pattern.test(code))
    return found === undefined ? undefined : { kind: found[1], advice: found[2] }
  },
})
