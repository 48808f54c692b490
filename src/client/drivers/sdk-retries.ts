// By default the AWS SDK resends a statement whose response was lost, so that it takes effect twice in one transaction.

let hasWarned = false

/** Warns once in each process, if a client of the Data API makes more than one attempt. */
export function warnOfRetries(maxAttempts: number): void {
  if (hasWarned || !(maxAttempts > 1)) return
  hasWarned = true
  process.emitWarning(
    `The RDS Data API client has maxAttempts ${maxAttempts}, so a statement whose response is lost may run twice. ` +
      'Create it with { maxAttempts: 1 }',
    'DataApiRetryWarning',
  )
}

const REQUEST_START = 'http.client.request.start'

interface StartedRequest {
  readonly request: { readonly path: string; getHeader(name: string): unknown }
}

/**
 * Runs a statement, and warns if it went to the Data API through a client that retries. Kysely and other libraries keep their
 * client private, but the SDK states its limit in a header of each request.
 */
export function watchingForRetries<Value>(run: () => Promise<Value>): Promise<Value> {
  // This is no import, so that the writer still loads in runtimes that lack the module.
  const channels = (process as Partial<NodeJS.Process>).getBuiltinModule?.('node:diagnostics_channel')
  const inspect = (message: unknown): void => {
    const { request } = message as StartedRequest
    if (request.path === '/Execute') warnOfRetries(Number(String(request.getHeader('amz-sdk-request')).split('max=')[1]))
  }
  channels?.subscribe(REQUEST_START, inspect)
  return run().finally(() => channels?.unsubscribe(REQUEST_START, inspect))
}
