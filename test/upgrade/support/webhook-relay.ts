import { randomUUID } from 'node:crypto'
import { onTestFinished } from 'vitest'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import type { ServedDataApi } from '../../support/database/data-api.js'
import { startWebhookEndpoint, type WebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'
import { handlerProcess, repeat } from '../../support/local-stack/handler-process.js'

export interface WebhookRelay {
  readonly requests: WebhookEndpoint['requests']
  /** Returns `<destination> <event type>` for each request, in order. */
  readonly listDeliveries: () => string[]
  stop(): Promise<void>
}

/** Runs this build's relay with only the relay role's privileges. Each destination is a webhook. */
export async function startWebhookRelay(
  { engine, api }: { readonly engine: EngineName; readonly api: ServedDataApi },
  schema: string,
  names: readonly string[],
): Promise<WebhookRelay> {
  const user = `relay_${randomUUID().slice(0, 8)}`
  const statements =
    engine === 'mysql'
      ? [
          `CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE outbox_relay`,
          `GRANT SHOW VIEW ON ${api.database}.* TO ${user}`,
        ]
      : [`CREATE ROLE ${user} LOGIN IN ROLE outbox_relay`]
  for (const sql of statements) {
    await api.databaseAs().execute({ sql, repeatable: false })
  }

  const { port, requests } = await startWebhookEndpoint()
  const relay = handlerProcess({
    handler: 'relay',
    endpoint: api.endpoint,
    installation: 'orders',
    destinations: Object.fromEntries(
      names.map((name) => [name, { type: 'webhook', url: `http://127.0.0.1:${port}/${name}` }]),
    ),
    settings: { resourceArn: api.resourceArn, secretArn: api.secretFor(user), database: api.database, schema },
  })
  const runs = repeat(relay)
  const stop = async (): Promise<void> => {
    await Promise.all([runs.finish(), relay.stop()])
  }
  onTestFinished(stop)

  const listDeliveries = (): string[] =>
    requests.map(({ url, body }) => `${url.slice(1)} ${(JSON.parse(body) as { type: string }).type}`)
  return { requests, listDeliveries, stop }
}
