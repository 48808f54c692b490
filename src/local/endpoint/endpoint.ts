import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { ConfigurationError } from '../../core/model/errors.js'
import { readBody } from '../../platform/request-body.js'
import { isConsole } from '../console/path.js'
import type { ServiceRequest } from '../shared/service.js'
import type { Reply } from './gateway.js'

/**
 * The maximum request body. It's twice the largest service limit so that each emulator can return its own size error.
 */
const MAX_BODY_BYTES = 8 * 1024 * 1024

export interface Endpoint {
  /** `http://127.0.0.1:PORT` */
  readonly url: string
  readonly port: number
  /** Stops listening and closes all connections immediately. */
  stop(): Promise<void>
}

/**
 * Listens on 127.0.0.1 and passes each fully buffered request to `handle`.
 *
 * @throws ConfigurationError if the port is in use.
 */
export async function startEndpoint(
  port: number,
  handle: (request: ServiceRequest) => Promise<Reply>,
): Promise<Endpoint> {
  const server = createServer((incoming, outgoing) => void serve(incoming, outgoing, handle))
  // Outlast the SDKs' idle timeouts. The default of 5 s can close a connection just as a client reuses it.
  server.keepAliveTimeout = 120_000

  await once(server.listen(port, '127.0.0.1'), 'listening').catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException
    const problem = `port ${port} is in use: specify a different port with --port, or use --port 0 to select a free port`
    throw code === 'EADDRINUSE' ? new ConfigurationError('port', problem) : error
  })

  const boundPort = (server.address() as AddressInfo).port
  return {
    url: `http://127.0.0.1:${boundPort}`,
    port: boundPort,
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

async function serve(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  handle: (request: ServiceRequest) => Promise<Reply>,
): Promise<void> {
  try {
    // Keep web pages away from the database. Browsers send this header on cross-origin requests, but SDKs never do. The
    // console is exempt because it validates the origin itself.
    if (incoming.headers.origin !== undefined && !isConsole(incoming.url ?? '')) {
      sendJson(outgoing, 403, { message: 'requests from web pages (with an Origin header) are not allowed' })
      return
    }

    const body = await readBody(incoming, MAX_BODY_BYTES)
    if (body === undefined) {
      sendJson(outgoing, 413, { message: `the request exceeds the limit of ${MAX_BODY_BYTES} bytes` })
      return
    }

    const headers = Object.fromEntries(
      Object.entries(incoming.headers).map(([name, value]) => [
        name,
        Array.isArray(value) ? value.join(', ') : (value ?? ''),
      ]),
    )
    const reply = await handle({ method: incoming.method ?? 'GET', path: incoming.url ?? '/', headers, body })
    if (reply === 'cut') {
      incoming.socket.resetAndDestroy()
      return
    }

    outgoing.writeHead(reply.status, { ...reply.headers, 'content-length': Buffer.byteLength(reply.body) })
    outgoing.end(reply.body)
  } catch (error) {
    // Don't send an error response if the caller has disconnected or the response has already started.
    if (outgoing.destroyed || outgoing.headersSent) {
      outgoing.destroy()
    } else {
      sendJson(outgoing, 500, {
        message: `the local endpoint failed: ${error instanceof Error ? error.message : String(error)}`,
      })
    }
  }
}

function sendJson(outgoing: ServerResponse, status: number, body: unknown): void {
  outgoing.writeHead(status, { 'content-type': 'application/json', connection: 'close' })
  outgoing.end(JSON.stringify(body))
}
