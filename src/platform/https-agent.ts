import type { Agent, AgentOptions } from 'node:https'
import type { Duplex } from 'node:stream'
import { findBuiltinModule } from './node-process.js'

const MAX_IDLE_MS = 20_000
/** The AWS SDK's default pool size. */
const DEFAULT_MAX_SOCKETS = 50

/** Node.js calls `addRequest` to choose a request's socket, but its type declarations omit the method. */
type AgentClass = new (options: AgentOptions) => Agent & { addRequest(...args: unknown[]): void }

/**
 * Creates a keep-alive agent that doesn't reuse connections after 20 idle seconds. Lambda can silently drop a frozen
 * function's connections, and our SDK clients don't retry.
 *
 * The agent checks the wall clock before each request. An idle timer wouldn't be enough because a thawed function can
 * send a request before its overdue timers run.
 *
 * If the runtime can't load `node:https`, this returns only the agent's options, which the SDK also accepts.
 */
export function createHttpsAgent(maxSockets: number = DEFAULT_MAX_SOCKETS): Agent | AgentOptions {
  const options = { keepAlive: true, maxSockets }

  const https = findBuiltinModule('node:https') as { readonly Agent: AgentClass } | undefined
  if (https === undefined) {
    return options
  }

  const expiryTimesMs = new WeakMap<Duplex, number>()
  const isExpired = (socket: Duplex): boolean => Date.now() > (expiryTimesMs.get(socket) ?? Infinity)

  class ExpiringAgent extends https.Agent {
    override addRequest(...args: unknown[]): void {
      for (const [, sockets = []] of Object.entries(this.freeSockets)) {
        // The oldest sockets come first, and Node.js only skips destroyed sockets at the start of the list.
        const expiredCount = sockets.findLastIndex(isExpired) + 1
        for (const socket of sockets.slice(0, expiredCount)) {
          socket.destroy()
        }
      }

      super.addRequest(...args)
    }
  }

  const agent = new ExpiringAgent(options)
  agent.on('free', (socket: Duplex) => expiryTimesMs.set(socket, Date.now() + MAX_IDLE_MS))
  return agent
}
