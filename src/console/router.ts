import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { ConfigurationError, OutboxError, SqlError } from '../core/model/errors.js'
import { isUnresolved } from '../operations/actions/execute.js'
import { errorLine } from '../operations/format/error-line.js'
import type { CallName, ErrorReply } from './contract.js'
import { handleCall, isCall, type ConsoleContext } from './handlers.js'
import type { SignIn } from './sign-in.js'

/** An HTTP request with a fully buffered body. */
export interface PageRequest {
  readonly method: string
  /** The path and query relative to the console's root, such as `/api/now`. */
  readonly path: string
  /** Header names are in lowercase. */
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly body: Buffer
}

export interface PageResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer | string
}

/** These headers forbid third-party content, framing, caching and referrers. */
const securityHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cache-control': 'no-store',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cross-origin-resource-policy': 'same-origin',
}

const writingCalls: ReadonlySet<CallName> = new Set(['act', 'erase', 'pause', 'discardForConsumer', 'retryConsumer'])

/** Handles a request from the browser. If `signIn` is null, no authentication is required. */
export async function serveConsole(
  outbox: ConsoleContext,
  signIn: SignIn | null,
  request: PageRequest,
): Promise<PageResponse> {
  const response = await respond(outbox, signIn, request).catch(toErrorResponse)
  return { ...response, headers: { ...securityHeaders, ...response.headers } }
}

async function respond(outbox: ConsoleContext, signIn: SignIn | null, request: PageRequest): Promise<PageResponse> {
  const { method, headers } = request
  const { pathname, searchParams } = new URL(request.path, 'http://console')
  // Checking the Host header prevents DNS rebinding.
  const host = headers['host'] ?? ''
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(host)) {
    return buildErrorResponse(403, 'this hostname is not allowed: open the console at http://127.0.0.1')
  }

  if (method === 'GET') {
    const token = searchParams.get('token')
    if (token !== null && signIn !== null) {
      return redeemToken(signIn, token, headers['cookie'])
    }

    const file = await readPageFile(pathname === '/' ? 'index.html' : pathname.slice(1))
    return file === null
      ? buildErrorResponse(404, `${pathname} was not found`)
      : { status: 200, headers: { 'content-type': file.type }, body: file.body }
  }

  const name = pathname.replace(/^\/api\//, '')
  if (method !== 'POST' || !isCall(name)) {
    return buildErrorResponse(404, `${method} ${pathname} was not found`)
  }

  const site = headers['sec-fetch-site'] ?? 'same-origin'
  if (headers['origin'] !== `http://${host}` || site !== 'same-origin') {
    return buildErrorResponse(403, 'cross-origin requests are not allowed')
  }
  if (signIn?.isSignedIn(headers['cookie']) === false) {
    return buildErrorResponse(
      401,
      'not signed in: open the URL that "outbox console" printed. If that URL was already used, restart the command',
    )
  }
  if (writingCalls.has(name) && !outbox.mayWrite) {
    return buildErrorResponse(403, 'this console is read-only: start it with --write')
  }

  const afterCall = writingCalls.has(name) ? outbox.afterChange : undefined
  return buildJsonResponse(200, await handleCall(outbox, name, parseBody(request.body)).finally(afterCall))
}

function toErrorResponse(error: unknown): PageResponse {
  if (isUnresolved(error) || (error instanceof SqlError && error.kind === 'ambiguous')) {
    return buildJsonResponse(500, { error: errorLine(error), isUnresolved: true } satisfies ErrorReply)
  }
  if (error instanceof OutboxError) {
    return buildErrorResponse(error instanceof ConfigurationError ? 400 : 500, errorLine(error))
  }
  // Return only the name of an unexpected error because its message may contain event data.
  const message = `the console failed with ${error instanceof Error ? error.name : 'an unknown error'}`
  return buildJsonResponse(500, { error: message, isUnresolved: true } satisfies ErrorReply)
}

/** Redirects to the URL without its token, which keeps the token out of the history. The fragment is preserved. */
function redeemToken(signIn: SignIn, token: string, cookies: string | undefined): PageResponse {
  const cookie = signIn.exchange(token)
  if (cookie !== null) {
    return { status: 303, headers: { location: './', 'set-cookie': cookie }, body: '' }
  }
  // Accept a used link from a browser that's already signed in, such as after a reload.
  if (signIn.isSignedIn(cookies)) {
    return { status: 303, headers: { location: './' }, body: '' }
  }
  return { status: 403, headers: { 'content-type': 'text/html; charset=utf-8' }, body: LINK_USED_PAGE }
}

const LINK_USED_PAGE = `<!doctype html>
<html lang="en">
<title>Outbox console: link already used</title>
<h1>This sign-in link was already used</h1>
<p>Each link works only once. To open the console in this browser, stop <code>outbox console</code> with Ctrl-C and start it again.</p>
<p>If you did not use this link, restart the console now to sign out whoever did.</p>
`

function parseBody(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString('utf8'))
  } catch {
    throw new ConfigurationError('the body', 'the body must be valid JSON')
  }
}

const buildErrorResponse = (status: number, error: string) => buildJsonResponse(status, { error })

const buildJsonResponse = (status: number, body: unknown): PageResponse => ({
  status,
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(body),
})

const contentTypes = {
  'index.html': 'text/html; charset=utf-8',
  'app.js': 'text/javascript; charset=utf-8',
  'app.css': 'text/css; charset=utf-8',
} as const

/** Relative paths to the built page from the source directory and from `dist/esm/src/console`. */
const assetDirectories = ['../../dist/console/', '../../../console/']

/** Reads one of the page's built assets. Returns null for any other name. */
async function readPageFile(name: string): Promise<{ readonly type: string; readonly body: Buffer } | null> {
  if (!isPageFile(name)) {
    return null
  }

  const file = assetDirectories
    .map((directory) => fileURLToPath(new URL(directory + name, import.meta.url)))
    .find((path) => existsSync(path))
  if (file === undefined) {
    throw new OutboxError('NotBuilt', `dist/console/${name} is missing: run npm run build`)
  }
  return { type: contentTypes[name], body: await readFile(file) }
}

const isPageFile = (name: string): name is keyof typeof contentTypes => Object.hasOwn(contentTypes, name)
