import { z } from 'zod'
import { bodyProperties } from '../shared/body-options.js'
import { property } from '../shared/config-property.js'
import { checkCredentials, credentialPlaceholders, credentialProperties } from '../shared/credentials.js'
import { endpointUrl, isLoopback } from '../shared/endpoint-url.js'
import { headersProperty, withoutReservedNames } from '../shared/header-mapping.js'
import { commonProperties, defineKind, type ErrorAdvice } from '../shared/kind.js'

const BUILT_IN_HEADERS = [
  'content-type',
  'user-agent',
  'outbox-event-type',
  'traceparent',
  'webhook-id',
  'webhook-timestamp',
  'webhook-signature',
]
const TRANSFER_HEADERS =
  /^(host|content-(length|encoding)|transfer-encoding|connection|keep-alive|te|upgrade|expect|trailer)$/i
const CREDENTIAL_HEADERS = /^(authorization|cookie|proxy-.*)$/i
const JSON_MEDIA_TYPE = /^[^;]*[/+]json *(;|$)/i
/** The maximum number of mapped headers. It stays well below the limit of 100 headers that many servers enforce. */
const MAX_HEADERS = 50

const headerName = z
  .string()
  .max(255)
  .regex(/^[\w!#$%&'*+.^`|~-]+$/, 'must be ASCII without spaces, colons or other separators')
  .refine((name) => !TRANSFER_HEADERS.test(name), 'must not be a header that controls how the request is transmitted')
  .refine(
    (name) => !CREDENTIAL_HEADERS.test(name),
    "must not be a credential header. Store credentials in the destination's secret",
  )

const schema = z.strictObject({
  type: property(z.literal('webhook'), 'An HTTP endpoint', 'required'),
  url: property(
    endpointUrl(({ protocol }) => /^https?:$/.test(protocol), 'must be an https:// or http:// URL'),
    'The URL that receives a POST for each event. It must be HTTPS, except on localhost or with `allowHttp`',
    'required',
  ),
  allowHttp: property(
    z.boolean(),
    'Permits an `http://` URL on any host. With HTTP, events and credentials are sent unencrypted',
    'false',
  ),
  useEnvProxy: property(
    z.boolean(),
    'Whether to use [the proxy](../guide/webhooks.md#use-a-proxy) configured by `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`',
    'true if `NODE_USE_ENV_PROXY` is 1',
  ),
  ...credentialProperties,
  ...commonProperties,
  ...bodyProperties,
  headers: headersProperty({
    term: 'HTTP headers',
    name: withoutReservedNames(headerName, BUILT_IN_HEADERS),
    maxCount: MAX_HEADERS,
    ignoresCase: true,
  }),
})

const checkedSchema = schema
  .refine(
    ({ format = 'cloudevents', contentType }) =>
      format !== 'cloudevents' || contentType === undefined || JSON_MEDIA_TYPE.test(contentType),
    {
      path: ['contentType'],
      error: 'must be a JSON type, such as application/json, unless format is "binary" or "raw"',
    },
  )
  .refine(
    ({ url, allowHttp }) =>
      allowHttp === true || !URL.canParse(url) || new URL(url).protocol !== 'http:' || isLoopback(new URL(url)),
    {
      path: ['url'],
      error:
        'must be an https:// URL, or an http:// URL on localhost. Set allowHttp to true to send events unencrypted',
    },
  )

export type WebhookDestination = Readonly<z.output<typeof schema>>

const FIX_ENDPOINT =
  'fix the error shown in the endpoint logs for these events (their IDs are in the webhook-id header)'
const FIX_HANG = 'find out why the endpoint is not responding to these events (their IDs are in the webhook-id header)'

/** The first pattern that matches an error code applies. */
const ADVICE: readonly (readonly [
  code: RegExp,
  kind: ErrorAdvice['kind'],
  advice: string,
  ifOthersAccepted?: string,
])[] = [
  [
    /^RetryAfter$/,
    'throttling',
    'wait for the Retry-After delay to pass. If this recurs, ask the endpoint owner for a higher rate limit',
  ],
  [
    /^Webhook3\d\d$/,
    'configuration',
    "set the destination's url to the final address, because redirects are not followed",
    FIX_ENDPOINT,
  ],
  [
    /^Webhook400$/,
    'other',
    "check that the endpoint has the relay's signing secret. Many endpoints return 400 for an invalid signature",
    FIX_ENDPOINT,
  ],
  [
    /^Webhook40[13]$/,
    'permission',
    'check that the relay and the endpoint have the same secret, and that their clocks are synchronized',
    FIX_ENDPOINT,
  ],
  [
    /^Webhook(407|ProxyFailed)$/,
    'other',
    'check the proxy address and credentials, and that the proxy allows access to the endpoint',
  ],
  [
    /^Webhook(404|405|410)$/,
    'not-found',
    "correct the destination's url, or remove the destination if the endpoint is gone",
    FIX_ENDPOINT,
  ],
  [/^Webhook413$/, 'configuration', "raise the endpoint's request size limit"],
  [/^Webhook429$/, 'throttling', "ask the endpoint's owner for a higher rate limit"],
  [/^Webhook50[234]$/, 'other', 'restore the endpoint', FIX_ENDPOINT],
  [/^Webhook\d{3}$/, 'other', 'fix the error shown in the endpoint logs', FIX_ENDPOINT],
  [
    /^WebhookTimeout$/,
    'other',
    "check that the relay can reach the endpoint. If the endpoint is slow, raise the destination's requestTimeoutMs",
    FIX_HANG,
  ],
  [
    /^WebhookTlsFailed$/,
    'configuration',
    'check the endpoint\'s certificate. In the secret, set "ca" for a private CA, and "cert" and "key" for a client certificate',
  ],
  [
    /^WebhookUnavailable$/,
    'other',
    'check that the endpoint is running, and that the relay can reach it. If the relay is behind a proxy, set useEnvProxy',
    FIX_HANG,
  ],
]

export const webhook = defineKind({
  configSchema: checkedSchema,
  settingsSchema: checkedSchema,
  placeholders: { ...credentialPlaceholders, url: `https://example.com/${'x'.repeat(500)}` },
  checkConfig: (config, path) => checkCredentials(config, path),
  toSettings: (config) => config,
  // Omit the path and query because they often contain a token. The URL may be unresolved during synthesis.
  target: ({ url }) => (URL.canParse(url) ? new URL(url).origin : 'webhook'),
  advise(code) {
    const match = ADVICE.find(([pattern]) => pattern.test(code))
    return match === undefined ? undefined : { kind: match[1], advice: match[2], ifOthersAccepted: match[3] }
  },
})
