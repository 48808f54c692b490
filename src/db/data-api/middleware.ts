// Don't import the SDK here. This file must work with the service's own client, which can be any version.
import { processWide } from '../../platform/process-wide.js'

/**
 * Marks the input of the calls that `createDataApiDatabase` makes, in case the service shares its client with other
 * code.
 */
export const OWN_CALL = Symbol.for('aurora-outbox-relay.own-call')

export interface Call {
  readonly input: { readonly transactionId?: string; readonly sql?: string; readonly [OWN_CALL]?: true }
}
type Handler = (call: Call) => Promise<unknown>
export type Middleware = (next: Handler, context: { readonly commandName?: string }) => Handler

/** The part of an `RDSDataClient` that our middleware uses. */
export interface SdkClient {
  readonly config: { readonly serviceId?: string; maxAttempts(): Promise<number> }
  readonly middlewareStack: { add(middleware: Middleware, options: object): void }
  /** With `cacheMiddleware`, the client keeps its resolved middleware here. */
  handlers?: unknown
}

interface Placement {
  readonly name: string
  /**
   * `initialize` runs once per call, and the request has its body at the end of `serialize`. The end of
   * `finalizeRequest` runs once per SDK attempt.
   */
  readonly step: 'initialize' | 'serialize' | 'finalizeRequest'
}

/**
 * Adds the middleware that `create` returns, if any, at the end of its step. Has no effect if `client` isn't a Data
 * API client or any copy of this package already added the middleware.
 */
export function addMiddlewareOnce(
  client: unknown,
  { name, step }: Placement,
  create: () => Middleware | undefined,
): void {
  if ((client as Partial<SdkClient> | undefined)?.config?.serviceId !== 'RDS Data') {
    return
  }

  const sdk = client as SdkClient
  // Track stacks instead of clients because a proxied client is a different object with the same stack.
  const stacks = processWide(`middleware.${name}`, () => new WeakSet())
  if (stacks.has(sdk.middlewareStack)) {
    return
  }

  const middleware = create()
  stacks.add(sdk.middlewareStack)
  if (middleware !== undefined) {
    sdk.middlewareStack.add(middleware, { step, priority: 'low' })
  }
  sdk.handlers = undefined
}
