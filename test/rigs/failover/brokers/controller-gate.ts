import { connect, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { listenLocally } from '../../../../scripts/support/ports.js'

/** A proxy for the Kafka controller that can cut off one broker while clients still reach that broker. */
export interface ControllerGate {
  readonly port: number
  isolate(brokerId: number): void
  reconnect(brokerId: number): void
}

/**
 * All brokers share one proxy because they switch to the address that the controller advertises. The proxy identifies a
 * broker by the first request on each connection.
 */
export async function startControllerGate(controllerPort: number, tools: RunTools): Promise<ControllerGate> {
  const isolatedIds = new Set<number>()
  const brokerIds = new Map<Socket, number>()

  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined)
    socket.on('close', () => brokerIds.delete(socket))
    socket.once('data', (request: Buffer) => {
      const brokerId = parseBrokerId(request)
      if (isolatedIds.has(brokerId)) {
        socket.destroy()
        return
      }

      brokerIds.set(socket, brokerId)
      const upstream = connect({ host: '127.0.0.1', port: controllerPort, noDelay: true })
      upstream.write(request)
      pipeline(socket, upstream, socket, () => undefined)
    })
  })
  const serverPort = await listenLocally(server)
  tools.atEnd(() => Promise.resolve(server.close()))

  return {
    port: serverPort,
    isolate(brokerId) {
      isolatedIds.add(brokerId)
      for (const [socket, id] of brokerIds) {
        if (id === brokerId) {
          socket.destroy()
        }
      }
    },
    reconnect: (brokerId) => void isolatedIds.delete(brokerId),
  }
}

/** A broker's client IDs end with its node ID, as in `raft-client-1`. */
function parseBrokerId(request: Buffer): number {
  // The client ID follows the size, the API key, the API version, the correlation ID and its own length.
  const clientId = request.toString('latin1', 14, 14 + request.readInt16BE(12))
  return Number(/\d+$/.exec(clientId)?.[0])
}
