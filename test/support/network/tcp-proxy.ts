import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { listenLocally } from '../../../scripts/support/ports.js'

/** Forwards TCP connections between two ports on loopback and injects network faults. It does not depend on Vitest. */
export interface TcpProxy {
  readonly port: number
  /** Returns `url` with the proxy's host and port. */
  url(url: string): string
  /** Returns the number of open connections. */
  open(): number
  /** Returns the number of connections since the start. */
  accepted(): number
  /** Resets all open connections. New ones work. */
  cut(): void
  /** Holds back all data and disconnections until `restore()`. With `open`, new connections work. */
  hang(which?: 'open' | 'all'): void
  /** Resets open and new connections until `restore()`. */
  refuse(): void
  /** Forwards the next request that contains `text` and resets its connection when the reply arrives. */
  dropReply(text?: string): void
  /** Resets the connection of the next request that contains `text` instead of forwarding it. */
  dropRequest(text: string): void
  /** Delays the data in each direction. */
  latency(ms: number): void
  /** Sends new connections to another port, as a DNS change does. */
  retarget(port: number): void
  /** Clears all faults and delivers what was held back. */
  restore(): void
  stop(): Promise<void>
}

interface Link {
  readonly sockets: readonly Socket[]
  /** While the link hangs, this collects the steps that are held back. */
  held: (() => void)[] | undefined
}

export async function startTcpProxy(targetPort: number): Promise<TcpProxy> {
  const links = new Set<Link>()
  let mode: 'forward' | 'hang' | 'refuse' = 'forward'
  let dropAfter: string | undefined
  let dropBefore: string | undefined
  let latencyMs = 0
  let accepted = 0

  const reset = (link: Link): void => {
    links.delete(link)
    for (const socket of link.sockets) {
      if (socket.readyState === 'open') {
        socket.resetAndDestroy()
      } else {
        socket.destroy()
      }
    }
  }

  const forward = (link: Link, from: Socket, to: Socket): void => {
    let last = Promise.resolve()
    const enqueue = (step: () => void): void => {
      const delay = latencyMs > 0 ? sleep(latencyMs) : undefined
      last = last.then(async () => {
        await delay
        if (link.held === undefined) {
          step()
        } else {
          link.held.push(step)
        }
      })
    }

    from.on('data', (data) => {
      // The sender's buffers fill up, as they do when its peer is frozen.
      if (link.held !== undefined) {
        from.pause()
      }
      enqueue(() => to.write(data))
    })
    from.on('error', () => undefined)
    from.on('close', () => {
      enqueue(() => to.destroySoon())
      if (to.destroyed) {
        links.delete(link)
      }
    })
  }

  const server = createServer({ noDelay: true }, (client) => {
    accepted++
    if (mode === 'refuse') {
      client.on('error', () => undefined).resetAndDestroy()
      return
    }

    const upstream = connect({ host: '127.0.0.1', port: targetPort, noDelay: true })
    const link: Link = { sockets: [client, upstream], held: mode === 'hang' ? [] : undefined }
    links.add(link)
    client.on('data', (data) => {
      if (dropBefore !== undefined && data.includes(dropBefore)) {
        dropBefore = undefined
        reset(link)
      }
      if (dropAfter === undefined || !data.includes(dropAfter)) {
        return
      }
      dropAfter = undefined
      upstream.prependOnceListener('data', () => reset(link))
    })

    forward(link, client, upstream)
    forward(link, upstream, client)
  })
  const port = await listenLocally(server)

  return {
    port,
    url: (url) => Object.assign(new URL(url), { host: `127.0.0.1:${port}` }).href,
    open: () => links.size,
    accepted: () => accepted,
    cut: () => links.forEach(reset),
    hang(which = 'all') {
      if (which === 'all') {
        mode = 'hang'
      }
      for (const link of links) {
        link.held ??= []
      }
    },
    refuse() {
      mode = 'refuse'
      links.forEach(reset)
    },
    dropReply: (text = '') => void (dropAfter = text),
    dropRequest: (text) => void (dropBefore = text),
    latency: (ms) => void (latencyMs = ms),
    retarget: (newPort) => void (targetPort = newPort),
    restore() {
      mode = 'forward'
      dropAfter = undefined
      dropBefore = undefined
      latencyMs = 0
      for (const link of links) {
        for (const step of link.held ?? []) {
          step()
        }
        link.held = undefined
        for (const socket of link.sockets) {
          socket.resume()
        }
      }
    },
    async stop() {
      links.forEach(reset)
      await new Promise((resolve) => server.close(resolve))
    },
  }
}
