import { execFile } from 'node:child_process'
import { cpSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { operatorRig } from '../support/commands/operator-rig.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'

const { environment } = await operatorRig()

// Install the package with symlinked dependencies, as pnpm does.
const folder = createSuiteFolder()
for (const part of ['dist/esm', 'package.json']) {
  cpSync(part, path.join(folder, part), { recursive: true })
}
symlinkSync(path.resolve('node_modules'), path.join(folder, 'node_modules'))

function runShell(script: string) {
  const prelude = `outbox() { "${process.execPath}" dist/esm/bin/outbox.js "$@"; }`
  const env = { PATH: process.env.PATH, AWS_EC2_METADATA_DISABLED: 'true', ...environment }
  return promisify(execFile)('bash', ['--norc', '-c', `${prelude}; ${script}`], { cwd: folder, env })
}

// This catches its fault only on affected Node.js versions, such as 26.0. The bug is fixed in 26.15.
test('an operator command with symlinked dependencies can write to a pipe', async () => {
  const { stdout, stderr } = await runShell('outbox pause --destination bus --reason deployment --json | cat')

  expect(stdout, stderr).toContain('"bus"')
})
