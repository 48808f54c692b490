import { Logger } from '@aws-lambda-powertools/logger'
import { onTestFinished, vi } from 'vitest'

/** Collects the log entries of Lambda handlers that run in this process during the current test. */
export function captureHandlerLogs(): readonly unknown[] {
  const entries: unknown[] = []
  for (const level of ['info', 'warn', 'error'] as const) {
    const spy = vi
      .spyOn(Logger.prototype, level)
      .mockImplementation((...[entry]: unknown[]) => void entries.push(entry))
    onTestFinished(() => spy.mockRestore())
  }
  return entries
}
