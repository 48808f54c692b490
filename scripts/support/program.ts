import { spawn } from 'node:child_process'
import { createWriteStream, mkdirSync, type WriteStream } from 'node:fs'
import path from 'node:path'
import { tail } from './failure.js'
import { waitOrWarn } from './poll.js'

export interface Exit {
  /** Null if the program couldn't start, was killed or exceeded its time limit. */
  readonly code: number | null
  /** The combined stdout and stderr. */
  readonly output: string
}

/** A program that runs in a separate process group so that its children stop with it. */
export interface Program {
  readonly ended: Promise<Exit>
  /** Returns the output so far. */
  output(): string
  isRunning(): boolean
  /** Stops the program and its children. Safe to call more than once. */
  stop(): Promise<void>
}

export interface ProgramOptions {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd?: string
  /** Receives a copy of the output. */
  readonly logFile?: string
}

export interface RunOptions extends ProgramOptions {
  readonly signal?: AbortSignal
  /** Stops the program after this time and says so in the last line of its output. The default is one hour. */
  readonly limitSeconds?: number
}

/** Returns this process's environment without the variables that select an account, cluster or stack. */
export function getSanitizedEnvironment(): Record<string, string> {
  const entries = Object.entries(process.env).filter(
    (entry): entry is [string, string] =>
      entry[1] !== undefined && !/^(AWS|OUTBOX|CDK|NODE_OPTIONS|VITEST)/.test(entry[0]),
  )
  return { ...Object.fromEntries(entries), AWS_EC2_METADATA_DISABLED: 'true' }
}

/** Starts `command`. Always call `stop()` afterward, even if the program already exited. */
export function startProgram(command: string, args: readonly string[], { env, cwd, logFile }: ProgramOptions): Program {
  let log: WriteStream | undefined
  if (logFile !== undefined) {
    mkdirSync(path.dirname(logFile), { recursive: true })
    log = createWriteStream(logFile, { flags: 'a' })
  }

  const child = spawn(command, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text
      log?.write(text)
    })
  }

  const ended = new Promise<Exit>((resolve) => {
    child.once('error', (error) => resolve({ code: null, output: error.message }))
    child.once('close', (code) => resolve({ code, output }))
  }).finally(() => log?.end())
  return {
    ended,
    output: () => output,
    isRunning: () => child.exitCode === null && child.signalCode === null,
    stop: () => stopGroup(command, child.pid),
  }
}

/** Runs `command` until it exits, the signal aborts or the time limit expires. */
export async function runProgram(command: string, args: readonly string[], options: RunOptions): Promise<Exit> {
  const { signal, limitSeconds = 3600 } = options
  signal?.throwIfAborted()

  const program = startProgram(command, args, options)
  const stop = (): void => void program.stop()
  const limit = AbortSignal.timeout(limitSeconds * 1000)
  signal?.addEventListener('abort', stop)
  limit.addEventListener('abort', stop)

  const exit = await program.ended
  const isLate = limit.aborted
  signal?.removeEventListener('abort', stop)
  limit.removeEventListener('abort', stop)
  await program.stop()

  return isLate
    ? { code: null, output: `${exit.output}\nstopped because it didn't end within ${limitSeconds} s` }
    : exit
}

/** Throws an error with the last lines of output if the program failed. */
export function mustSucceed({ code, output }: Exit): void {
  if (code !== 0) {
    throw new Error(`exit code ${code ?? 'none'}: ${tail(output)}`)
  }
}

/** Gives a process group five seconds to exit before killing it. */
async function stopGroup(command: string, pid: number | undefined): Promise<void> {
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    if (pid !== undefined && signalGroup(pid, signal)) {
      await waitOrWarn(`the end of ${command} after ${signal}`, 5, () => !signalGroup(pid, 0))
    }
  }
}

/** Returns whether the group still exists. */
function signalGroup(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-pid, signal)
  } catch {
    return false
  }
}
