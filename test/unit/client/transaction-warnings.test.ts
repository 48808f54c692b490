import { expect, it, onTestFinished, vi } from 'vitest'
import { warnAboutTransaction } from '../../../src/core/model/transaction-warnings.js'

it("the warning about an early end says what happens to a failed handler's event", () => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => emitWarning.mockRestore())

  warnAboutTransaction('early-end')

  expect(emitWarning.mock.calls[0]?.[0]).toContain('then fails, its event counts as handled')
})
