import type { Clock } from '../../platform/clock.js'
import type { Address } from './partitions.js'

/**
 * How long a discovered broker can stay ahead of the configured servers. This is long enough to reach the next
 * scheduled run. After that, the configured address might point to another cluster.
 */
const MOVE_MAX_AGE_MS = 120_000

/** The servers to query for metadata: the configured bootstrap servers and the most recently discovered brokers. */
export class ServerList {
  #servers: readonly string[]
  /** When a server was last demoted. This is wall-clock time so that it includes the time spent frozen or suspended. */
  #movedAtEpochMs = -Infinity

  constructor(
    private readonly configured: readonly string[],
    private readonly clock: Clock,
  ) {
    this.#servers = configured
  }

  inOrder(): string[] {
    if (this.clock.epochMs() - this.#movedAtEpochMs >= MOVE_MAX_AGE_MS) {
      this.preferConfigured()
    }
    return [...this.#servers]
  }

  /** Adds new brokers and removes discovered brokers that have left the cluster, preserving the existing order. */
  remember(brokers: readonly Address[]): void {
    const discoveredServers = brokers.map(formatAddress)
    const retainedServers = this.#servers.filter(
      (server) => this.configured.includes(server) || discoveredServers.includes(server),
    )
    this.#servers = [...new Set([...retainedServers, ...discoveredServers])]
  }

  /** Moves a server to the end. */
  demote(server: string): void {
    this.#servers = this.#servers.toSorted((a, b) => Number(a === server) - Number(b === server))
    this.#movedAtEpochMs = this.clock.epochMs()
  }

  /** Moves a server with outdated metadata to the end, and the server that corrected it to the front. */
  replace(outdated: Address, current: Address): void {
    this.#servers = [...new Set([formatAddress(current), ...this.#servers])]
    this.demote(formatAddress(outdated))
  }

  /** Moves the configured servers to the front so that the relay follows a DNS change to another cluster. */
  preferConfigured(): void {
    const configuredServers = this.#servers.filter((server) => this.configured.includes(server))
    this.#servers = [...new Set([...configuredServers, ...this.#servers])]
  }
}

export function formatAddress({ host, port }: Address): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
