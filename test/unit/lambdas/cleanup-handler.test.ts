import type { Context } from 'aws-lambda'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { handler } from '../../../lambdas/cleanup/index.js'
import * as lambda from '../../../lambdas/invoke.js'
import { ringEvent } from '../../../src/core/model/invocation.js'
import * as cleanup from '../../../src/core/relay/cleanup-pass.js'
import * as outboxes from '../../../src/runtime/outbox.js'
import { captureHandlerLogs } from '../../support/telemetry/handler-logs.js'

const ENVIRONMENT = {
  AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
  OUTBOX_INSTALLATION: 'shop',
  OUTBOX_CLUSTER_ARN: 'arn:aws:rds:us-east-1:111122223333:cluster:shop',
  OUTBOX_SECRET_ARN: 'arn:aws:secretsmanager:us-east-1:111122223333:secret:cleanup-AbCdEf',
  OUTBOX_DATABASE: 'shop',
  OUTBOX_RELAY_FUNCTION: 'relay',
}
const CONTEXT = { invokedFunctionArn: 'cleanup', getRemainingTimeInMillis: () => 60_000 } as Context

/** Makes the next cleanup run end with these totals. */
function setUpCleanup(totals: cleanup.CleanupTotals) {
  for (const [name, value] of Object.entries(ENVIRONMENT)) {
    vi.stubEnv(name, value)
  }
  vi.spyOn(outboxes, 'openOutbox').mockReturnValue({ database: {}, requireSchema: () => Promise.resolve() } as never)
  vi.spyOn(cleanup, 'cleanupPass').mockResolvedValue(totals)

  return { invoke: vi.spyOn(lambda, 'invoke').mockResolvedValue(), logs: captureHandlerLogs() }
}

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

describe('the cleanup handler', () => {
  it('reinvokes itself if it runs out of time', async () => {
    const { invoke } = setUpCleanup({ deleted: 5, behind: true })

    await handler({ continuation: 2 }, CONTEXT)

    expect(invoke).toHaveBeenCalledExactlyOnceWith('cleanup', { continuation: 3 }, expect.anything())
  })

  it('invokes the relay after discarding a failed event', async () => {
    const { invoke } = setUpCleanup({ deleted: 0, behind: false, discarded: 1 })

    await handler({}, CONTEXT)

    expect(invoke).toHaveBeenCalledExactlyOnceWith('relay', ringEvent, expect.anything())
  })

  it('logs its totals without invoking any function if it finishes in time', async () => {
    const { invoke, logs } = setUpCleanup({ deleted: 5, behind: false })

    await handler({}, CONTEXT)

    expect(invoke).not.toHaveBeenCalled()
    expect(logs).toMatchObject([{ logId: 'cleanup-completed', deleted: 5, behind: false }])
  })
})
