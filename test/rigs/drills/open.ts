import pg from 'pg'
import { startLocalStack } from '../../../src/local/stack.js'
import { config, type Drill } from './incidents.js'

/** A local stack with one relay, and plain SQL on its database. */
export async function openDrill(): Promise<Drill & { readonly stop: () => Promise<void> }> {
  // Passes are short, because `status` learns the latency of a destination when one ends.
  const stack = await startLocalStack({
    port: 0,
    relays: 1,
    config: { ...config, relay: { passSeconds: 6 } },
    periods: { relay: 5 },
  })
  const client = new pg.Client(stack.description.databaseUrl)
  client.on('error', () => undefined)
  await client.connect()
  return {
    stack,
    query: async (sql) => {
      const result = await client.query<Record<string, unknown>>(sql)
      // of several statements there are several results
      return [result].flat().at(-1)?.rows ?? []
    },
    stop: async () => {
      await client.end()
      await stack.stop()
    },
  }
}
