import type { Context } from 'aws-lambda'
import { expect, onTestFinished, test, vi } from 'vitest'
import { handler } from '../../lambdas/migrate/index.js'
import { captureHandlerLogs } from '../support/telemetry/handler-logs.js'
import { Format1Rig } from './format1-rig.js'

function invokeMigration(): Promise<unknown> {
  return handler({}, { awsRequestId: crypto.randomUUID(), getRemainingTimeInMillis: () => 240_000 } as Context)
}

test('the migrate handler logs the outcome of each migration', async () => {
  const { api } = await Format1Rig.withOutbox()
  const environment = {
    AWS_ENDPOINT_URL: api.endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    OUTBOX_CLUSTER_ARN: api.resourceArn,
    OUTBOX_SECRET_ARN: api.secretFor('postgres'),
    OUTBOX_DATABASE: api.database,
    OUTBOX_INSTALLATION: 'orders',
    OUTBOX_DESTINATIONS: JSON.stringify({ queue: { type: 'webhook', url: 'https://localhost:1' } }),
  }
  for (const [name, value] of Object.entries(environment)) {
    vi.stubEnv(name, value)
  }
  onTestFinished(() => void vi.unstubAllEnvs())
  const logs = captureHandlerLogs()

  // The first migration takes over the format 1 table.
  await invokeMigration()

  expect(logs).toMatchObject([
    { logId: 'format1-taken-over', table: 'public.outbox', schema: 'outbox' },
    { logId: 'migration-warning', problem: expect.stringContaining('set source to "outbox-relay"') as string },
    { logId: 'migration-completed', schema: 'outbox', installation: 'orders' },
  ])

  // The second fails because another installation now owns the outbox.
  await api.db.query("UPDATE outbox.meta SET installation = 'billing'")

  await expect(invokeMigration()).rejects.toThrow('billing')
  expect(logs.at(-1)).toMatchObject({ logId: 'migration-failed', reason: expect.stringContaining('billing') as string })
})
