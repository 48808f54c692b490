import assert from 'node:assert'
import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { devNull } from 'node:os'
import { buildEmulatorEnvironment } from '../deploy-check/cdk.js'

/** A run of `npm run account-check` in its own process group, as in a terminal. */
export interface Command {
  /** Resolves with npm's exit code after every process that shares its output has ended. */
  readonly ended: Promise<number | null>
  output(): string
  isRunning(): boolean
  /** Sends a signal to the process group, as a terminal does. */
  signal(name: NodeJS.Signals): void
  /** Makes the command's writes fail and sends the signal for a closed terminal. */
  closeTerminal(): void
  readReport(): Promise<string>
}

/** Starts the command with all of its AWS requests directed to `endpoint`. */
export function startCommand(
  endpoint: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Command {
  const env = {
    ...buildEmulatorEnvironment(endpoint),
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    ...variables,
  }
  const child = spawn('npm', ['run', '--silent', 'account-check', '--', ...args], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const { pid } = child
  assert(pid, "npm couldn't be started")

  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (output += text))
  }

  /** Returns whether any process received the signal. */
  const signalGroup = (name: NodeJS.Signals | 0): boolean => {
    try {
      return process.kill(-pid, name)
    } catch {
      return false
    }
  }

  return {
    ended: new Promise((resolve) => child.once('close', resolve)),
    output: () => output,
    isRunning: () => signalGroup(0),
    signal: signalGroup,
    closeTerminal() {
      child.stdout.destroy()
      child.stderr.destroy()
      signalGroup('SIGHUP')
    },
    readReport: () => readFile(/\S+report\.md/.exec(output)?.[0] ?? '', 'utf8'),
  }
}
