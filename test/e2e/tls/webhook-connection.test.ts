import dns from 'node:dns'
import http from 'node:http'
import { connect as connectTcp, type LookupFunction, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { adviseOnError } from '../../../src/destinations/kinds.js'
import { connect as connectRabbitmq } from '../../../src/destinations/rabbitmq/connect.js'
import { connect } from '../../../src/destinations/webhook/connect.js'
import { findProxy } from '../../../src/destinations/webhook/proxy-environment.js'
import { createCertificateAuthority } from '../../support/network/certificate-authority.js'
import { openPublisher, send, startRequest } from '../../support/destinations/open-publisher.js'
import { startWebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'

const authority = await createCertificateAuthority()
const [server, client] = await Promise.all([authority.issue(['partner.test', '127.0.0.1']), authority.issue(['relay'])])
afterAll(() => authority.remove())
const ca = authority.cert
const accepted = [{ kind: 'accepted' }]

interface Proxy {
  readonly address: string
  /** The method, target and credentials of each request. */
  readonly requests: string[]
  /** The status to return for CONNECT. If undefined, the proxy doesn't respond. */
  status: number | undefined
}

/** Starts a proxy that forwards every host to one loopback port and sets the proxy environment variables. */
async function startProxy(targetPort: number, credentials = ''): Promise<Proxy> {
  const listener = http.createServer()
  const listenerPort = await listenLocally(listener)
  const proxy: Proxy = { address: `127.0.0.1:${listenerPort}`, requests: [], status: 200 }

  const record = ({ method, url, headers }: http.IncomingMessage): void => {
    const sentCredentials = atob(headers['proxy-authorization']?.replace('Basic ', '') ?? '')
    proxy.requests.push(`${method} ${url} ${sentCredentials}`.trim())
  }
  listener.on('request', (request: http.IncomingMessage, response: http.ServerResponse) => {
    record(request)
    request.resume().on('end', () => response.writeHead(request.headers.host === 'orders.test:8080' ? 204 : 400).end())
  })

  listener.on('connect', (request: http.IncomingMessage, socket: Socket) => {
    record(request)
    socket.on('error', () => undefined)
    if (proxy.status === undefined) {
      return
    }
    socket.write(`HTTP/1.1 ${proxy.status} Status\r\n\r\n`)
    pipeline(socket, connectTcp(targetPort, '127.0.0.1'), socket, () => undefined)
  })

  const url = `http://${credentials}${proxy.address}`
  for (const [name, value] of Object.entries({ https_proxy: url, http_proxy: url, no_proxy: 'other.test' })) {
    vi.stubEnv(name, value)
  }
  onTestFinished(() => listener.close().closeAllConnections())
  return proxy
}

describe('webhook delivery through a proxy', () => {
  const partner = { type: 'webhook', url: 'https://partner.test/events', useEnvProxy: true } as const

  it("requests share one tunnel that hides the proxy's credentials from the endpoint", async () => {
    const endpoint = await startWebhookEndpoint({ ...server, ca, requestCert: true })
    const proxy = await startProxy(endpoint.port, 'relay:p%40ss@')
    const publisher = openPublisher(connect, partner, { ca, cert: client.cert, key: client.key })

    expect([...(await send(publisher)), ...(await send(publisher))]).toMatchObject([...accepted, ...accepted])
    expect(proxy.requests).toEqual(['CONNECT partner.test:443 relay:p@ss'])
    expect(endpoint.requests[0]!.headers).toMatchObject({ host: 'partner.test' })
    expect(endpoint.requests[0]!.headers).not.toHaveProperty('proxy-authorization')
  })

  it("a request fails with WebhookTlsFailed if the endpoint's certificate is for another host", async () => {
    const endpoint = await startWebhookEndpoint(server)
    await startProxy(endpoint.port)
    const publisher = openPublisher(connect, { ...partner, url: 'https://stranger.test/events' }, { ca })

    expect(await send(publisher)).toMatchObject([{ code: 'WebhookTlsFailed' }])
    expect(endpoint.requests).toEqual([])
  })

  it.each([403, 407, 413])(
    'a CONNECT request rejected with status %i is reported as WebhookProxyFailed',
    async (status) => {
      const proxy = await startProxy((await startWebhookEndpoint(server)).port, 'relay:private@')
      proxy.status = status

      const results = await send(openPublisher(connect, partner))
      const reason = expect.stringContaining(`the proxy ${proxy.address} refused the tunnel with ${status}`) as string

      expect(results).toMatchObject([{ fault: 'busy', code: 'WebhookProxyFailed', reason }])
      expect(JSON.stringify(results)).not.toContain('private')
      expect(adviseOnError('WebhookProxyFailed', null)?.advice).toContain('proxy')
    },
  )

  it('a request times out if the proxy never responds to CONNECT', async () => {
    const proxy = await startProxy((await startWebhookEndpoint(server)).port)
    proxy.status = undefined
    const timeOut = startRequest(openPublisher(connect, partner))

    await expect.poll(() => proxy.requests).toHaveLength(1)
    expect(await timeOut()).toMatchObject([{ fault: 'busy', reason: expect.stringContaining('in time') as string }])
  })

  it('plain HTTP is forwarded without a tunnel', async () => {
    const proxy = await startProxy((await startWebhookEndpoint()).port, 'relay:pass@')
    const publisher = openPublisher(connect, { ...partner, url: 'http://orders.test:8080/events?a=1', allowHttp: true })

    expect(await send(publisher)).toMatchObject(accepted)
    expect(proxy.requests).toEqual(['POST http://orders.test:8080/events?a=1 relay:pass'])
  })
})

describe('with NODE_TLS_REJECT_UNAUTHORIZED=0, an untrusted certificate is rejected', () => {
  beforeEach(() => void vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0'))

  it.each([false, true])('from a webhook (through a proxy: %s)', async (useEnvProxy) => {
    const endpoint = await startWebhookEndpoint(server)
    const proxy = await startProxy(endpoint.port)
    const url = useEnvProxy ? 'https://partner.test' : endpoint.url

    expect(await send(openPublisher(connect, { type: 'webhook', url, useEnvProxy }))).toMatchObject([
      { code: 'WebhookTlsFailed' },
    ])
    expect(proxy.requests).toHaveLength(useEnvProxy ? 1 : 0)
    expect(endpoint.requests).toEqual([])
  })

  it.each(['https://partner.test', 'http://partner.test'])('from the proxy for %s', async (url) => {
    const proxy = await startWebhookEndpoint(server)
    vi.stubEnv('https_proxy', proxy.url)
    vi.stubEnv('http_proxy', proxy.url)
    vi.stubEnv('no_proxy', 'other.test')

    const results = await send(openPublisher(connect, { type: 'webhook', url, useEnvProxy: true, allowHttp: true }))

    expect(JSON.stringify(results)).toMatch(/UNABLE_TO_VERIFY_LEAF_SIGNATURE|WebhookTlsFailed/)
    expect(proxy.requests).toEqual([])
  })

  it('from a RabbitMQ broker', async () => {
    const { port } = await startWebhookEndpoint(server)
    const broker = { type: 'rabbitmq', url: `amqps://127.0.0.1:${port}`, exchange: 'orders' } as const

    expect(await send(openPublisher(connectRabbitmq, broker))).toMatchObject([
      { code: 'RabbitMQTlsFailed', reason: expect.stringMatching(/verify/i) as string },
    ])
  })
})

describe('the webhook proxy in HTTPS_PROXY or HTTP_PROXY', () => {
  const HTTPS_PROXY = 'http://proxy.test:3128'

  function resolveProxy(url: string, env: Record<string, string>, useEnvProxy?: boolean, execArgv: string[] = []) {
    const warnings: string[] = []
    const proxy = findProxy(new URL(url), useEnvProxy, (problem) => warnings.push(problem), { env, execArgv })
    return { proxy: proxy?.origin, warnings }
  }

  it.each<[string, Record<string, string>, boolean | undefined, string[], boolean]>([
    ['ignored by default', {}, undefined, [], false],
    ['used if useEnvProxy is true', {}, true, [], true],
    ['used with NODE_USE_ENV_PROXY=1', { NODE_USE_ENV_PROXY: '1' }, undefined, [], true],
    ['ignored with NODE_USE_ENV_PROXY=0', { NODE_USE_ENV_PROXY: '0' }, undefined, [], false],
    ['ignored if useEnvProxy is false, despite NODE_USE_ENV_PROXY=1', { NODE_USE_ENV_PROXY: '1' }, false, [], false],
    [
      'used with --use-env-proxy in NODE_OPTIONS',
      { NODE_OPTIONS: '--enable-source-maps --use-env-proxy' },
      undefined,
      [],
      true,
    ],
    [
      'ignored with --no-use-env-proxy, despite NODE_USE_ENV_PROXY=1',
      { NODE_USE_ENV_PROXY: '1' },
      undefined,
      ['--no-use-env-proxy'],
      false,
    ],
  ])('is %s', (_, env, useEnvProxy, execArgv, expected) => {
    expect(resolveProxy('https://a.test', { HTTPS_PROXY, ...env }, useEnvProxy, execArgv).proxy).toBe(
      expected ? HTTPS_PROXY : undefined,
    )
  })

  it.each([
    [
      'ignored if NO_PROXY matches the hostname',
      'https://api.partner.test',
      ['*', 'a, API.partner.test', '.partner.test', '*.partner.test', 'partner.test:443'],
      true,
    ],
    [
      'used if NO_PROXY does not match the hostname and port',
      'https://api.partner.test',
      ['', 'ner.test', 'api.partner', 'partner.test:8443', '10.0.0.0/8', 'a,,b'],
      false,
    ],
    [
      'ignored if NO_PROXY matches the IPv4 address',
      'https://10.1.2.3:8443',
      ['10.1.2.3', '10.1.2.3:8443', '10.0.0.0/8', 'a-b 10.1.2.1-10.1.2.9'],
      true,
    ],
    [
      'used if NO_PROXY does not match the IPv4 address and port',
      'https://10.1.2.3:8443',
      ['2.3', '10.1.2.3:443', '10.0.0.0/16', '::/0', '10.0.0.0/', '10.0.0.0/99'],
      false,
    ],
    [
      'ignored if NO_PROXY matches the IPv6 address',
      'https://[fd00::1]',
      ['fd00::1', '[fd00::1]:443', 'fd00::/8'],
      true,
    ],
  ])('is %s (%s)', (_, url, values, isDirect) => {
    const direct = values.filter((NO_PROXY) => resolveProxy(url, { HTTPS_PROXY, NO_PROXY }, true).proxy === undefined)

    expect(direct).toEqual(isDirect ? values : [])
  })

  it('is read from https_proxy before HTTPS_PROXY, even without a URL scheme', () => {
    expect(resolveProxy('https://a.test', { HTTPS_PROXY, https_proxy: 'lower.test:8080' }, true).proxy).toBe(
      'http://lower.test:8080',
    )
  })

  it('is ignored for plain HTTP to localhost', () => {
    expect(resolveProxy('http://localhost:3000', { HTTP_PROXY: HTTPS_PROXY }, true).proxy).toBeUndefined()
  })

  it.each([
    [{ HTTP_PROXY: HTTPS_PROXY }, 'useEnvProxy is ignored because HTTPS_PROXY is not set'],
    [
      { HTTPS_PROXY: 'socks5://relay:private@proxy.test' },
      'HTTPS_PROXY is ignored because it is not an http:// or https:// URL',
    ],
  ])('is ignored with a warning if the environment is %j', (env, warning) => {
    expect(resolveProxy('https://a.test', env, true)).toEqual({ warnings: [`${warning}. The relay connects directly`] })
  })
})

it("a webhook that requires mutual TLS gets the client certificate from the destination's secret", async () => {
  const { url } = await startWebhookEndpoint({ ...server, ca, requestCert: true })
  const post = (secret: object) => send(openPublisher(connect, { type: 'webhook', url }, secret))

  expect(await post({ ca, cert: client.cert, key: client.key })).toMatchObject(accepted)
  expect(await post({ ca })).toMatchObject([{ fault: 'busy', code: 'WebhookTlsFailed' }])
})

it("the webhook publisher sets isOftenSlow so that other destinations don't wait for it", () => {
  const publisher = openPublisher(connect, { type: 'webhook', url: 'https://partner.test/events' })

  expect(publisher.isOftenSlow).toBe(true)
})

describe('DNS lookups for webhooks', () => {
  /** Resolves every hostname to loopback, except that lookups of `hanging.test` wait until `recover` fails them. */
  function mockResolver(): { readonly hangingLookups: readonly unknown[]; readonly recover: () => void } {
    const realLookup = dns.lookup
    const hangingLookups: Parameters<LookupFunction>[2][] = []
    let hasRecovered = false
    const lookup: LookupFunction = (hostname, options, callback) => {
      if (hostname === 'hanging.test' && !hasRecovered) {
        hangingLookups.push(callback)
      } else {
        realLookup('127.0.0.1', options, callback)
      }
    }

    const recover = (): void => {
      hasRecovered = true
      for (const callback of hangingLookups.splice(0)) {
        callback(Object.assign(new Error('getaddrinfo EAI_AGAIN'), { code: 'EAI_AGAIN' }), [])
      }
    }

    const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as typeof dns.lookup)
    onTestFinished(() => {
      recover()
      spy.mockRestore()
    })
    return { hangingLookups, recover }
  }

  it.each([
    ['an endpoint', 'https://hanging.test:PORT', false],
    ['a tunneling proxy', 'https://partner.test', true],
    ['a forwarding proxy', 'http://orders.test:8080', true],
  ])('concurrent requests share a hanging lookup of %s without caching its failure', async (_, origin, useEnvProxy) => {
    const endpoint = await startWebhookEndpoint(await authority.issue(['partner.test', 'hanging.test']))
    const proxy = await startProxy(endpoint.port)
    const proxyUrl = `http://${proxy.address.replace('127.0.0.1', 'hanging.test')}`
    vi.stubEnv('https_proxy', proxyUrl)
    vi.stubEnv('http_proxy', proxyUrl)

    const { hangingLookups, recover } = mockResolver()
    const url = origin.replace('PORT', String(endpoint.port))
    const secret = url.startsWith('https:') ? { ca } : undefined
    const first = openPublisher(connect, { type: 'webhook', url, useEnvProxy }, secret)
    const second = openPublisher(connect, { type: 'webhook', url, useEnvProxy }, secret)
    const healthy = openPublisher(connect, { type: 'webhook', url: `https://partner.test:${endpoint.port}` }, { ca })

    // Another host still resolves while three requests wait for one lookup.
    const requests = [send(first), send(first), send(second)]
    expect(await send(healthy)).toMatchObject(accepted)
    expect(hangingLookups).toHaveLength(1)

    // Every waiting request gets the failure, but later requests don't.
    recover()
    for (const request of requests) {
      expect(await request).toMatchObject([{ kind: 'destination-fault' }])
    }
    expect(await send(first)).toMatchObject(accepted)
  })
})
