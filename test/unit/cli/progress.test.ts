import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { withProgress } from '../../../src/cli/output/progress.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'

describe('the progress indicator', () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  it('prints nothing for work that takes less than two seconds', async () => {
    const terminal = fakeTerminal({ watched: true })

    const work = withProgress(
      terminal,
      'reading',
      () => new Promise((resolve) => setTimeout(() => resolve('done'), 1900)),
    )

    await vi.advanceTimersByTimeAsync(1900)

    await expect(work).resolves.toBe('done')
    expect(terminal.errText()).toBe('')
  })

  it('shows the elapsed time every second on a line that it clears at the end', async () => {
    const terminal = fakeTerminal({ watched: true })
    const work = withProgress(terminal, 'reading', () => new Promise((resolve) => setTimeout(resolve, 3500)))

    await vi.advanceTimersByTimeAsync(3500)
    await work

    expect(terminal.errText()).toContain('\rreading ... 2 seconds\rreading ... 3 seconds')
    expect(terminal.errText()).toMatch(/\r +\r$/)
  })

  it('prints nothing if stderr is not a terminal', async () => {
    const terminal = fakeTerminal({ watched: false })
    const work = withProgress(terminal, 'reading', () => new Promise((resolve) => setTimeout(resolve, 5000)))

    await vi.advanceTimersByTimeAsync(5000)
    await work

    expect(terminal.errText()).toBe('')
  })

  it('stops and rethrows if the work fails', async () => {
    const terminal = fakeTerminal({ watched: true })
    const work = withProgress(terminal, 'reading', () => Promise.reject(new Error('refused')))

    await expect(work).rejects.toThrow('refused')

    await vi.advanceTimersByTimeAsync(10_000)
    expect(terminal.errText()).toBe('')
  })
})
