// This file imports nothing of the SDK, because it works on the client of a service, in whichever version that has.
import { processWide } from '../../core/model/process-wide.js'

/** Marks the input of the calls that `createDataApiDatabase` makes, in case the service shares its client with other code. */
export const OWN_CALL = Symbol.for('aurora-outbox-relay.own-call')

interface Call {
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
  /** A call passes `initialize` once, and the end of `finalizeRequest` in each of the SDK's attempts. */
  readonly step: 'initialize' | 'finalizeRequest'
}

/**
 * Adds the middleware that `create` returns, if any, as the last of its step. Returns false and does nothing if `client` is no
 * Data API client, or if any copy of this package has done that before.
 */
export function addMiddlewareOnce(client: unknown, { name, step }: Placement, create: () => Middleware | undefined): boolean {
  if ((client as Partial<SdkClient> | undefined)?.config?.serviceId !== 'RDS Data') return false
  const sdk = client as SdkClient
  // A Proxy of a client is another object, but has the same stack.
  const stacks = processWide(`middleware.${name}`, () => new WeakSet())
  if (stacks.has(sdk.middlewareStack)) return false
  const middleware = create()
  stacks.add(sdk.middlewareStack)
  if (middleware !== undefined) sdk.middlewareStack.add(middleware, { step, priority: 'low' })
  sdk.handlers = undefined
  return true
}
