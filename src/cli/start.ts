import { fstatSync, writeFileSync } from 'node:fs'
import { exitCode } from './output/exit-code.js'
import type { Terminal } from './output/terminal.js'
import { keepHeapSmall } from './small-heap.js'

let stop: AbortController | undefined
let runsInBackground = false
let stopsWithOutput = true
let hasLostOutput = false
let afterCommand: (() => void) | undefined

const stopSignal: Terminal['stopSignal'] = (options = {}) => {
  const { detached = false, service = false, changesData = false, endsByItself = changesData } = options
  const controller = (stop ??= new AbortController())
  runsInBackground = detached || (service && !process.stdout.isTTY)
  stopsWithOutput = !changesData

  // Don't let an abandoned request keep the process alive past its grace period.
  afterCommand = () => {
    if (service || (changesData && controller.signal.aborted)) {
      setTimeout(() => process.exit(), 200).unref()
    }
  }

  // Use `on` instead of `once` so that a second Ctrl-C doesn't interrupt the cleanup.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => controller.abort(signal))
  }
  // Node.js resets the SIGHUP disposition that `nohup` sets, so treat redirected output as a sign of `nohup`.
  const ignoresHangup = runsInBackground || (endsByItself && !process.stdout.isTTY)
  process.on('SIGHUP', () => ignoresHangup || controller.abort('SIGHUP'))

  if (!detached && !service && !endsByItself) {
    void stopWithParent(controller)
  }
  return controller.signal
}

function warnIfKilled(text: string): void {
  if (stop !== undefined) {
    return
  }

  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      process.stderr.write(text)
      // The signal has no listener anymore, so repeating it terminates the process.
      process.kill(process.pid, signal)
    })
  }
}

async function stopWithParent(controller: AbortController): Promise<void> {
  const { parentExited } = await import('../local/parent-process.js')
  await parentExited()

  const advice = process.argv[2] === 'local' ? '. Use --detach to keep it running' : ''
  if (!controller.signal.aborted) {
    process.stderr.write(`outbox: stopping because its parent process exited${advice}\n`)
  }
  controller.abort()
}

/**
 * On an output error, commands with a stop signal stop unless they run in the background. Other commands finish their
 * work.
 */
function onOutputError(stream: NodeJS.WriteStream, { code }: NodeJS.ErrnoException): void {
  if (runsInBackground) {
    return
  }

  if (stopsWithOutput) {
    stop?.abort('EPIPE')
  }
  // It's normal for the reader to close the pipe early, as in `outbox list | head`.
  const hasReaderLeft = code === 'EPIPE' || code === 'ECONNRESET' || stream.isTTY
  if (hasReaderLeft || stream !== process.stdout || hasLostOutput) {
    return
  }

  hasLostOutput = true
  process.stderr.write(`outbox: the output is incomplete because writing to standard output failed (${code})\n`)
}

function watchOutputErrors(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: Error) => onOutputError(stream, error))
  }
  // Check at exit because a write can fail after the command has returned.
  process.on('exit', (code) => {
    if (hasLostOutput && code === exitCode.ok) {
      process.exitCode = exitCode.failed
    }
  })
}

/** Bypasses the stdout stream, which doesn't report a partial write when the disk is full. */
function writeToFile(text: string): void {
  try {
    writeFileSync(process.stdout.fd, text)
  } catch (error) {
    onOutputError(process.stdout, error as NodeJS.ErrnoException)
  }
}

/** Runs the CLI with this process's arguments, streams and signals, and sets the exit code. */
export async function startCli(): Promise<void> {
  watchOutputErrors()
  if (process.argv[2] === 'run') {
    keepHeapSmall()
  }

  // Without `bigint`, inspecting a pipe stops Node.js from resolving symlinked packages, such as pnpm's. See
  // https://github.com/nodejs/node/issues/51142.
  const isOutputFile = fstatSync(process.stdout.fd, { bigint: true }).isFile()

  // Import lazily so that the settings above apply before other modules load.
  const { runCli } = await import('./main.js')
  process.exitCode = await runCli(process.argv.slice(2), {
    environment: process.env,
    out: isOutputFile ? writeToFile : (text) => process.stdout.write(text),
    err: (text) => process.stderr.write(text),
    watched: process.stderr.isTTY,
    stdoutIsTerminal: process.stdout.isTTY,
    outWidth: process.stdout.columns,
    errWidth: process.stderr.columns,
    stopSignal,
    warnIfKilled,
  })
  afterCommand?.()
}
