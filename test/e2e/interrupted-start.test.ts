import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'

/** Makes startup fail, as it does when Ctrl-C also reaches the child processes. */
beforeEach(() => vi.stubEnv('OUTBOX_HANDLERS', '/nowhere'))
afterEach(() => vi.unstubAllEnvs())

const run = (args: readonly string[], stop: AbortSignal) => runCli(args, fakeTerminal({ stop }))

describe.each([
  { args: ['demo'], interrupted: 130 },
  { args: ['local', '--port', '0'], interrupted: 0 },
])("the CLI's $args.0 command", ({ args, interrupted }) => {
  it('exits with its usual Ctrl-C exit code if startup fails after Ctrl-C', async () => {
    expect(await run(args, AbortSignal.abort())).toBe(interrupted)
  })

  it('exits with 1 if startup fails without Ctrl-C', async () => {
    expect(await run(args, new AbortController().signal)).toBe(1)
  })
})
