import type { Context } from 'aws-lambda'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as runtime from '../../../src/runtime/relay.js'

const environment = {
  POWERTOOLS_LOG_LEVEL: 'SILENT',
  OUTBOX_INSTALLATION: 'shop',
  OUTBOX_CLUSTER_ARN: 'arn:aws:rds:us-east-1:111122223333:cluster:shop',
  OUTBOX_SECRET_ARN: 'arn:aws:secretsmanager:us-east-1:111122223333:secret:relay-AbCdEf',
  OUTBOX_DATABASE: 'shop',
  OUTBOX_DESTINATIONS: JSON.stringify({ orders: { type: 'eventbridge', eventBusName: 'orders' } }),
}

test('the Lambda relay sets limitsLargeSends to cap the bytes of large events in flight', async () => {
  for (const [name, value] of Object.entries(environment)) {
    vi.stubEnv(name, value)
  }
  // Throwing ends the invocation before it calls the database.
  const createRelay = vi.spyOn(runtime, 'createRelay').mockImplementation(() => {
    throw new Error('created')
  })
  onTestFinished(() => {
    createRelay.mockRestore()
    vi.unstubAllEnvs()
  })
  const { handler } = await import('../../../lambdas/relay/index.js')
  const invocation = handler({ helperReservation: crypto.randomUUID() }, {
    getRemainingTimeInMillis: () => 60_000,
  } as Context)

  await expect(invocation).rejects.toThrow('created')
  expect(createRelay.mock.lastCall?.[2]).toEqual({ limitsLargeSends: true })
})
