// By default, the AWS SDK resends a statement if the response is lost, so it can run twice in one transaction.
import type * as AsyncHooks from 'node:async_hooks'
import { ConfigurationError } from '../../../core/model/errors.js'
import { findBuiltinModule } from '../../../platform/node-process.js'

/** Throws if a Data API client has retries enabled. The transaction's earlier statements might have run twice. */
export function checkMaxAttempts(maxAttempts: number): void {
  if (maxAttempts > 1) {
    throw new ConfigurationError(
      'client',
      `the RDS Data API client has maxAttempts ${maxAttempts}, so a statement can run twice if its response is lost. ` +
        'Create the client with { maxAttempts: 1 }. If you only call its send method, use createRdsDataClient() from ' +
        'aurora-outbox-relay/data-api instead, which still retries throttled calls',
    )
  }
}

const REQUEST_START = 'http.client.request.start'

interface DiagnosticsChannels {
  subscribe(name: string, listener: (message: unknown) => void): void
  unsubscribe(name: string, listener: (message: unknown) => void): void
}

interface StartedRequest {
  readonly request: { readonly path: string; getHeader(name: string): unknown }
}

/**
 * Runs a statement and reports the attempt limit of the Data API client that sent it, if any. Kysely and other
 * libraries don't expose their client, so this reads a request header.
 */
export function withRetryDetection<Value>(run: () => Promise<Value>, report: (limit: number) => void): Promise<Value> {
  const channels = findBuiltinModule('node:diagnostics_channel') as DiagnosticsChannels | undefined
  const hooks = findBuiltinModule('node:async_hooks') as typeof AsyncHooks | undefined
  if (channels === undefined || hooks === undefined) {
    return run()
  }

  // Ignore the requests of other code in this process.
  const isOurs = new hooks.AsyncLocalStorage<boolean>()
  const inspect = (message: unknown): void => {
    const { request } = message as StartedRequest
    if (request.path === '/Execute' && isOurs.getStore() === true) {
      report(Number(String(request.getHeader('amz-sdk-request')).split('max=')[1]))
    }
  }

  channels.subscribe(REQUEST_START, inspect)
  return isOurs.run(true, run).finally(() => {
    channels.unsubscribe(REQUEST_START, inspect)
    isOurs.disable()
  })
}
