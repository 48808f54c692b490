import http from 'node:http'
import https from 'node:https'
import type { Duplex } from 'node:stream'
import tls from 'node:tls'
import { unescape } from 'node:querystring'
import { urlToHttpOptions } from 'node:url'
import { describeFailure } from '../shared/classify.js'
import { VERIFY_CERTIFICATE } from '../shared/tls-secret.js'
import { sharedLookup } from './shared-lookup.js'

/** The proxy did not open a tunnel, so nothing was sent to the endpoint. */
export class ProxyError extends Error {}

export interface TunnelOptions {
  /** Aborts tunnel setup. The request's own `signal` has no effect until the request has a socket. */
  readonly tunnelSignal?: AbortSignal | undefined
}

export function selectTransport({ protocol }: URL): typeof http | typeof https {
  return protocol === 'https:' ? https : http
}

/**
 * Returns the options for a request to the proxy. The certificate is verified against the proxy's hostname, not the
 * endpoint's.
 */
export function buildProxyRequestOptions(
  proxy: URL,
  path: string,
  headers: http.OutgoingHttpHeaders,
): https.RequestOptions {
  const { hostname, port } = urlToHttpOptions(new URL(proxy.origin))
  const credentials = Buffer.from(`${unescape(proxy.username)}:${unescape(proxy.password)}`).toString('base64')
  const authorization = proxy.username + proxy.password === '' ? {} : { 'proxy-authorization': `Basic ${credentials}` }
  const servername = /^[\d.]+$|:/.test(hostname ?? '') ? '' : (hostname ?? '')
  return { hostname, port, servername, path, headers: { ...headers, ...authorization }, ...VERIFY_CERTIFICATE }
}

/** Connects to one HTTPS endpoint through a proxy using CONNECT. Tunnels are pooled like ordinary connections. */
export class TunnelAgent extends https.Agent {
  constructor(
    private readonly proxy: URL,
    private readonly endpoint: URL,
    options: https.AgentOptions,
  ) {
    super(options)
  }

  override createConnection(
    options: https.RequestOptions & TunnelOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    this.#openTunnel(options.tunnelSignal)
      .then((socket) => done?.(null, tls.connect({ ...(options as tls.ConnectionOptions), socket })))
      .catch((error: unknown) => done?.(error as Error, undefined as never))
  }

  #openTunnel(signal: AbortSignal | undefined): Promise<Duplex> {
    const { proxy, endpoint } = this
    const authority = `${endpoint.hostname}:${endpoint.port === '' ? 443 : endpoint.port}`
    const options = {
      ...buildProxyRequestOptions(proxy, authority, { host: authority }),
      method: 'CONNECT',
      agent: false,
      signal,
    }

    return new Promise((resolve, reject) => {
      const fail = (problem: string): void => reject(new ProxyError(`the proxy ${proxy.host} ${problem}`))
      const request = selectTransport(proxy).request({ ...options, lookup: sharedLookup })

      request.on('connect', ({ statusCode = 0 }, socket) => {
        if (statusCode >= 200 && statusCode < 300) {
          resolve(socket)
          return
        }
        socket.destroy()
        fail(`refused the tunnel with ${statusCode} ${http.STATUS_CODES[statusCode] ?? ''}`.trimEnd())
      })
      request.on('error', (error) => {
        fail(
          signal?.aborted === true ? 'did not open a tunnel in time' : `cannot be used: ${describeFailure(error).code}`,
        )
      })

      request.end()
    })
  }
}
