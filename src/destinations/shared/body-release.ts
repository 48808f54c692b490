import type { Middleware, SdkClient } from './sdk-middleware.js'

/**
 * Makes an SDK client drop each request's body once the response arrives. Listeners in both the SDK and Node.js
 * refer to a connection's first request until the connection closes, which would retain several times the payload size.
 */
export function withBodyRelease<Client extends SdkClient>(client: Client): Client {
  const releaseBody: Middleware = (next) => async (input) => {
    const output = await next(input)

    const request = input.request as { body?: unknown }
    request.body = undefined
    return output
  }

  // Register the middleware next to the HTTP handler because signing copies the request.
  client.middlewareStack.add(releaseBody, { step: 'deserialize', priority: 'low' })
  return client
}
