import type http from 'node:http'
import type https from 'node:https'
import type { TlsSecret } from '../shared/tls-secret.js'
import { transportOf, TunnelAgent, type TunnelOptions, viaProxy } from './proxy.js'
import { readRawReply, type Reply } from './reply.js'

/** A response's body is discarded. Up to this size it is read first, so that the connection can be reused. */
const MAX_BODY_BYTES = 65_536
/** This much of a response is kept until Node.js has parsed its headers. */
const MAX_HEAD_BYTES = 65_536
/** Many servers close an idle connection after five seconds, and a request that crosses that moment fails. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 4000 }

interface PostOptions {
  readonly headers: Readonly<Record<string, string>>
  readonly tls: TlsSecret
  readonly signal: AbortSignal
}

export interface HttpClient {
  /** Sends one POST, and follows no redirect. Once the status has arrived it is returned, whatever headers and body follow. */
  post(body: Buffer, options: PostOptions): Promise<Reply>
  /** Closes all sockets. The next request connects again. */
  close(): void
}

export function createHttpClient(url: URL, proxy: URL | undefined): HttpClient {
  const isTunnelled = proxy !== undefined && url.protocol === 'https:'
  // A request in plain HTTP goes to the proxy itself, since most proxies open tunnels only to port 443.
  const forwarder = isTunnelled ? undefined : proxy
  const transport = transportOf(forwarder ?? url)
  const agent = isTunnelled ? new TunnelAgent(proxy, url, AGENT_OPTIONS) : new transport.Agent(AGENT_OPTIONS)
  const { maxFreeSockets } = agent
  let hasReuseWorked = false
  return {
    async post(body, { headers, tls, signal }) {
      const options: https.RequestOptions & TunnelOptions = { method: 'POST', agent, signal, tunnelSignal: signal }
      const request =
        forwarder === undefined
          ? transport.request(url, { ...options, ...tls, headers })
          : transport.request({
              ...options,
              ...viaProxy(forwarder, url.origin + url.pathname + url.search, { host: url.host, ...headers }),
            })
      try {
        const reply = await exchange(request, body)
        hasReuseWorked ||= request.reusedSocket
        return reply
      } catch (error) {
        // Some servers close each connection after one response without saying so. Every second request would fail.
        if (request.reusedSocket && !hasReuseWorked && !signal.aborted) stopReusing(agent)
        throw error
      }
    },
    close() {
      agent.destroy()
      agent.maxFreeSockets = maxFreeSockets
      hasReuseWorked = false
    },
  }
}

function stopReusing(agent: http.Agent): void {
  agent.maxFreeSockets = 0
  for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy()
}

function exchange(request: http.ClientRequest, body: Buffer): Promise<Reply> {
  return new Promise((resolve, reject) => {
    let reply: Reply | undefined
    let failure: Error | undefined
    let head = ''
    request.on('socket', (socket) => {
      const record = (chunk: Buffer): void => {
        head += chunk.toString('latin1', 0, MAX_HEAD_BYTES - head.length)
      }
      socket.prependListener('data', record)
      request.on('response', () => socket.off('data', record))
    })
    request.on('response', (response) => {
      reply = { status: response.statusCode ?? 0, retryAfter: response.headers['retry-after'], date: response.headers.date }
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length
        if (bytes > MAX_BODY_BYTES) request.destroy()
      })
    })
    request.on('error', (error) => (failure = error))
    request.on('close', () => {
      reply ??= readRawReply(head)
      if (reply === undefined) reject(failure ?? new Error('the connection closed without a response'))
      else resolve(reply)
    })
    request.end(body)
  })
}
