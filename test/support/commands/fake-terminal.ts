import { runCli } from '../../../src/cli/main.js'
import type { Terminal } from '../../../src/cli/output/terminal.js'

/** A terminal that captures a command's output. */
export interface FakeTerminal extends Terminal {
  readonly outText: () => string
  /** Omits the line that names the outbox, which every action prints. */
  readonly errText: () => string
  readonly fullErrText: () => string
}

export function fakeTerminal(
  options: {
    readonly environment?: Readonly<Record<string, string>>
    readonly watched?: true | false
    readonly stop?: AbortSignal
  } = {},
): FakeTerminal {
  let out = ''
  let err = ''
  return {
    environment: options.environment ?? {},
    out: (text) => void (out += text),
    err: (text) => void (err += text),
    watched: options.watched ?? false,
    stopSignal: () => options.stop ?? new AbortController().signal,
    outText: () => out,
    errText: () => err.replace(/^outbox: using schema .*\n/m, ''),
    fullErrText: () => err,
  }
}

/** Runs a command in this process on the database at `url`, and returns its exit code and output. */
export async function runOnDatabase(url: string, args: readonly string[]) {
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })
  const code = await runCli(args, terminal)
  return { code, out: terminal.outText(), err: terminal.errText() }
}
