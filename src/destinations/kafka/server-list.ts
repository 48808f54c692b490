import type { Broker } from './partitions.js'

/** The servers to ask for metadata: the configured ones, and the brokers that the cluster named last. */
export class ServerList {
  #servers: readonly string[]

  constructor(private readonly configured: readonly string[]) {
    this.#servers = configured
  }

  inOrder(): string[] {
    return [...this.#servers]
  }

  /** Adds the cluster's brokers, and drops those that have left it. The order of the others stays. */
  remember(brokers: readonly Broker[]): void {
    const current = brokers.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`)
    const kept = this.#servers.filter((server) => this.configured.includes(server) || current.includes(server))
    this.#servers = [...new Set([...kept, ...current])]
  }

  /** Moves the first server to the end. */
  rotate(): void {
    this.#servers = [...this.#servers.slice(1), ...this.#servers.slice(0, 1)]
  }

  /** Moves the configured servers to the front, so that the relay follows a name that now points to another cluster. */
  preferConfigured(): void {
    this.#servers = [...new Set([...this.#servers.filter((server) => this.configured.includes(server)), ...this.#servers])]
  }
}
