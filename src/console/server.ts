import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { ConfigurationError } from '../core/model/errors.js'
import { readBody } from '../platform/request-body.js'
import type { ConsoleContext } from './handlers.js'
import { serveConsole } from './router.js'
import { createSignIn, type SignIn } from './sign-in.js'

/** The request size limit. It fits the largest valid body, which lists the request IDs of 10,000 batches. */
const MAX_BODY_BYTES = 1024 * 1024

export interface ConsoleServer {
  /** The single-use sign-in URL. */
  readonly address: string
  /** Stops the server and closes all connections immediately. */
  stop(): Promise<void>
}

/**
 * Serves the console on 127.0.0.1.
 *
 * @param port - the port to listen on, or 0 for any free port
 * @throws ConfigurationError if the port is in use
 */
export async function startConsole(outbox: ConsoleContext, port: number): Promise<ConsoleServer> {
  const server = createServer()
  await once(server.listen(port, '127.0.0.1'), 'listening').catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException
    const problem = `--port ${port} is in use. Specify another port, or 0 for any free port`
    throw code === 'EADDRINUSE' ? new ConfigurationError('--port', problem) : error
  })

  const boundPort = (server.address() as AddressInfo).port
  const signIn = createSignIn(boundPort)
  server.on('request', (incoming: IncomingMessage, outgoing: ServerResponse) => {
    // A rejection means that the browser disconnected.
    void serve(outbox, signIn, incoming, outgoing).catch(() => outgoing.destroy())
  })

  return {
    address: `http://127.0.0.1:${boundPort}/${signIn.query}`,
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

async function serve(
  outbox: ConsoleContext,
  signIn: SignIn,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> {
  const body = await readBody(incoming, MAX_BODY_BYTES)
  if (body === undefined) {
    const error = `the request is larger than ${MAX_BODY_BYTES} bytes`
    outgoing.writeHead(413, { 'content-type': 'application/json' }).end(JSON.stringify({ error }))
    return
  }

  const { method = '', url: path = '/', headers } = incoming
  const { host, origin, cookie } = headers
  const site = headers['sec-fetch-site']
  const response = await serveConsole(outbox, signIn, {
    method,
    path,
    body,
    headers: { host, origin, cookie, 'sec-fetch-site': typeof site === 'string' ? site : undefined },
  })
  outgoing.writeHead(response.status, response.headers).end(response.body)
}
