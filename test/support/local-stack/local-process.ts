import { spawn, type ChildProcess } from 'node:child_process'
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { waitFor } from '../../../scripts/support/poll.js'
import { listChildProcesses, isAlive } from '../../../src/local/server/processes.js'
import type { LocalStackDescription } from '../../../src/local/stack.js'
import { listDescendants, stillAlive } from '../commands/leftovers.js'

/** `outbox local --json`, as a user starts it. */
export interface LocalProcess {
  readonly pid: number
  readonly description: LocalStackDescription
  /** Returns all output so far. */
  stdout(): string
  /** Returns the PIDs of its running child processes. */
  children(): Promise<readonly number[]>
  /** Sends the signal, waits for the process and its children to exit, and returns its exit status. */
  end(signal: NodeJS.Signals): Promise<{ readonly code: number | null; readonly signal: NodeJS.Signals | null }>
  /** Lists the files left in its temporary directory. */
  leftovers(): Promise<readonly string[]>
}

const outbox = fileURLToPath(new URL('../../../dist/esm/bin/outbox.js', import.meta.url))

/** When testing a deployment's handlers (docs/contributing/testing.md), every stack must use them. */
const handlers = process.env['OUTBOX_HANDLERS']

const started: { readonly child: ChildProcess; readonly temporary: string }[] = []

/** Kills processes left by failed tests and removes the temporary directories. Call this in `afterAll`. */
export async function discardLocalProcesses(): Promise<void> {
  for (const { child, temporary } of started.splice(0)) {
    const descendants = child.exitCode === null && child.signalCode === null ? listDescendants(child.pid!) : []
    child.kill('SIGKILL')
    // PostgreSQL writes files while it shuts down, which would make the removal fail.
    while (stillAlive(descendants).length > 0) {
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
    await rm(temporary, { recursive: true, force: true })
  }
}

/** Starts the command and waits until it's ready. The caller must stop it and call `discardLocalProcesses`. */
export async function startLocalProcess(...args: readonly string[]): Promise<LocalProcess> {
  const temporary = await mkdtemp(join(tmpdir(), 'outbox-local-test-'))
  // When tests run as root, PostgreSQL runs as another user that needs access to this directory.
  await chmod(temporary, 0o755)

  const child = spawn(process.execPath, [outbox, 'local', '--port', '0', '--json', ...args], {
    env: {
      PATH: process.env['PATH'],
      TMPDIR: temporary,
      HOME: process.env['HOME'],
      ...(handlers === undefined ? {} : { OUTBOX_HANDLERS: handlers }),
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  started.push({ child, temporary })

  let stdout = ''
  let stderr = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text))
  const exited = new Promise<{ code: number | null; signal: NodeJS.Signals | null }>((resolve) => {
    child.once('exit', (code, signal) => resolve({ code, signal }))
  })

  const description = await new Promise<LocalStackDescription>((resolve, reject) => {
    createInterface({ input: child.stdout }).on('line', (line) => {
      stdout += `${line}\n`
      if (line.startsWith('{"ready":true')) {
        resolve(JSON.parse(line) as LocalStackDescription)
      }
    })
    void exited.then(({ code }) => reject(new Error(`outbox local ended with exit code ${code}: ${stderr}`)))
  })

  const pid = child.pid!
  return {
    pid,
    description,
    stdout: () => stdout,
    children: () => listChildProcesses(pid),
    async end(signal) {
      const children = await listChildProcesses(pid)
      child.kill(signal)
      const exitStatus = await exited

      for (const childPid of children) {
        await waitFor(`the end of process ${childPid}`, { seconds: 15 }, async () => !(await isAlive(childPid)))
      }
      return exitStatus
    },
    leftovers: () => readdir(temporary),
  }
}
