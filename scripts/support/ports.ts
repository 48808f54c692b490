import { once } from 'node:events'
import type { Server as HttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import type { RunTools } from './cleanup.js'

/** A port that was picked looks free until its program has started. */
const pickedPorts = new Set<number>()

/** Picks a port for a program that can't use port 0. Other sockets rarely take one below the ephemeral range. */
export async function pickFreePort(): Promise<number> {
  const port = 10_000 + Math.floor(Math.random() * 20_000)
  if (pickedPorts.has(port)) {
    return pickFreePort()
  }
  pickedPorts.add(port)

  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(pickFreePort()) : reject(error),
    )
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(port)))
  })
}

/** Listens on a free loopback port and returns its number. */
export async function listenLocally(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

/** Closes a server without waiting for its clients. */
export function closeServer(server: HttpServer): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()).closeAllConnections())
}

/** Listens until the run ends. Returns the server's URL. */
export async function listen(server: HttpServer, tools: RunTools): Promise<string> {
  const port = await listenLocally(server)
  tools.atEnd(() => closeServer(server))
  return `http://127.0.0.1:${port}`
}
