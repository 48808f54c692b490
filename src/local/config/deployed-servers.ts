// The local stack replaces AWS resources with local ones, but it calls webhooks and brokers at their configured address.
import type { StackConfig } from '../../config/file/parse.js'
import { throwConfigError } from '../../config/problem.js'
import { splitServers, usesTls } from '../../destinations/kafka/kind.js'
import { isLoopback } from '../../destinations/shared/endpoint-url.js'

type DestinationConfig = StackConfig['destinations'][string]

/** @throws ConfigurationError if a webhook or broker appears to belong to a deployment */
export function checkNoDeployedServers(destinations: StackConfig['destinations']): void {
  for (const [name, config] of Object.entries(destinations)) {
    const server = findDeployedServer(config)
    if (server !== undefined) {
      throwConfigError(
        `destinations.${name}`,
        `would send your test events to ${server.hostname}. In a copy of the configuration, use a server on localhost ` +
          'or in a container',
      )
    }
  }
}

/** Matches a container's name, which has no domain, and the domains that are reserved for development. */
const DEVELOPMENT_HOST = /^[\w-]+$|\.(localhost|test|(docker|containers)\.internal)$/i

/** Without TLS, a host name alone isn't enough because a development server can have any name or address. */
function findDeployedServer(config: DestinationConfig): URL | undefined {
  const isDeployed = (url: URL, hasTls: boolean): boolean =>
    hasTls ? !isLoopback(url) && !DEVELOPMENT_HOST.test(url.hostname) : /\.amazonaws\.com(\.cn)?$/i.test(url.hostname)

  if (config.type === 'kafka') {
    const servers = splitServers(config.bootstrapServers).map((server) => new URL(`kafka://${server}`))
    return servers.find((server) => isDeployed(server, usesTls(config)))
  }
  if (config.type === 'webhook' || config.type === 'rabbitmq') {
    const url = new URL(config.url)
    return isDeployed(url, url.protocol === 'https:' || url.protocol === 'amqps:') ? url : undefined
  }
  return undefined
}
