// The SDK's default retries can run a statement twice, so the writer rejects a Data API client that has them.
import { RDSData } from '@aws-sdk/client-rds-data'
import { drizzle } from 'drizzle-orm/aws-data-api/pg'
import { afterAll, expect, it } from 'vitest'
import { createOutbox as createDrizzleOutbox } from '../../src/client/drivers/drizzle.js'
import { checkMaxAttempts, withRetryDetection } from '../../src/client/drivers/data-api/sdk-retries.js'
import { PlanDatabase } from '../support/library/database.js'

const server = await PlanDatabase.start()
const { api, sdk, target } = server
const retryingClient = new RDSData({ ...api.clientConfig, maxAttempts: 3 })
afterAll(() => retryingClient.destroy())

const query = (client: RDSData) => client.executeStatement({ ...target, sql: 'SELECT 1' })

async function detectLimits(run: () => Promise<unknown>): Promise<number[]> {
  const limits: number[] = []
  await withRetryDetection(run, (limit) => limits.push(limit))
  return limits
}

it.runIf(server.engine === 'postgres')(
  "Drizzle doesn't commit a statement that the SDK sent twice, even if the write's error is caught",
  async () => {
    api.inject({ match: 'INTO marks', fault: { kind: 'drop-reply' } })
    let writeError: unknown

    const committed = drizzle(retryingClient, target).transaction(async (tx) => {
      await tx.execute("INSERT INTO marks VALUES (1, 'row')")
      const written = createDrizzleOutbox().write(tx, [{ eventType: 'event', aggregateId: '1', payload: {} }])
      writeError = await written.catch((error: unknown) => error)
    })

    await expect(committed).rejects.toThrow(/./)
    expect(writeError).toMatchObject({ name: 'ConfigurationError' })
    expect(String(writeError)).toContain('maxAttempts: 1')
    expect(await server.storedBy(1)).toEqual([])
  },
)

it("a hidden client's limit is detected on new and reused connections, and only for its own statement", async () => {
  for (let round = 0; round < 2; round++) {
    const [retryingLimits, ownLimits] = await Promise.all([
      detectLimits(() => query(retryingClient)),
      detectLimits(() => query(sdk)),
    ])

    expect(retryingLimits).toEqual([3])
    expect(ownLimits).toEqual([1])
  }
})

it("a request that doesn't report its limit is accepted", () => {
  expect(() => checkMaxAttempts(Number.NaN)).not.toThrow()
})
