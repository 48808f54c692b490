import { expect, it, onTestFinished, vi } from 'vitest'
import { withInterruption } from '../../../src/cli/output/interruption.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { explainLostReply } from '../../../src/operations/actions/execute.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'

it('an interrupted command reports an unknown outcome if its running call does not return', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const stop = new AbortController()
  const hang = () => new Promise<never>(() => undefined)
  const database: SqlDatabase = { execute: hang, begin: hang, serverVersion: hang }

  const failure = withInterruption(fakeTerminal({ stop: stop.signal }), database, (guarded) =>
    explainLostReply('request-1', guarded.execute({ sql: 'SELECT 1', repeatable: true })),
  ).catch((error: unknown) => error)
  stop.abort()
  await vi.runAllTimersAsync()

  expect(await failure).toMatchObject({
    name: 'InterruptedError',
    message: expect.stringMatching(/^interrupted, and the action may or may not .* request request-1/) as string,
  })
})
