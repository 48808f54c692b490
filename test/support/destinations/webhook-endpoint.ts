import http from 'node:http'
import https from 'node:https'
import { onTestFinished } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'

export const SIGNING_SECRET = `whsec_${Buffer.alloc(32, 'current').toString('base64')}`

interface ReceivedRequest {
  readonly url: string
  readonly headers: Record<string, string>
  readonly body: string
  readonly bytes: Buffer
}

export interface WebhookEndpoint {
  /** Its path and query contain the word `token`, which must not appear in any output. */
  readonly url: string
  readonly port: number
  readonly requests: ReceivedRequest[]
  respond: (response: http.ServerResponse, request: ReceivedRequest) => unknown
}

/** Starts a server that records its requests and responds with 204. It stops after the test. */
export async function startWebhookEndpoint(tls?: https.ServerOptions): Promise<WebhookEndpoint> {
  const server = tls === undefined ? http.createServer() : https.createServer(tls)
  server.keepAliveTimeout = 0
  const port = await listenLocally(server)
  onTestFinished(() => server.close().closeAllConnections())

  const endpoint: WebhookEndpoint = {
    url: `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}/path-token?key=query-token`,
    port,
    requests: [],
    respond: (response) => response.writeHead(204).end(),
  }

  server.on('request', (request: http.IncomingMessage, response: http.ServerResponse) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const received = {
        url: request.url!,
        headers: request.headers as Record<string, string>,
        body: Buffer.concat(chunks).toString(),
        bytes: Buffer.concat(chunks),
      }
      endpoint.requests.push(received)
      endpoint.respond(response, received)
    })
  })
  return endpoint
}
