import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { open, readFile, rm } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { listChildProcesses, isAlive } from './processes.js'
import { ENVIRONMENT, createServerError, findLastErrorLine, type ServerProgram, type Site } from './program.js'

const START_TIMEOUT_MS = 60_000
const STOP_TIMEOUT_MS = 10_000

/** The processes of one server. */
export interface Server {
  readonly port: number
  readonly pid: number
  end(): Promise<void>
  kill(): Promise<void>
}

/** Starts a server and waits until it accepts connections. */
export async function spawnServer(
  program: ServerProgram,
  site: Site,
  [file = '', ...args]: readonly string[],
  port: number,
): Promise<Server> {
  const logFile = join(site.temporary, 'server.log')
  const log = await open(logFile, 'a')
  const child = spawn(file, args, {
    ...site.identity,
    cwd: site.temporary,
    env: ENVIRONMENT,
    stdio: ['ignore', log.fd, log.fd],
    // Use a separate session so that Ctrl-C doesn't stop the server before its clients.
    detached: true,
  })
  child.unref()

  const exited = new Promise<void>((resolve) => {
    child.once('exit', () => resolve())
    child.once('error', () => resolve())
  })
  await log.close()

  const pid = child.pid ?? 0
  const isDown = () => child.pid === undefined || child.exitCode !== null || child.signalCode !== null
  const end = async () => {
    if (isDown()) {
      return
    }

    child.ref()
    child.kill(program.signals[0])
    const forceTimer = setTimeout(() => child.kill(program.signals[1]), STOP_TIMEOUT_MS)
    await exited
    clearTimeout(forceTimer)
  }

  try {
    await waitUntilReady(program, site, port, isDown)
  } catch (cause) {
    await end()
    const reason = findLastErrorLine(await readFile(logFile, 'utf8').catch(() => ''))
    throw createServerError(`${program.name} did not start on port ${port}: ${reason}`, cause)
  }

  return { port, pid, end, kill: () => killAll(child, exited, join(site.dataDirectory, program.pidFile)) }
}

/** Retries on bind errors because another process can take a free port before the server binds it. */
export async function spawnOnFreePort(spawnOn: (port: number) => Promise<Server>): Promise<Server> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await spawnOn(await findFreePort())
    } catch (error) {
      if (attempt === 3 || !/in use|could not (bind|create any TCP)/i.test((error as Error).message)) {
        throw error
      }
    }
  }
}

async function findFreePort(): Promise<number> {
  const probe = createServer()
  await once(probe.listen(0, '127.0.0.1'), 'listening')

  const { port } = probe.address() as { readonly port: number }
  await new Promise((resolve) => probe.close(resolve))
  return port
}

async function waitUntilReady(program: ServerProgram, site: Site, port: number, isDown: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + START_TIMEOUT_MS
  for (;;) {
    try {
      if ((await program.dataDirectoryAt(port)) === site.dataDirectory) {
        return
      }
      throw new Error('another server is listening on that port')
    } catch (error) {
      if (isDown() || performance.now() > deadlineMs) {
        throw error
      }
      await delay(20)
    }
  }
}

async function killAll(child: ChildProcess, exited: Promise<void>, pidFile: string): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) {
    return
  }

  child.ref()
  // Suspend the server first so that it can't fork while we list its children.
  child.kill('SIGSTOP')
  const children = await listChildProcesses(child.pid)
  for (const pid of [...children, child.pid]) {
    process.kill(pid, 'SIGKILL')
  }

  await exited
  for (const pid of children) {
    while (await isAlive(pid)) {
      await delay(5)
    }
  }

  // Remove the stale PID file because the ID may be reused.
  await rm(pidFile, { force: true })
}
