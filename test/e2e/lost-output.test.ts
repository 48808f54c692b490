import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'

const bin = path.resolve(import.meta.dirname, '../../dist/esm/bin/outbox.js')
const folder = createSuiteFolder()

/** Runs a shell script where `outbox` refers to the built CLI. */
function runShell(script: string): Promise<{ readonly code: unknown; readonly err: string }> {
  const prelude = `set -o pipefail; outbox() { "${process.execPath}" "${bin}" "$@"; }`
  return new Promise((resolve) => {
    execFile(
      'bash',
      ['--norc', '-c', `${prelude}; ${script}`],
      { cwd: folder, env: { PATH: process.env.PATH } },
      (error, _, err) => resolve({ code: error?.code ?? 0, err }),
    )
  })
}

it.runIf(existsSync('/dev/full'))('a command fails if its output goes to a full disk', async () => {
  expect(await runShell('outbox migrate --print > /dev/full')).toEqual({
    code: 1,
    err: 'outbox: the output is incomplete because writing to standard output failed (ENOSPC)\n',
  })
})

it('a command fails if only part of its output fits in the file', async () => {
  const { code, err } = await runShell('ulimit -f 8; outbox migrate --print > outbox.sql')
  expect(err).toContain('the output is incomplete')
  expect(code).toBe(1)
})

it('a command keeps its exit code when its output pipe is closed', async () => {
  expect(await runShell('outbox migrate --print | true')).toEqual({ code: 0, err: '' })
  expect((await runShell('outbox migrate 2>&1 | true')).code).toBe(2)
})
