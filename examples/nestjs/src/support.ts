// Helpers for the tests.
import { setTimeout as sleep } from 'node:timers/promises'
import { startLocalStack, type LocalStack, type LocalStackOptions } from 'aurora-outbox-relay/local'
import { DataSource } from 'typeorm'
import { Order, Stock } from './entities'

export const INITIAL_STOCK = 100

/** A local stack with the shop's tables, and a connection as its owner. */
export interface Shop {
  readonly stack: LocalStack
  readonly owner: DataSource
  countAvailable(): Promise<number>
  countRows(table: string): Promise<number>
  stop(): Promise<void>
}

/** Starts a local stack without a relay, and points this process's environment to it. */
export async function startShop(options: LocalStackOptions = {}): Promise<Shop> {
  const stack = await startLocalStack({ config: 'outbox.local.json', port: 0, relays: 0, ...options })
  delete process.env.AWS_PROFILE
  Object.assign(process.env, stack.environment)

  const url = stack.environment.DATABASE_URL
  const owner = await new DataSource({ type: 'postgres', url, entities: [Order, Stock], synchronize: true }).initialize()
  await owner.manager.insert(Stock, { sku: 'book', available: INITIAL_STOCK })

  return {
    stack,
    owner,
    countAvailable: async () => (await owner.manager.findOneByOrFail(Stock, { sku: 'book' })).available,
    countRows: async (table) => Number((await owner.query(`SELECT count(*) FROM ${table}`))[0].count),
    async stop() {
      await owner.destroy()
      await stack.stop()
    },
  }
}

export async function waitUntil(condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = Date.now() + 60_000
  while (!(await condition())) {
    if (Date.now() > deadlineMs) {
      throw new Error(`timed out waiting for ${String(condition)}`)
    }
    await sleep(20)
  }
}
