import { describe, expect, it, vi } from 'vitest'
import { waitFor } from '../../../scripts/support/poll.js'
import { runProgram } from '../../../scripts/support/program.js'

describe('waitFor', () => {
  const failOnce = () => vi.fn().mockRejectedValueOnce(new Error('503'))
  const options = { seconds: 60, intervalMs: 1, ignoreErrors: true }

  it('throws the first error by default', async () => {
    await expect(waitFor('a row', { seconds: 60 }, failOnce().mockResolvedValue('row'))).rejects.toThrow(/^503$/)
  })

  it('continues after an ignored error', async () => {
    expect(await waitFor('a row', options, failOnce().mockResolvedValue('row'))).toBe('row')
  })

  it('reports the last ignored error on timeout', async () => {
    await expect(waitFor('a row', { ...options, seconds: 0 }, failOnce())).rejects.toThrow(
      'a row: not within 0 s. The last error was: 503',
    )
  })
})

it('fails a program that exceeds its time limit, even if it then exits with 0', async () => {
  const options = { env: process.env, signal: new AbortController().signal, limitSeconds: 0.5 }

  const { code, output } = await runProgram('sh', ['-c', 'trap "exit 0" TERM; sleep 600 & wait'], options)

  expect(code).toBeNull()
  expect(output).toContain("didn't end within 0.5 s")
})
