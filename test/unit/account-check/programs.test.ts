import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Plan } from '../../../scripts/account-check/plan.js'
import { createPrograms, type Programs } from '../../../scripts/account-check/programs.js'

describe("the account check's child programs", () => {
  it.each([
    ['a script', (programs: Programs) => programs.runNode(['--eval', ''], {}), 1],
    ['the deployment', (programs: Programs) => programs.deploy('working'), 2],
  ])('stops %s at its time limit', async (_, start, seconds) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'outbox-programs-'))
    // Every Node.js program now blocks before it runs its own code.
    const preload = path.join(directory, 'hang.cjs')
    writeFileSync(preload, 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000); process.exit(0)')
    vi.stubEnv('NODE_OPTIONS', `--require "${preload}"`)
    onTestFinished(() => {
      vi.unstubAllEnvs()
      rmSync(directory, { recursive: true })
    })
    const limits = { scriptSeconds: 1, deploySeconds: 2 }
    const programs = createPrograms({ region: 'us-east-1' } as Plan, directory, new AbortController().signal, limits)

    const { code, output } = await start(programs)

    expect(code).toBeNull()
    expect(output).toContain(`didn't end within ${seconds} s`)
  })
})
